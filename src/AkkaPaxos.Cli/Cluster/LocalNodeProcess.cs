using System.Diagnostics;
using System.Runtime.InteropServices;

namespace AkkaPaxos.Cli;

/// <summary>
/// Both ends of the contract between a <see cref="LocalCluster"/> and a node process. It needs no shell and no signals, so it is the same
/// on every platform.
/// </summary>
/// <remarks>
/// The node's output is its log file, so it can outlive its parent. It shuts down gracefully when its standard input closes, which also
/// happens if the parent is killed. A byte on standard input detaches it from the parent.
/// </remarks>
internal sealed class LocalNodeProcess
{
    private const string LogVariable = "AKKAPAXOS_LOCAL_NODE_LOG";

    /// <summary>Starts a node.</summary>
    /// <param name="line">The program and its arguments.</param>
    /// <param name="log">The file that the node's output is appended to.</param>
    public LocalNodeProcess(string[] line, string log)
    {
        using var file = new FileStream(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        var start = new ProcessStartInfo(line[0], line[1..])
        {
            RedirectStandardInput = true,
            StandardOutputHandle = file.SafeFileHandle,
            StandardErrorHandle = file.SafeFileHandle,
            Environment = { [LogVariable] = log },
        };
        start.Environment.TryAdd("DOTNET_GCgen0size", "4000000"); // scripts/akkapaxos does the same, and says why
        Process = Process.Start(start)!;
    }

    public Process Process { get; }

    /// <summary>The command that runs a program: an executable, or a directory with AkkaPaxos.Cli.dll.</summary>
    public static string[] CommandOf(string program)
    {
        if (File.Exists(program)) return [program];
        // The runtime is in shared/Microsoft.NETCore.App/VERSION below its host, which need not be on the PATH.
        var host = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", "..",
            OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet"));
        var dll = Path.Combine(program, "AkkaPaxos.Cli.dll");
        return File.Exists(dll) && File.Exists(host) ? [host, dll] : [Environment.ProcessPath!]; // a self-contained program starts itself
    }

    /// <summary>Asks the node to shut down gracefully.</summary>
    public void RequestStop() => Process.StandardInput.BaseStream.Dispose();

    /// <summary>Lets the node keep running after this process ends.</summary>
    public void Detach()
    {
        Process.StandardInput.BaseStream.WriteByte(1);
        Process.StandardInput.BaseStream.Flush();
    }

    /// <summary>The node's end of the contract. It does nothing unless a <see cref="LocalCluster"/> started this process.</summary>
    /// <param name="stop">Begins a graceful shutdown.</param>
    public static void AttachToParent(Action stop)
    {
        if (Environment.GetEnvironmentVariable(LogVariable) is not { Length: > 0 }) return;
        new Thread(StopAtEndOfInput) { IsBackground = true }.Start();

        void StopAtEndOfInput()
        {
            if (Console.OpenStandardInput().ReadByte() < 0) stop();
        }
    }
}
