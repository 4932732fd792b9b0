namespace AkkaPaxos.Cli.Tests;

/// <summary>Completes command lines as a shell does at Tab.</summary>
public sealed class CompletionTests
{
    [Theory]
    [InlineData("akkapaxos mem", "member")]
    [InlineData("akkapaxos member pro", "promote")]
    [InlineData("akkapaxos put --endp", "--endpoints")]
    [InlineData("akkapaxos completion z", "zsh")]
    public async Task A_line_goes_on_with_commands_options_and_values(string line, string word)
    {
        var outcome = await CommandLine.Run("complete", "--", line);
        Assert.Equal((0, $"{word}\n", ""), (outcome.Code, outcome.Output, outcome.Error));
    }

    [Fact]
    public async Task Bash_asks_for_the_line_up_to_the_cursor_and_takes_the_words_that_fit()
    {
        var script = (await CommandLine.Run("completion", "bash")).Output;
        // A function stands for the program, and knows this one line.
        var completed = Programs.RunUtility("bash", "-c", $$"""
            akkapaxos() { if [[ $3 == 'akkapaxos put --end' ]]; then printf '%s\n' --endpoints --user; fi; }
            {{script}}
            COMP_LINE='akkapaxos put --end x' COMP_POINT=19
            _akkapaxos akkapaxos --end put
            echo "${COMPREPLY[*]}"
            """);
        Assert.Equal("--endpoints\n", completed);
    }

    [Fact]
    public async Task A_shell_that_is_not_known_is_refused_with_those_that_are()
    {
        var outcome = await CommandLine.Run("completion", "tcsh");
        Assert.Equal(2, outcome.Code);
        Assert.Contains("bash", outcome.Error);
    }
}
