using System.CommandLine;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary><c>--load</c>: assemblies with the user's roles, checkers or state machines.</summary>
internal sealed class LoadOption : Option<string[]>
{
    public LoadOption() : base("--load")
    {
        Description = "An assembly with your roles or state machine. May be repeated.";
        HelpName = "FILE.dll";
    }

    /// <summary>Loads the given assemblies, so that settings and scenarios can name their classes.</summary>
    /// <returns>Their full paths.</returns>
    /// <exception cref="CliException">A file cannot be loaded.</exception>
    public IReadOnlyList<string> Load(ParseResult parsed)
    {
        if (parsed.GetValue(this) is not [_, ..] files) return [];
        JitBuild.Require(Name);
        try
        {
            return [.. files.Select(UserAssemblies.Load)];
        }
        catch (FileLoadException e)
        {
            throw new CliException($"{Name} {e.Message}", 2);
        }
    }
}
