namespace AkkaPaxos.Cli.Tests;

/// <summary>Some files of this checkout, copied below directories whose names must not affect the build or the scripts.</summary>
internal sealed class ScratchCheckout : IDisposable
{
    // In a git hook, variables name the caller's repository. The user's settings may sign commits.
    private const string Prelude = """
        unset $(git rev-parse --local-env-vars 2>/dev/null) ${!AKKAPAXOS_*}
        export GIT_CONFIG_GLOBAL=/dev/null PATH="$PWD/sdk:$PATH"
        commit() { git init --quiet && git add --all && git -c user.name=Test -c user.email=test@example.com commit --quiet -m Test; }
        """;

    private readonly DirectoryInfo _temporary = Directory.CreateTempSubdirectory("checkout");

    /// <param name="patterns">The files to copy, with wildcards in their names.</param>
    public ScratchCheckout(params string[] patterns)
    {
        foreach (var file in patterns.SelectMany(pattern => Directory.GetFiles(Repository.Folder, pattern)))
            File.Copy(file, CreateParent(Path.GetRelativePath(Repository.Folder, file)));
    }

    public string PathOf(string path) => Path.Combine(_temporary.FullName, "tests", "samples", "src", "a folder", path);

    /// <summary>Writes a file, which is executable if it starts with <c>#!</c>. Programs in <c>sdk</c> replace the real ones.</summary>
    public void Write(string path, string text)
    {
        File.WriteAllText(CreateParent(path), text);
        if (text.StartsWith("#!", StringComparison.Ordinal) && !OperatingSystem.IsWindows())
            File.SetUnixFileMode(PathOf(path), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    /// <summary>Runs bash commands, checks their exit code and returns their output. The command <c>commit</c> commits all files.</summary>
    public async Task<string> Run(string commands, int expectedCode = 0)
    {
        var (code, output) = await Programs.Run(PathOf(""), ["bash", "-c", $"{Prelude}\n{commands}"]);
        Assert.True(code == expectedCode, $"{commands} exited with {code}: {output}");
        return output.TrimEnd();
    }

    public void Dispose() => _temporary.Delete(recursive: true);

    private string CreateParent(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(path))!);
        return PathOf(path);
    }
}

/// <summary>A test that needs Linux and git, which the user of a source archive may lack.</summary>
public sealed class FactWithGitAttribute : FactAttribute
{
    public FactWithGitAttribute()
    {
        var directories = $"{Environment.GetEnvironmentVariable("PATH")}".Split(Path.PathSeparator);
        var hasGit = directories.Any(directory => File.Exists(Path.Combine(directory, "git")));
        if (!OperatingSystem.IsLinux() || !hasGit) Skip = "it needs git on Linux";
    }
}
