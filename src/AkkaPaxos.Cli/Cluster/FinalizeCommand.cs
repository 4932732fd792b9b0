using System.CommandLine;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos finalize</c>: runs <see cref="PaxosUpgrades.FinalizeAsync"/> through an endpoint.</summary>
internal static class FinalizeCommand
{
    /// <summary>The answer to <c>POST /finalize</c>.</summary>
    internal sealed record Finalized(IReadOnlyList<string> Groups);

    public static Command Create(Terminal terminal)
    {
        var name = new Argument<string?>("name")
        {
            Description = "One group, such as carts-1, or one entity type. The default is all.",
            HelpName = "NAME",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("finalize", """
            Upgrades the groups whose new version is held.
            With akkapaxos.hold-upgrades, a deployment can be rolled back until you run
            this. It is refused unless every node runs the new release. Name one group
            to try the upgrade there first; that ends the chance to roll back, too.
            """) { name };
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var query = parsed.GetValue(name) is { } selected ? $"?name={Uri.EscapeDataString(selected)}" : "";
            var groups = (await endpoints.ForSlowRequest(endpoints.All).WriteJson<Finalized>($"/finalize{query}", cancel)).Groups;
            terminal.Text.WriteLine(groups switch
            {
                [] => "no upgrade is pending",
                [var only] => $"group {Program.OneLine(only)} has upgraded",
                _ => $"{groups.Count} groups have upgraded",
            });
        });
    }
}
