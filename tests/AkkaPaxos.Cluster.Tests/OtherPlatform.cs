namespace AkkaPaxos.Cluster.Tests;

/// <summary>A test that needs programs or files which <c>scripts/test</c> installs for the full suite.</summary>
public sealed class FactWithFilesAttribute : FactAttribute
{
    public FactWithFilesAttribute(params string[] paths) =>
        Skip = paths.FirstOrDefault(path => !File.Exists(Repository.PathOf(path))) is { } missing ? $"it needs {missing}" : null;
}

/// <summary>Builds programs for another platform, and runs them under an emulator. Disposing it kills those that still run.</summary>
/// <param name="runtime">The runtime identifier.</param>
/// <param name="folder">A temporary directory.</param>
/// <param name="emulator">The command that runs a program.</param>
internal sealed class OtherPlatform(string runtime, string folder, params string[] emulator) : IDisposable
{
    /// <summary>Emulated code is up to twenty times slower.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(4);

    private readonly List<ChildProcess> _started = [];

    /// <summary>Where commands run; null for the temporary directory.</summary>
    public string? WorkingDirectory { get; set; }

    // Neither emulator supports the double mapping of generated code.
    private string[] Line(string[] command) => ["env", "DOTNET_EnableWriteXorExecute=0", .. emulator, .. command];

    /// <summary>Publishes a project with its runtime, and returns the directory. Wine 8 cannot load .NET's single-file format.</summary>
    public async Task<string> Publish(string project)
    {
        var output = Path.Combine(folder, Path.GetFileName(project));
        var (code, printed) = await Programs.Run(Repository.Folder,
            ["dotnet", "publish", project, "-c", "Release", "-r", runtime, "--self-contained", "-p:RunAnalyzers=false", "-o", output]);
        Assert.True(code == 0, printed);
        return output;
    }

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public async Task<string> Run(params string[] command)
    {
        var name = $"command-{_started.Count}";
        var code = await Start(name, command).WaitForExitAsync();
        var output = await File.ReadAllTextAsync(Path.Combine(folder, $"{name}.log"));
        Assert.True(code == 0, output);
        return output;
    }

    /// <summary>Starts a command, with its output in NAME.log.</summary>
    public ChildProcess Start(string name, params string[] command)
    {
        var process = Programs.StartLogged(Path.Combine(folder, $"{name}.log"), WorkingDirectory ?? folder, Line(command));
        process.Timeout = Timeout;
        _started.Add(process);
        return process;
    }

    public void Dispose() => _started.ForEach(process => process.Dispose());
}
