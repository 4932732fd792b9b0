using System.CommandLine;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using Spectre.Console;

namespace AkkaPaxos.Cli;

/// <summary>
/// <c>akkapaxos member</c> and <c>akkapaxos move-leader</c>, named as in etcdctl: lists and changes the cluster's members, and its leader.
/// </summary>
internal static class MemberCommand
{
    public static Command Create(Terminal terminal) => new("member", """
        Lists, adds, promotes, replaces, moves and removes members.

        The cluster keeps serving clients during a membership change. Each group
        has its own members; select one with --group.
        """)
    {
        List(terminal), Add(terminal), Promote(terminal), Remove(terminal), Update(terminal), MemberReplacement.Create(terminal),
    };

    /// <summary>The argument for a node's number.</summary>
    public static Argument<uint> Node(string name, string description) =>
        new(name) { Description = description, HelpName = name.ToUpperInvariant() };

    /// <summary>The argument for a node's address.</summary>
    public static Argument<string> Address() =>
        new("address")
        {
            Description = "The node's address, as in its own akkapaxos.members setting, such as akka.tcp://akkapaxos@10.0.0.4:4053.",
            HelpName = "ADDRESS"
        };

    /// <summary>
    /// The report of the node that knows the latest configuration; where several do, of their leader or of the one that has executed most.
    /// </summary>
    /// <exception cref="CliException">No endpoint answers.</exception>
    public static async Task<NodeReport> Members(Endpoints endpoints, CancellationToken cancel)
    {
        var answers = await endpoints.Status(cancel);
        var problem = endpoints.Group is null ? "no endpoint answers" : $"no endpoint serves group \"{endpoints.Group}\"";
        return answers.Select(a => a.Answer).OfType<NodeReport>().OrderByDescending(a => a.Configuration)
            .ThenByDescending(a => a.Leader == a.Node).ThenByDescending(a => a.SlotOut)
                .FirstOrDefault()
            ?? throw new CliException(
                $"{problem}: {string.Join("; ", answers.Select(a => $"{a.Endpoint}: {a.Failure ?? "no answer"}"))}");
    }

    private static Command List(Terminal terminal)
    {
        var endpointOptions = new EndpointOptions(withGroup: true);
        var command = new Command("list", """
            Lists the members with their roles, disks and progress.

            The list comes from the endpoint with the latest configuration.
            """);
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            Print(terminal, await Members(endpoints, cancel), InGroup(endpoints));
        });
        return command;
    }

    private static void Print(Terminal terminal, NodeReport report, string inGroup)
    {
        var table = new Table { Border = TableBorder.Ascii }.AddColumns("node", "address", "role", "disk", "slot", "behind", "");
        table.Columns[0].Alignment = table.Columns[4].Alignment = table.Columns[5].Alignment = Justify.Right;
        var farthest = report.Peers.Max(p => p.SlotOut);
        foreach (var peer in report.Peers)
        {
            var isKnown = peer.SlotOut > 0;
            table.AddRow(new[]
            {
                $"{peer.Node}",
                peer.Address,
                peer.Votes ? "voter" : "learner",
                peer.Disk ?? "-",
                isKnown ? $"{peer.SlotOut}" : "-",
                isKnown ? $"{farthest - peer.SlotOut}" : "-",
                peer.Node == report.Leader ? "leader" : peer.Reachable ? "" : "unreachable",
            }.Select(cell => new Text(cell)));
        }
        terminal.Write(table);
        terminal.Text.WriteLine($"configuration {report.Configuration}{inGroup}, as reported by node {report.Node}");
    }

    private static Command Add(Terminal terminal)
    {
        var (endpointOptions, node, address) =
            (new EndpointOptions(withGroup: true), Node("node", "The new node's ID, which must be unique in the cluster."), Address());
        var command = new Command("add", """
            Adds a node as a learner, which does not vote.

            A learner receives and applies the log. Start the node after this command,
            and list it in its own akkapaxos.members setting.
            """) { node, address };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            await Add(endpoints, terminal.Text, parsed.GetRequiredValue(node), parsed.GetRequiredValue(address), cancel);
        });
        return command;
    }

    /// <summary>Adds a learner.</summary>
    public static async Task Add(Endpoints endpoints, TextWriter output, uint node, string address, CancellationToken cancel)
    {
        var response = await endpoints.Write<MemberAddResponse>("/v3/cluster/member/add", new MemberAddRequest
        {
            ID = Positive(node),
            PeerURLs = { address },
            IsLearner = true
        }, cancel);
        Say(output, $"node {node} is a learner{InGroup(endpoints)}", response.Members);
    }

    private static Command Promote(Terminal terminal)
    {
        var (endpointOptions, node, timeout) =
            (new EndpointOptions(withGroup: true), Node("node", "The learner's ID."), MemberPromotion.Timeout());
        var command = new Command("promote", "Promotes a learner to a voter once it has caught up.") { node, timeout };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var number = parsed.GetRequiredValue(node);
            await Members(endpoints, cancel); // fails at once where no endpoint answers
            var promotion = new MemberPromotion(terminal, endpoints, new MemberPromoteRequest
            {
                ID = number
            }, $"node {number} is a voter{InGroup(endpoints)}", now => now.Peers.Any(p => p.Node == number && p.Votes));
            await promotion.Run(parsed.GetValue(timeout), cancel);
        });
        return command;
    }

    private static Command Remove(Terminal terminal)
    {
        var endpointOptions = new EndpointOptions(withGroup: true);
        var node = Node("node", "The member's ID. The node does not need to be running, or ever to have started.");
        var force = new Option<bool>("--force")
        {
            Description =
                "Remove the member even if no majority of the remaining voters is reachable. The cluster may stall until they return."
        };
        var command = new Command("remove", """
            Removes a member from the cluster.

            If the member is the leader, leadership is transferred first.
            """) { node, force };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var number = parsed.GetRequiredValue(node);
            var request = new MemberRemoveRequest { ID = number, Force = parsed.GetValue(force) };
            Say(terminal.Text, $"node {number} was removed{(endpoints.Group is null ? "" : $" from group {endpoints.Group}")}",
                (await endpoints.Write<MemberRemoveResponse>("/v3/cluster/member/remove", request, cancel)).Members);
        });
        return command;
    }

    private static Command Update(Terminal terminal)
    {
        var (endpointOptions, node, address) = (new EndpointOptions(withGroup: true), Node("node", "The member's ID."), Address());
        var command = new Command("update", "Changes a member's address.") { node, address };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var (number, where) = (parsed.GetRequiredValue(node), parsed.GetRequiredValue(address));
            var response = await endpoints.Write<MemberUpdateResponse>("/v3/cluster/member/update", new MemberUpdateRequest
            {
                ID = number,
                PeerURLs = { where }
            }, cancel);
            Say(terminal.Text, $"node {number} is now at {where}{InGroup(endpoints)}", response.Members);
        });
        return command;
    }

    /// <summary><c>akkapaxos move-leader</c>.</summary>
    public static Command MoveLeader(Terminal terminal)
    {
        var (endpointOptions, node) = (new EndpointOptions(withGroup: true), Node("node", "The ID of the new leader."));
        var command = new Command("move-leader", """
            Transfers leadership to another node.

            The command returns once that node is the leader. Client requests pause for
            tens of milliseconds during the transfer.
            """) { node };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var target = parsed.GetRequiredValue(node);
            var (path, request) = ("/v3/maintenance/transfer-leadership", new MoveLeaderRequest { TargetID = target });
            // A transfer is safe to repeat, like a read, but only a write selects a group.
            await (endpoints.Group is null
                ? endpoints.Read<MoveLeaderResponse>(path, request, cancel) : endpoints.Write<MoveLeaderResponse>(path, request, cancel));
            terminal.Text.WriteLine($"node {target} is the leader{InGroup(endpoints)}");
        });
        return command;
    }

    /// <summary>Names the group of <c>--group</c> at the end of a result; empty without that option.</summary>
    public static string InGroup(Endpoints endpoints) => endpoints.Group is null ? "" : $" in group {endpoints.Group}";

    /// <summary>Prints what was done, and who are the voters and learners now.</summary>
    public static void Say(TextWriter output, string done, IReadOnlyCollection<Member> members) =>
        output.WriteLine(
            $"{done}; voters: {Numbers(members.Where(m => !m.IsLearner))}; learners: {Numbers(members.Where(m => m.IsLearner))}");

    private static string Numbers(IEnumerable<Member> members) => string.Join(", ", members.Select(m => $"{m.ID}").DefaultIfEmpty("none"));

    // With 0 the gateway would choose a number, as etcd does.
    private static uint Positive(uint node) => node > 0 ? node : throw new CliException("the node ID must be positive, not 0", 2);
}

/// <summary>Asks for a learner's promotion until it votes, maybe in the place of another node.</summary>
/// <param name="terminal">Gets the reasons for waiting, and the result.</param>
/// <param name="endpoints">The gateways to ask.</param>
/// <param name="request">The promotion.</param>
/// <param name="done">The result in words: <c>node 4 votes</c>.</param>
/// <param name="isDone">Tells from a node's report whether the promotion has happened, as its answer may have been lost.</param>
internal sealed class MemberPromotion(
    Terminal terminal, Endpoints endpoints, MemberPromoteRequest request, string done, Func<NodeReport, bool> isDone)
{
    private static readonly TimeSpan Look = TimeSpan.FromSeconds(1);

    // Parts of the refusals that end by themselves: the leader's, while the node starts and catches up, and those of a cluster without a
    // leader.
    private static readonly string[] GoesByItself =
        ["nothing is heard of", "slots behind", "is not known yet", "no endpoint answers", "may have happened", "may still"];

    private string _said = "";

    /// <summary>The option for how long to wait for the node.</summary>
    public static Option<TimeSpan?> Timeout() => new("--timeout")
    {
        Description = "How long to wait for the node to catch up. Default: 10m.",
        HelpName = "T",
        CustomParser = Parsers.Duration,
    };

    /// <summary>Waits until the learner votes.</summary>
    /// <exception cref="CliException">The promotion is refused for good, or the time is over.</exception>
    public async Task Run(TimeSpan? timeout, CancellationToken cancel)
    {
        var limit = timeout ?? TimeSpan.FromMinutes(10);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(limit);
        try
        {
            while (true)
            {
                try
                {
                    var response = await endpoints.Write<MemberPromoteResponse>("/v3/cluster/member/promote", request, patience.Token);
                    MemberCommand.Say(terminal.Text, done, response.Members);
                    return;
                }
                catch (CliException e) when (GoesByItself.Any(e.Message.Contains))
                {
                    Say(e.Message);
                }
                await Task.Delay(Look, patience.Token);
                if (!await IsDone(patience.Token)) continue;
                terminal.Text.WriteLine(done);
                return;
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new CliException(
                $"timed out after {limit.TotalSeconds:0.###} s (--timeout) waiting until {done}: node {request.ID} may still be promoted, "
                + $"so check `akkapaxos member list{endpoints.GroupOption}`; last response: {_said}");
        }
    }

    private async Task<bool> IsDone(CancellationToken cancel)
    {
        try
        {
            return isDone(await MemberCommand.Members(endpoints, cancel));
        }
        catch (CliException e)
        {
            Say(e.Message);
            return false;
        }
    }

    private void Say(string what)
    {
        if (what != _said) terminal.Error.WriteLine($"waiting: {Program.OneLine(what)}");
        _said = what;
    }
}

/// <summary>
/// <c>akkapaxos member replace</c>: a new node takes the place of another one, and at no moment are there fewer voters. Each step is
/// skipped where it is done already, so a replacement that was interrupted is continued by the same command.
/// </summary>
internal sealed class MemberReplacement(Terminal terminal, Endpoints endpoints, uint old, uint fresh, string address)
{
    public static Command Create(Terminal terminal)
    {
        var endpointOptions = new EndpointOptions(withGroup: true);
        var (old, fresh, address) = (MemberCommand.Node("old", "The ID of the voter to replace. It may be permanently down."),
            MemberCommand.Node("new", "The new node's ID."), MemberCommand.Address());
        var timeout = MemberPromotion.Timeout();
        var command = new Command("replace", """
            Replaces a voter with a new node.

            The new node is added as a learner and catches up. Then, in a single step,
            it is promoted and the old node is removed. If the command is interrupted,
            run it again.
            """)
        {
            old, fresh, address, timeout,
        };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var replacement = new MemberReplacement(terminal, endpoints, parsed.GetRequiredValue(old),
                parsed.GetRequiredValue(fresh), parsed.GetRequiredValue(address));
            await replacement.Run(parsed.GetValue(timeout), cancel);
        });
        return command;
    }

    private async Task Run(TimeSpan? timeout, CancellationToken cancel)
    {
        if (old == fresh)
            throw new CliException($"node {old} cannot replace itself: a node with a new disk is admitted automatically; to change "
                + $"its address, use `akkapaxos member update{endpoints.GroupOption}`", 2);
        var done = $"node {fresh} has replaced node {old} as a voter{MemberCommand.InGroup(endpoints)}";
        var members = await MemberCommand.Members(endpoints, cancel);
        if (IsDone(members))
        {
            terminal.Text.WriteLine(done);
            return;
        }
        if (Find(members, old) is not { } replaced)
            throw new CliException($"node {old} is not a member; the members are {string.Join(", ", members.Peers.Select(p => p.Node))}");
        if (!replaced.Votes) throw new CliException($"node {old} is a learner, and only voters can be replaced: remove it instead");
        if (Find(members, fresh) is not { Votes: false } learner || learner.Address != address)
            await MemberCommand.Add(endpoints, terminal.Error, fresh, address, cancel);
        await new MemberPromotion(terminal, endpoints, new MemberPromoteRequest { ID = fresh, Replaces = old }, done, IsDone)
            .Run(timeout, cancel);
    }

    private bool IsDone(NodeReport members) =>
        Find(members, fresh) is { Votes: true } now && now.Address == address && Find(members, old) is null;

    private static PeerReport? Find(NodeReport members, uint node) => members.Peers.FirstOrDefault(p => p.Node == node);
}
