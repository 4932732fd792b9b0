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

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// The bank on one simulated process: the production couriers, effect runners, timers and regrouper, and the calls of its clients.
/// </summary>
/// <remarks>It awaits only the node's <see cref="VirtualWaiter"/>, so it stays on one thread and ends with a crash.</remarks>
internal sealed class BankNode(Bank bank, PlacedNode node) : IRegroupingHost
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    // The old groups are erased one call timeout after the switch. Requests are small, so that the copy takes many.
    private static readonly PaxosSettings RegroupingSettings = new(ConfigurationFactory.ParseString($$"""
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

    public BankRelease Release => (BankRelease)node.Service!;

    public NodeEffects Effects => field ??= bank.Outside.NewHandlers(node, Release.Types.Select(ContractOf));

    public NodeId Self => node.Id;

    public Waiter Waiter => node.Waiter;

    public ILoggingAdapter Log => node.Logger;

    public AgentState? Placement => node.Agent;

    public PaxosSettings SettingsOf(string group) => RegroupingSettings;

    // Erasing the old groups early is the harder case.
    public Task<bool> AreReplicatedAsync(IReadOnlyDictionary<string, long> slots) => Task.FromResult(true);

    /// <summary>The groups of a type that get this node's calls.</summary>
    public List<string> GroupsOf(string type) =>
        [.. node.Settings.CurrentGroups.Where(group => group.Placed!.Set.Name == type).Select(group => group.Group)];

    public IOutboxHost OutboxOf(string group) => bank.Flaw.Host(new OutboxHost(this, group, node[group].Settings.Placed!.Set.Name));

    /// <summary>Runs an operation until it ends or the node does. Failed calls end it, and any other exception is a violation.</summary>
    public async Task RunAsync(Func<Task> operation)
    {
        try
        {
            await operation().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (e is not PaxosException) Fail(e);
        }
    }

    /// <summary>Starts the work of the groups that have arrived, and of the regroupings that this node is in charge of.</summary>
    public void StartServices()
    {
        foreach (var group in node.Groups.Where(group => Release.Has(group.Settings.Placed!.Set.Name)))
        {
            var name = group.Settings.Group;
            if (node.FindHeld(name) is null || !_served.Add(name)) continue;
            var outbox = OutboxOf(name);
            if (outbox.Contract.Outbox.IsUsed) new OutboxService(outbox, bank.Flaw.Loops(group, Fail)).Start(Effects);
            new TimerService(outbox, new(group, Fail)).Start();
        }

        var regrouper = new Regrouper(this);
        foreach (var type in Release.Types)
        {
            if (_regroupers.GetValueOrDefault(type) is { Exception: { } failure }) Fail(failure);
            if (_regroupers.GetValueOrDefault(type) is not { IsCompleted: false } && regrouper.IsInChargeOf(type))
                _regroupers[type] = Waiter.Run(() => regrouper.RunAsync(type, CancellationToken.None));
        }
    }

    // ---- calls ----

    /// <exception cref="PaxosException">The outcome is unknown, or the type is being regrouped.</exception>
    public Task<Reply> SubmitAsync(string type, string entity, ICommand command, CommandOptions? options = null) =>
        CallAsync(type, entity, Encode(type, command, options), CallKind.Command);

    /// <exception cref="PaxosException">There was no answer.</exception>
    public async Task<TResult> QueryAsync<TResult>(string type, string entity, IQuery<TResult> query)
    {
        var codec = Release.ClassOf(type).Codec;
        return codec.Result<TResult>(await CallAsync(type, entity, codec.Query(query), CallKind.Read).ConfigureAwait(false));
    }

    /// <summary>Submits a command as a typed reference does: after the earlier ones to its entity, and again if it is refused.</summary>
    /// <returns>Null if the call has failed or timed out.</returns>
    public async Task<Reply?> SubmitInOrderAsync(string type, string entity, ICommand command)
    {
        var call = Encode(type, command, options: null);
        using var place = new SubmissionOrder.Place(_order, entity);
        using var deadline = Waiter.CancelAfter(CallTimeout);
        for (; !deadline.IsCancellationRequested; await Waiter.Delay(RetryInterval, CancellationToken.None).ConfigureAwait(false))
        {
            var session = node[Address(type, entity, call)].Session;
            var attempt = new ClientCall(call.ToByteArray(), CallKind.Command) { OrderKey = entity };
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

    Task<ReadOnlyMemory<byte>> IRegroupingHost.CallAsync(string group, byte[] call, CallKind kind)
    {
        if (bank.Flaw.Tamper is not { } tamper || group == ClusterMap.PlacementGroup) return SendAsync(group, call, kind);
        var step = Call.Parser.ParseFrom(call);
        tamper(step);
        return SendAsync(group, step.ToByteArray(), kind);
    }

    /// <summary>Asks the placement group for a change, as an operator's command does.</summary>
    /// <returns>Why it was refused; empty if it was not.</returns>
    public async Task<string> ChangeAsync(Placement.Proto.Change change)
    {
        var changes = new Placement.Proto.Changes { Cluster = node.Map!.Cluster, Changes_ = { change } };
        var answer = await SendAsync(ClusterMap.PlacementGroup, changes.ToByteArray(), CallKind.Command).ConfigureAwait(false);
        return AkkaPaxos.Placement.Proto.Outcome.Parser.ParseFrom(answer.Span).Refusals.Single();
    }

    private Call Encode(string type, ICommand command, CommandOptions? options)
    {
        if (Release.Version == 1 && command is Deposit deposit) command = new Version1.Deposit(deposit.Id, deposit.Amount, false);
        var call = Release.ClassOf(type).Codec.Command(command, options);
        bank.Flaw.Tamper?.Invoke(call);
        return call;
    }

    /// <returns>The entity's group.</returns>
    private string Address(string type, string entity, Call call)
    {
        var groups = GroupsOf(type);
        call.TraceParent = ""; // a test's own trace id would change context.Random from run to run
        if (type == Treasury.Name) return groups[0];
        call.Entity = entity;
        call.Groups = groups.Count;
        return groups[PaxosEntities.GroupIndexOf(entity, groups.Count)];
    }

    private async Task<Reply> CallAsync(string type, string entity, Call call, CallKind kind)
    {
        var reply = await SendAsync(Address(type, entity, call), call, kind).ConfigureAwait(false);
        return reply.IsRegrouping ? throw new RegroupingException(type) : reply;
    }

    private async Task<Reply> SendAsync(string group, Call call, CallKind kind) =>
        Reply.Parser.ParseFrom((await SendAsync(group, call.ToByteArray(), kind).ConfigureAwait(false)).Span);

    private async Task<ReadOnlyMemory<byte>> SendAsync(string group, byte[] call, CallKind kind) =>
        await ((VirtualWaiter)Waiter).Send(node[group].Session, call, kind, CallTimeout).ConfigureAwait(false)
        ?? throw new OutcomeUnknownException($"group {group} did not answer");

    private async Task<(int Groups, ulong Id)> LayoutOfAsync(string type)
    {
        if (type == Treasury.Name) return default;
        var groups = GroupsOf(type);
        if (_layouts.TryGetValue(groups[0], out var known)) return (groups.Count, known);
        var answer = await SendAsync(groups[0], new Entities.EntityCall { Groups = groups.Count }.ToByteArray(), CallKind.Command)
            .ConfigureAwait(false);
        return (groups.Count, _layouts[groups[0]] = Entities.EntityAnswer.Parser.ParseFrom(answer.Span).Layout);
    }

    private Contract ContractOf(string type) => Release.ClassOf(type).Contract;

    private void Fail(Exception e) => node.Cluster.Observer.Violated("failure", $"{node.Machine}: {e}");

    private sealed class OutboxHost(BankNode host, string group, string type) : IOutboxHost
    {
        public string Group => group;

        public Contract Contract => host.ContractOf(type);

        public Waiter Waiter => host.Waiter;

        public DateTimeOffset Now => host.Node.Machine.Node.Clock;

        // A failed message is an ordinary outcome, but the simulation takes an error in a node's log for a violation.
        public ILoggingAdapter Log => NoLogger.Instance;

        public Task<Reply> SubmitAsync(Call call, ChannelId? to) =>
            host.SendAsync(to is null ? group : GroupOf(to), call, CallKind.Command);

        public async Task<OutboxView> QueryAsync(OutboxQuery query, bool isLocal) => (await host.SendAsync(
            group, new Call { OutboxQuery = query }, isLocal ? CallKind.SerializableRead : CallKind.Read).ConfigureAwait(false)).Outbox;

        public Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver) => host.LayoutOfAsync(receiver);

        public IOutboxHost? FindHeir(string entity) => host.GroupsOf(type) is var current && current.Contains(group) ? null
            : host.OutboxOf(current[PaxosEntities.GroupIndexOf(entity, current.Count)]);

        public string TargetOf(string receiver) => receiver == type ? "" : receiver;

        public Contract ContractOf(string receiver) => host.ContractOf(receiver);

        public (long Own, long Receiver) EpochsInMap(ChannelId receiver) => (EpochOf(group), EpochOf(GroupOf(receiver)));

        private long EpochOf(string name) => host.Node.Map?.Groups.GetValueOrDefault(name)?.Epoch ?? 0;

        private string GroupOf(ChannelId channel) =>
            host.GroupsOf(channel.Receiver).ElementAtOrDefault(channel.Group) ?? throw new RegroupingException(channel.Receiver);
    }
}
