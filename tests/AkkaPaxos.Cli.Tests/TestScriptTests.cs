using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Runs <c>scripts/test</c> with fakes for the build, the installation of tools, the seeds and <c>dotnet test</c>.</summary>
[Trait("Cost", "process")]
[Trait("Guards", "scripts")]
public sealed class TestScriptTests : IDisposable
{
    // Fails the project that $FAILING names.
    private const string Dotnet = """
        #!/usr/bin/env bash
        echo "quick=$AKKAPAXOS_QUICK $*" >>"$CALLS"
        project=$(basename "$2" .dll) failed=0
        if [[ $project == "$FAILING" ]]; then failed=1; fi
        if [[ $4 == --results-directory ]]; then
          echo "<Counters total=\"1\" executed=\"1\" passed=\"$((1 - failed))\" failed=\"$failed\" />" >"$5/${7#*=}"
        fi
        exit $failed
        """;

    private const string OldBash = "BASH_ENV=old-bash";
    private const string Quick = "Cost!=slow&Cost!=process&Cost!=full";
    private const string Fast = $"({Quick})|Cost=smoke";
    private const string Slow = "(Cost=slow|Cost=process)&Cost!=smoke&Cost!=full";

    private readonly ScratchCheckout _checkout = new("scripts/test", "scripts/testing/*", ".gitignore");

    public TestScriptTests()
    {
        _checkout.Write("sdk/dotnet", Dotnet);
        _checkout.Write("scripts/build", "#!/bin/sh\n");
        _checkout.Write("scripts/akkapaxos", "#!/bin/sh\necho seeds >>\"$CALLS\"");
        WriteProject("AkkaPaxos.One", "first");
        WriteProject("AkkaPaxos.Two", "second");
        _checkout.Write("old-bash", "BASH_VERSION=3.2.57; BASH_COMPAT=32; enable -n mapfile");
        File.AppendAllText(_checkout.PathOf("scripts/testing/tools.sh"), """
            install_tools() { echo install >>"$CALLS"; }
            share_precompiled_libraries() { :; }
            start_postgres() { echo postgres >>"$CALLS"; }
            """);
    }

    private string[] Calls => File.ReadAllLines(_checkout.PathOf("../calls"));

    public void Dispose() => _checkout.Dispose();

    [FactOnLinux]
    public async Task The_fast_suite_installs_tools_and_runs_seeds()
    {
        await Run("scripts/test");
        Assert.Equal(["install", "postgres", "seeds", "seeds"], Calls.Where(call => !call.Contains($"--filter {Fast} ")));
    }

    [Fact]
    public void A_plain_dotnet_test_has_the_filter_of_the_fast_suite() =>
        Assert.Equal(Fast, XDocument.Load(Repository.PathOf("tests", "fast.runsettings")).Descendants("TestCaseFilter").Single().Value);

    [FactOnLinux]
    public async Task The_slow_tests_share_a_pass_with_the_fast_ones_except_for_the_simulations()
    {
        await Run("scripts/test --slow");
        Assert.Contains("AkkaPaxos.TestKit.Tests.dll", Assert.Single(Calls, call => call.Contains($"--filter {Slow} ")));
        Assert.Contains("--filter Cost!=full ", Assert.Single(Calls, call => call.Contains("AkkaPaxos.One.dll")));
        Assert.Equal(2, Calls.Count(call => call == "seeds"));
        await Run("FAILING=AkkaPaxos.TestKit.Tests scripts/test --slow", expectedCode: 1);
    }

    [FactWithGit]
    public async Task Guards_are_left_out_only_if_the_change_is_known_and_cannot_affect_them()
    {
        const string SinceHead = "AKKAPAXOS_BASE=HEAD scripts/test --slow";
        Assert.Equal("", await LeftOut($"commit && {SinceHead}"));
        _checkout.Write("src/AkkaPaxos/Typed/Changed.cs", "");
        Assert.Equal("protocol scripts benchmarks", await LeftOut(SinceHead));
        Assert.Equal("", await LeftOut("scripts/test --slow"));
        await Run("git branch -q base && git branch -qu base && commit");
        Assert.Equal("protocol scripts benchmarks", await LeftOut("scripts/test --slow"));
        _checkout.Write("src/AkkaPaxos.Unlisted/New.cs", "");
        Assert.Equal("scripts benchmarks", await LeftOut(SinceHead));
        _checkout.Write("Directory.Build.props", "");
        Assert.Equal("", await LeftOut(SinceHead));

        async Task<string> LeftOut(string commands)
        {
            await Run(commands);
            return string.Join(' ', Regex.Matches(Calls.Single(call => call.Contains("One.dll")), @"(?<=&Guards!=)\w+"));
        }
    }

    [FactOnLinux]
    public async Task The_default_area_of_a_project_leaves_out_its_other_areas()
    {
        _checkout.Write("tests/AkkaPaxos.One/Special.cs", "[Trait(\"Area\", \"third\")]");
        await Run("scripts/test --part first third");
        Assert.Collection(Calls.Where(call => call.Contains(".dll")),
            call => Assert.Matches("AkkaPaxos.One.dll .* --filter Area=first&Area!=third ", call),
            call => Assert.Matches("AkkaPaxos.One.dll .* --filter Area=third ", call));
        Assert.EndsWith("one or more of: first second third seeds", await Run("scripts/test --part fourth", expectedCode: 2));
    }

    [FactOnLinux]
    public async Task Quick_runs_nothing_but_the_tests_without_processes()
    {
        await Run("scripts/test --quick");
        Assert.All(Calls, call => Assert.Matches($"^quick=1 test .* --filter {Quick} ", call));
    }

    [FactWithGit]
    public async Task All_resumes_until_the_commit_changes()
    {
        await Run("commit && FAILING=AkkaPaxos.Two scripts/test --all", expectedCode: 1);
        await Run("scripts/test --all");
        Assert.Contains("AkkaPaxos.Two.dll", Assert.Single(Calls, call => call.Contains(".dll")));
        Assert.EndsWith("have not passed: 3", await Run("touch changed && commit && scripts/test --status", expectedCode: 1));
        await Run("scripts/test --status HEAD~");
    }

    [FactWithGit]
    public async Task A_part_counts_for_a_commit_only_without_uncommitted_changes()
    {
        await Run("commit && scripts/test --part first && touch changed && scripts/test --part second");
        Assert.Matches("first +passed.*\nsecond +not run", await Run("scripts/test --status", expectedCode: 1));
    }

    [FactOnLinux]
    public async Task An_archive_runs_parts_but_not_all()
    {
        Assert.EndsWith("1 passed, 0 failed", await Run("scripts/test --part first"));
        Assert.Contains("need a git clone", await Run("scripts/test --all", expectedCode: 2));
    }

    [FactOnLinux]
    public async Task An_old_bash_falls_back_to_dotnet_test()
    {
        Assert.Contains("leaves out the 100 seeds", await Run($"{OldBash} scripts/test"));
        Assert.Equal([$"quick= test AkkaPaxos.sln -c Release --no-build --filter {Fast}"], Calls);
        await Run($"{OldBash} FAILING=AkkaPaxos.sln scripts/test --filter Name", expectedCode: 1);
        Assert.EndsWith("--no-build --filter Name", Assert.Single(Calls));
        Assert.Contains("--all needs Linux and bash 4.4", await Run($"{OldBash} scripts/test --all", expectedCode: 2));
    }

    [FactOnLinux]
    public async Task MacOS_leaves_out_the_tests_with_processes()
    {
        Assert.Contains("leaves out the tests that start processes", await Run("OSTYPE=darwin24 scripts/test"));
        Assert.EndsWith($"--filter {Quick}", Assert.Single(Calls));
        await Run("OSTYPE=darwin24 scripts/test --slow");
        Assert.EndsWith("--filter Cost!=process&Cost!=full", Assert.Single(Calls));
    }

    private void WriteProject(string name, string area)
    {
        _checkout.Write($"tests/{name}/{name}.csproj", "<IsTestProject>true");
        _checkout.Write($"tests/{name}/DefaultArea.cs", $"[assembly: AssemblyTrait(\"Area\", \"{area}\")]");
    }

    private Task<string> Run(string commands, int expectedCode = 0) =>
        _checkout.Run($"unset AKKAPAXOS_BASE; export CALLS=$PWD/../calls; : >\"$CALLS\"; {commands}", expectedCode);
}
