using System.Text.RegularExpressions;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>The harness that starts the processes of all tests.</summary>
public sealed partial class ProgramsTests
{
    [Fact]
    public void No_test_starts_a_process_by_itself() => Assert.Empty(
        from file in Directory.EnumerateFiles(Repository.PathOf("tests"), "*.cs", SearchOption.AllDirectories)
        where Path.GetFileName(file) != "ChildProcess.cs" && OwnStart().IsMatch(File.ReadAllText(file))
        select $"{Path.GetFileName(file)} must use Programs");

    [Fact]
    public void A_test_without_the_trait_cannot_start_a_process() => Assert.Contains("""add [Trait("Cost", "process")]""",
        Assert.Throws<InvalidOperationException>(() => Programs.Start(".", ["true"])).Message, StringComparison.Ordinal);

    [FactOnLinux, Trait("Cost", "process")]
    public async Task Unread_output_does_not_block_the_process_and_is_kept_exactly()
    {
        using var child = Programs.Start(".", ["sh", "-c", "echo first; printf %200000s '' >&2; printf 'a\\n\\nb'; exit 3"]);
        Assert.Equal(3, await child.WaitForExitAsync());
        Assert.Equal("first", await child.ReadLineAsync());
        Assert.Equal((3, "a\n\nb", new string(' ', 200_000)), await child.ReadToEndAsync());
    }

    [FactOnLinux, Trait("Cost", "process")]
    public async Task An_early_exit_is_reported_with_the_output()
    {
        using var child = Programs.Start(".", ["sh", "-c", "echo starting; echo broken >&2"]);
        var failure = await Assert.ThrowsAsync<IOException>(() => child.ReadUntilAsync(line => line == "ready"));
        Assert.EndsWith("\nstarting\nbroken\n", failure.Message, StringComparison.Ordinal);
    }

    [FactOnLinux, Trait("Cost", "process")]
    public async Task Disposing_kills_the_descendants()
    {
        var child = Programs.Start(".", ["sh", "-c", "sleep 600 & echo started; wait"]);
        using (child) await child.ReadLineAsync();
        await Assert.ThrowsAsync<IOException>(child.ReadLineAsync); // a surviving sleep would keep the output open
    }

    [GeneratedRegex(@"\b(Process(StartInfo|\.Start)|new (LocalNode)?Process)\b(?!\[)")]
    private static partial Regex OwnStart();
}
