using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;
using Entities = AkkaPaxos.StateMachine.Proto;

namespace AkkaPaxos.TestKit.Tests.Regrouping;

/// <summary>Runs the production regrouper, couriers, effect runners and timers on one simulated process.</summary>
/// <param name="node">The process.</param>
/// <param name="classes">The classes, by the names of their sets.</param>
/// <param name="effects">Runs the effects.</param>
internal sealed class RegroupingNode(PlacedNode node, IReadOnlyDictionary<string, MachineFactory> classes, NodeEffects effects)
    : IRegroupingHost
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    // The old groups are erased one call timeout after the switch. Requests are small, so that the copy takes many.
    private static readonly PaxosSettings Settings = new(ConfigurationFactory.ParseString($$"""
        akkapaxos {
          node-id = 1, members = [{ id = 1, address = "akka://n1" }], call-timeout = 500ms, max-request-bytes = 4KiB
          state-machine = "{{typeof(PlacementStateMachine).AssemblyQualifiedName}}"
        }
        """));

    private readonly HashSet<string> _served = [];
    private readonly Dictionary<string, Task> _regroupers = [];
    private readonly Dictionary<string, ulong> _layouts = []; // by their first group
    private readonly SubmissionOrder _order = new();

    public PlacedNode Node => node;

    public NodeId Self => node.Id;

    public Waiter Waiter => node.Waiter;

    public ILoggingAdapter Log => node.Logger;

    public AgentState? Placement => node.Agent;

    /// <summary>For mutants, the table whose rows the copy leaves behind (see <see cref="Keys"/>); null for none.</summary>
    public required char? LostTable { get; init; }

    public PaxosSettings SettingsOf(string group) => Settings;

    // Erasing the old groups early is the harder case.
    public Task<bool> AreReplicatedAsync(IReadOnlyDictionary<string, long> slots) => Task.FromResult(true);

    Task<ReadOnlyMemory<byte>> IRegroupingHost.CallAsync(string group, byte[] call, CallKind kind)
    {
        if (LostTable is null || group == ClusterMap.PlacementGroup
            || Call.Parser.ParseFrom(call) is not { Regroup.Import: { } import } step)
            return CallAsync(group, call, kind);
        foreach (var piece in import.Pieces.Where(IsLost).ToList()) import.Pieces.Remove(piece);
        return CallAsync(group, step.ToByteArray(), kind);

        bool IsLost(Piece piece) => piece.Key[piece.Key.Span.StartsWith(Keys.Annotations) ? 1 : 0] == LostTable;
    }

    public async Task<ReadOnlyMemory<byte>> CallAsync(string group, byte[] call, CallKind kind) =>
        await ((VirtualWaiter)Waiter).Send(node[group].Session, call, kind, CallTimeout).ConfigureAwait(false)
        ?? throw new OutcomeUnknownException($"group {group} did not answer");

    public async Task<Reply> CallAsync(string group, Call call, CallKind kind) =>
        Reply.Parser.ParseFrom((await CallAsync(group, call.ToByteArray(), kind).ConfigureAwait(false)).Span);

    /// <summary>Submits a command as a typed reference does: after the earlier ones to its entity, and again if it is refused.</summary>
    /// <returns>Null if the call has failed or timed out.</returns>
    public async Task<Reply?> SubmitInOrderAsync(string set, Call call)
    {
        using var place = new SubmissionOrder.Place(_order, call.Entity);
        using var deadline = Waiter.CancelAfter(CallTimeout);
        for (; !deadline.IsCancellationRequested; await Waiter.Delay(RetryInterval, CancellationToken.None).ConfigureAwait(false))
        {
            var groups = GroupsOf(set);
            call.Groups = groups.Count;
            var session = node[groups[PaxosEntities.GroupIndexOf(call.Entity, groups.Count)]].Session;
            var attempt = new ClientCall(call.ToByteArray(), CallKind.Command) { OrderKey = call.Entity };
            if (place.TryExecute(session, attempt, deadline.Token) is not { } result) continue;
            var ended = new TaskCompletionSource();
            ((VirtualWaiter)Waiter).WhenCompleted(result, ended.SetResult);
            await ended.Task.ConfigureAwait(false);
            if (!result.IsCompletedSuccessfully) break;
            var reply = Reply.Parser.ParseFrom(result.Result.Span);
            if (!Replies.IsRetried(reply)) return reply;
            place.OnRefused(result.Result.ToArray());
        }
        return null;
    }

    /// <summary>The groups of a set that get this node's calls.</summary>
    public List<string> GroupsOf(string set) =>
        [.. node.Settings.CurrentGroups.Where(group => group.Placed!.Set.Name == set).Select(group => group.Group)];

    public IOutboxHost OutboxOf(string group) => new OutboxHost(this, group, node[group].Settings.Placed!.Set.Name);

    /// <summary>Starts the work of the groups that have arrived, and of the regroupings that this node is in charge of.</summary>
    public void StartServices(Action<Exception> failed)
    {
        foreach (var group in node.Held.Where(name => name != ClusterMap.PlacementGroup && node.FindHeld(name) is not null))
        {
            if (!_served.Add(group)) continue;
            new OutboxService(OutboxOf(group), new(node[group], failed)).Start(effects);
            new TimerService(OutboxOf(group), new(node[group], failed)).Start();
        }

        var regrouper = new Regrouper(this);
        foreach (var set in classes.Keys)
        {
            if (_regroupers.GetValueOrDefault(set) is { Exception: { } failure }) failed(failure);
            if (_regroupers.GetValueOrDefault(set) is not { IsCompleted: false } && regrouper.IsInChargeOf(set))
                _regroupers[set] = Waiter.Run(() => regrouper.RunAsync(set, CancellationToken.None));
        }
    }

    private async Task<(int Groups, ulong Id)> LayoutOfAsync(string set)
    {
        var groups = GroupsOf(set);
        if (_layouts.TryGetValue(groups[0], out var known)) return (groups.Count, known);
        var answer = await CallAsync(groups[0], new Entities.EntityCall { Groups = groups.Count }.ToByteArray(), CallKind.Command)
            .ConfigureAwait(false);
        return (groups.Count, _layouts[groups[0]] = Entities.EntityAnswer.Parser.ParseFrom(answer.Span).Layout);
    }

    private string SetOf(string receiver) => classes.First(set => set.Value.Contract.Name == receiver).Key;

    private Contract ContractOf(string set) => classes[set].Contract;

    private sealed class OutboxHost(RegroupingNode host, string group, string set) : IOutboxHost
    {
        public string Group => group;

        public Contract Contract => host.ContractOf(set);

        public Waiter Waiter => host.Waiter;

        public DateTimeOffset Now => host.Node.Machine.Node.Clock;

        // A failed message is an ordinary outcome, but the simulation takes an error in a node's log for a violation.
        public ILoggingAdapter Log => NoLogger.Instance;

        public Task<Reply> SubmitAsync(Call call, ChannelId? to) =>
            host.CallAsync(to is null ? group : GroupOf(to), call, CallKind.Command);

        public async Task<OutboxView> QueryAsync(OutboxQuery query, bool isLocal) => (await host.CallAsync(
            group, new Call { OutboxQuery = query }, isLocal ? CallKind.SerializableRead : CallKind.Read).ConfigureAwait(false)).Outbox;

        public Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver) => host.LayoutOfAsync(host.SetOf(receiver));

        public IOutboxHost? FindHeir(string entity) => host.GroupsOf(set) is var current && current.Contains(group) ? null
            : host.OutboxOf(current[PaxosEntities.GroupIndexOf(entity, current.Count)]);

        public string TargetOf(string receiver) => host.SetOf(receiver) is var target && target == set ? "" : target;

        public Contract ContractOf(string receiver) => host.ContractOf(host.SetOf(receiver));

        public (long Own, long Receiver) EpochsInMap(ChannelId receiver) => (EpochOf(group), EpochOf(GroupOf(receiver)));

        private long EpochOf(string name) => host.Node.Map?.Groups.GetValueOrDefault(name)?.Epoch ?? 0;

        private string GroupOf(ChannelId channel) =>
            host.GroupsOf(host.SetOf(channel.Receiver)).ElementAtOrDefault(channel.Group)
            ?? throw new RegroupingException(channel.Receiver);
    }
}
