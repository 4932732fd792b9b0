using System.CommandLine;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary><c>--role NAME=CLASS</c>: replaces a standard role or adds one, in the same way for simulated and real nodes.</summary>
internal sealed class RoleOption : Option<string[]>
{
    public RoleOption() : base("--role")
    {
        Description = "Replace a standard role or add one, such as leader=My.Leader,MyAssembly. May be repeated.";
        HelpName = "NAME=CLASS";
    }

    /// <summary>The given roles by name; null if there are none.</summary>
    /// <exception cref="CliException">A value is malformed, or its class is not a role.</exception>
    public IReadOnlyDictionary<string, Type>? Classes(ParseResult parsed)
    {
        if (Given(parsed) is not { Count: > 0 } given) return null;
        try
        {
            var classes = given.ToDictionary(role => role.Key, role => RoleRegistry.LoadRole(role.Key, role.Value, $"{Name} {role.Key}"));
            RoleRegistry.RequireSnapshotter(classes);
            return classes;
        }
        catch (SettingException e)
        {
            throw new CliException(e.Message, 2);
        }
    }

    /// <summary>The settings that make a node run the given roles, as <c>key=value</c>.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="node">Reads the node's other settings.</param>
    /// <exception cref="CliException">A value is malformed.</exception>
    public string[] Settings(ParseResult parsed, Func<Config> node)
    {
        if (Given(parsed) is not { Count: > 0 } given) return [];
        var roles = Section.Of(node().WithFallback(PaxosSettings.DefaultConfig()), "akkapaxos").Texts("roles").Union(given.Keys);
        return
        [
            .. given.Select(role => $"akkapaxos.role.{HoconText.Key(role.Key)}={HoconText.Quote(role.Value)}"),
            $"akkapaxos.roles=[{string.Join(", ", roles.Select(HoconText.Quote))}]",
        ];
    }

    private SortedDictionary<string, string> Given(ParseResult parsed)
    {
        var given = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var text in parsed.GetValue(this) ?? [])
        {
            if (text.Split('=', 2, StringSplitOptions.TrimEntries) is not [var name, [_, ..] type]
                || !Akka.Actor.ActorPath.IsValidPathElement(name))
                throw new CliException($"{Name} {text}: expected NAME=CLASS, such as leader=My.Leader,MyAssembly", 2);
            given[name] = type;
        }
        return given;
    }
}
