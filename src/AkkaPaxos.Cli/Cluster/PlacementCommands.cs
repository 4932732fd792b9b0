using System.CommandLine;
using AkkaPaxos.Gateway;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos init</c> and <c>akkapaxos placement</c>: the changes of <see cref="PaxosPlacement"/>, through endpoints.</summary>
internal static class PlacementCommands
{
    public static Command Init(Terminal terminal) => Posting(terminal, _ => "init", new("init", """
        Starts a new, empty cluster of a service.
        Run it once, on any node, during or after the first deployment. It changes
        nothing if the nodes belong to a cluster, or can reach one that expects them.
        """));

    public static Command Create(Terminal terminal)
    {
        var name = new Argument<string>("name") { Description = "The entity type's name, without a group's number.", HelpName = "NAME" };
        var count = new Argument<int>("count") { Description = "The number of replicas of each group.", HelpName = "N" };
        var node = new Argument<string>("node") { Description = "The node's ID, or its Akka address as host:port.", HelpName = "NODE" };
        var cancel = new Option<bool>("--cancel") { Description = "Also cancel the moves in progress." };
        string NameIn(ParseResult parsed) => Uri.EscapeDataString(parsed.GetRequiredValue(name));
        return new Command("placement", "Pauses moves; resizes, regroups, drops or recovers types.")
        {
            Posting(terminal, parsed => $"moves?action={(parsed.GetValue(cancel) ? "cancel" : "pause")}",
                new("pause", "Starts no more moves, including repairs and drains.") { cancel }),
            Posting(terminal, _ => "moves?action=resume", new("resume", "Lets groups move again.")),
            Posting(terminal, parsed => $"replicas?name={NameIn(parsed)}&count={parsed.GetRequiredValue(count)}", new("replicas", """
                Changes the number of replicas of an entity type.
                The number overrides the nodes' settings. The name paxos-placement stands for
                the placement group.
                """) { name, count }),
            Posting(terminal, parsed => $"drop?name={NameIn(parsed)}", new("drop", """
                Permanently deletes the data of an entity type.
                That includes its pending timers, messages and effects. First let those drain,
                and then deploy a release without that type, on at least one node.
                """) { name }),
            RegroupCommand.Create(terminal),
            RecoverGroupsCommand.Create(terminal),
            Posting(terminal, parsed => $"discard?node={Uri.EscapeDataString(parsed.GetRequiredValue(node))}", new("discard", """
                Permanently deletes the fenced replicas of a node.
                A lost node that returns after `placement recover` keeps them, because they may
                have the writes that the recovery lacks.
                """) { node }),
        };
    }

    private static Command Posting(Terminal terminal, Func<ParseResult, string> route, Command command) =>
        new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var changed = await endpoints.ForSlowRequest(endpoints.All).WriteJson<PlacementChanged>($"/placement/{route(parsed)}", cancel);
            terminal.Text.WriteLine(Program.OneLine(changed.Message));
        });
}
