using System.CommandLine;

namespace AkkaPaxos.Cli;

/// <summary>
/// <c>akkapaxos completion</c>: prints what makes a shell complete this program's command lines. The shell then asks
/// <c>akkapaxos complete</c> at each Tab.
/// </summary>
internal static class CompletionCommand
{
    private static readonly OrderedDictionary<string, string> Scripts = new()
    {
        ["bash"] = """
            _akkapaxos() {
              local IFS=$'\n'
              COMPREPLY=($(compgen -W "$(akkapaxos complete -- "${COMP_LINE:0:COMP_POINT}" 2>/dev/null)" -- "$2"))
            }
            complete -o default -F _akkapaxos akkapaxos
            """,
        ["zsh"] = """
            _akkapaxos() {
              local -a found=("${(@f)$(akkapaxos complete -- "${(j: :)words[1,CURRENT]}" 2>/dev/null)}")
              if [[ -n $found ]]; then compadd -a found; else _files; fi
            }
            compdef _akkapaxos akkapaxos
            """,
        ["fish"] = """
            complete -c akkapaxos -a '(akkapaxos complete -- (commandline -cp) 2>/dev/null)'
            """,
    };

    /// <summary>Makes <c>akkapaxos completion</c>.</summary>
    public static Command Create(Terminal terminal)
    {
        var shell = new Argument<string>("SHELL") { Description = "The shell to generate the script for." };
        shell.AcceptOnlyFromAmong([.. Scripts.Keys]);
        var command = new Command("completion", """
            Prints a shell completion script for akkapaxos.

            In ~/.bashrc:                    source <(akkapaxos completion bash)
            In ~/.zshrc, after compinit:     source <(akkapaxos completion zsh)
            In ~/.config/fish/config.fish:   akkapaxos completion fish | source
            """) { shell };
        command.Hidden = true;
        command.SetAction(parsed => terminal.Text.WriteLine(Scripts[parsed.GetRequiredValue(shell)]));
        return command;
    }

    /// <summary>Makes <c>akkapaxos complete</c>, which the scripts call.</summary>
    /// <param name="terminal">The program's streams.</param>
    /// <param name="program">The program's command.</param>
    public static Command Answer(Terminal terminal, Command program)
    {
        var line = new Argument<string>("LINE") { Description = "A command line up to the cursor." };
        var command = new Command("complete", "Prints the completions for a command line, one per line.") { line };
        command.Hidden = true;
        command.SetAction(parsed =>
        {
            // Completion omits the aliases of --help.
            foreach (var word in program.Parse(parsed.GetRequiredValue(line), Program.Parsing).GetCompletions())
                if (word.Label is not ("-h" or "-?"))
                    terminal.Text.WriteLine(word.InsertText ?? word.Label);
        });
        return command;
    }
}
