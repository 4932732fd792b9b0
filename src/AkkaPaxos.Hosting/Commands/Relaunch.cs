using System.Runtime.InteropServices;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Runs a command again with its file as the last argument. .NET's command-line provider takes a file that starts with a slash for a key,
/// and the next argument for its value, and the program may have acted on its configuration by now.
/// </summary>
internal static class Relaunch
{
    /// <summary>Replaces this process. It returns only if that is not possible.</summary>
    /// <param name="args">The program's arguments.</param>
    /// <param name="file">The one to move.</param>
    public static void WithLastArgument(string[] args, string file)
    {
        var line = Environment.GetCommandLineArgs();
        if (OperatingSystem.IsWindows() || Environment.ProcessPath is not { } program || !line.Skip(1).SequenceEqual(args)) return;
        var moved = args.ToList();
        moved.Remove(file);
        string[] assembly = Path.GetFileName(program) == "dotnet" ? [line[0]] : [];
        _ = Execute(program, [program, .. assembly, .. moved, file, null]);
    }

    [DllImport("libc", EntryPoint = "execv", CharSet = CharSet.Ansi, BestFitMapping = false, ThrowOnUnmappableChar = true)]
    private static extern int Execute(string path, string?[] arguments);
}
