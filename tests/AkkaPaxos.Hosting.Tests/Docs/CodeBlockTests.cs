using static AkkaPaxos.Hosting.Tests.Docs.CodeBlocks;

namespace AkkaPaxos.Hosting.Tests.Docs;

/// <summary>The C# blocks of the documentation compile, and those that show a sample or a template match its files.</summary>
public sealed class CodeBlockTests
{
    private static readonly CodeBlocks Blocks = new(Repository.Folder);

    public static TheoryData<string> Pages() => new(Blocks.Pages);

    [Theory]
    [MemberData(nameof(Pages))]
    public void Each_block_compiles(string page) => Assert.All(Blocks.Of(page), Blocks.AssertBlockCompiles);

    [Fact]
    public void The_tutorial_builds_the_sample_and_the_template_tests()
    {
        var tests = File.ReadAllText(Repository.PathOf("src/AkkaPaxos.Templates/templates/tests/SeatsTests.cs"));
        Assert.Equal([Blocks.Sample("Seats.cs"), Blocks.Sample("Program.cs"), tests], Blocks.Of(Tutorial));
        AssertCompiles(Blocks.Of(Tutorial));
    }

    // AkkaPaxos.Scenarios runs the template's tests.
    [Fact]
    public void The_scenario_tests_are_those_of_the_template()
    {
        Assert.Equal([Template("ScriptTests.cs"), Template("TakeoverTests.cs")], Blocks.Of("docs/testing/scenario-tests.md"));
        Assert.Contains(Template("TakeoverTests.cs"), Blocks.Of("README.md"));

        static string Template(string file) => File.ReadAllText(Repository.PathOf("src/AkkaPaxos.Templates/templates/scenarios", file));
    }

    // The solution compiles the sample.
    [Fact]
    public void The_guide_to_messages_shows_the_Market_sample() => Assert.Equal(
        from name in (string[])["Wallet", "Order"]
        select File.ReadAllText(Repository.PathOf("samples/Market", $"{name}.cs")), Blocks.Of(Messages));

    [Fact]
    public void The_guide_to_Akka_clusters_shows_the_Tickets_sample() => Assert.Equal(
        from name in (string[])["Seats", "Program"]
        select File.ReadAllText(Repository.PathOf("samples/Tickets", $"{name}.cs")), Blocks.Of(AkkaCluster));
}
