using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>What a courier, an effect runner or a backup sees of a simulated node.</summary>
/// <param name="own">The group whose outbox this is.</param>
/// <param name="groups">All groups of the application.</param>
/// <param name="waiter">The node's virtual time.</param>
/// <param name="clock">The node's wall clock.</param>
/// <param name="send">Calls a group.</param>
internal sealed class SimulatedOutboxHost(ObservedGroup own, IReadOnlyList<ObservedGroup> groups, Waiter waiter, Func<DateTimeOffset> clock,
    Func<ObservedGroup, Call, CallKind, Task<Reply>> send) : IOutboxHost
{
    public string Group => own.Name;

    public Contract Contract => own.Contract;

    /// <summary>A group's epoch in the node's cluster map.</summary>
    public required Func<ObservedGroup, long> EpochInMap { get; init; }

    public Waiter Waiter => waiter;

    public DateTimeOffset Now => clock();

    // A failed message is an ordinary outcome, but the simulation takes an error in a node's log for a violation.
    public ILoggingAdapter Log => NoLogger.Instance;

    public Task<Reply> SubmitAsync(Call call, ChannelId? to) =>
        send(to is null ? own : GroupOf(to), call, CallKind.Command);

    public async Task<OutboxView> QueryAsync(OutboxQuery query, bool isLocal) =>
        (await send(own, new() { OutboxQuery = query }, isLocal ? CallKind.SerializableRead : CallKind.Read).ConfigureAwait(false)).Outbox;

    public string TargetOf(string receiver) => receiver == Contract.Name ? "" : receiver;

    public Contract ContractOf(string receiver) => groups.First(group => group.Contract.Name == receiver).Contract;

    public Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver)
    {
        var first = groups.First(group => group.Contract.Name == receiver);
        return Task.FromResult((first.Count, first.Replica.Store.Layout.Id));
    }

    public IOutboxHost? FindHeir(string entity) => null;

    public (long Own, long Receiver) EpochsInMap(ChannelId receiver) => (EpochInMap(own), EpochInMap(GroupOf(receiver)));

    private ObservedGroup GroupOf(ChannelId channel) => groups.First(group => group.Channel.Equals(channel));
}
