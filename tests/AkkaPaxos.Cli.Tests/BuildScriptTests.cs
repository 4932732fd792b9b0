namespace AkkaPaxos.Cli.Tests;

/// <summary>
/// Runs <c>scripts/build</c> in a small tree of its own, with a program in place of <c>dotnet</c> that records its calls.
/// </summary>
[Trait("Cost", "process")]
public sealed class BuildScriptTests : IDisposable
{
    private const string Sdk = """
        #!/usr/bin/env bash
        here=$(dirname "$0")
        [[ $1 == --version ]] && { cat "$here/version"; exit; }
        echo "$*" >> "$here/calls"
        [[ $1 == restore && -f $here/no-compiler ]] && exit 1
        [[ $1 == publish ]] || exit 0
        sleep 0.3                                       # long enough for another call to come in between
        out=${*: -1}                                    # -o FOLDER stands last
        cp src/Program.cs "$out/AkkaPaxos.Cli.dll"
        """;

    private readonly ScratchCheckout _checkout = new("scripts/build", "Directory.Build.props", "hocon/sql.conf");

    public BuildScriptTests()
    {
        _checkout.Write("src/Program.cs", "first");
        _checkout.Write("sdk/version", "11.0.100");
        _checkout.Write("sdk/dotnet", Sdk);
    }

    private IEnumerable<string> Published => File.ReadAllLines(_checkout.PathOf("sdk/calls")).Where(c => c.StartsWith("publish "));

    [Fact]
    public async Task Calls_at_the_same_time_build_once()
    {
        var calls = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Build("--program")));
        Assert.All(calls, call => Assert.True(call.Code == 0, call.Error));
        // Only one of the calls says that it builds.
        Assert.Equal("scripts/build: building the program first; this takes a minute or two\n",
            string.Concat(calls.Select(call => call.Error)));
        var folder = Assert.Single(calls.Select(c => c.Output).Distinct());
        Assert.Equal("first", File.ReadAllText(Path.Combine(folder.Trim(), "AkkaPaxos.Cli.dll")));
        Assert.Contains("PublishReadyToRun=true", Assert.Single(Published));
    }

    [Fact]
    public async Task What_was_built_before_is_not_built_again()
    {
        var first = await Build("--program");
        _checkout.Write("src/Program.cs", "second");
        var second = await Build("--program");
        Assert.NotEqual(first.Output, second.Output);
        _checkout.Write("src/Program.cs", "first");
        // A switch of branches changes the time of a file, and so does a copy.
        File.SetLastWriteTimeUtc(_checkout.PathOf("src/Program.cs"), DateTime.UtcNow.AddDays(1));
        Assert.Equal((first.Code, first.Output, ""), await Build("--program"));
        Assert.Equal(2, Published.Count());
    }

    [FactWithGit]
    public async Task A_new_commit_rebuilds_the_program_that_reports_it()
    {
        await _checkout.Run("commit && scripts/build --program && touch README.md && commit && scripts/build --program");
        Assert.Equal(2, Published.Count());
    }

    [Fact]
    public async Task Without_the_compiler_package_one_line_says_so()
    {
        _checkout.Write("sdk/no-compiler", "");
        var (code, output, error) = await Build("--program");
        Assert.Equal(0, code);
        Assert.True(File.Exists(Path.Combine(output.Trim(), "AkkaPaxos.Cli.dll")));
        Assert.Matches(@"\nscripts/build: cannot restore Microsoft\.NETCore\.App\.Crossgen2: .*startup will be slower\n$",
            error);
        Assert.Contains("PublishReadyToRun=false", Assert.Single(Published));
    }

    [Theory]
    [InlineData("--program")]
    [InlineData("some.csproj")]
    public async Task An_sdk_that_is_too_old_is_named(string argument)
    {
        _checkout.Write("sdk/version", "10.0.401");
        var (code, output, error) = await Build(argument);
        Assert.Equal((2, ""), (code, output));
        Assert.Equal("scripts/build: .NET SDK 10.0.401 is too old: install .NET 11 or later (https://dot.net/download) and retry\n",
            error);
    }

    public void Dispose() => _checkout.Dispose();

    private Task<(int Code, string Output, string Error)> Build(string argument) => Programs.Capture(_checkout.PathOf(""),
        ["bash", "scripts/build", argument], ("PATH", $"{_checkout.PathOf("sdk")}:{Environment.GetEnvironmentVariable("PATH")}"));
}
