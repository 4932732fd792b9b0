using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The way of a replica's commands and reads to the active leader's node. Where the link to that node is cut, they go by way of a third one
/// (OmniPaxos), and the decisions come back from there.
/// </summary>
/// <remarks>Answers need no way back: each replica answers its own clients when it executes their commands.</remarks>
/// <param name="replica">The replica's own context.</param>
/// <param name="context">What the replica was given.</param>
/// <param name="link">How it sends.</param>
/// <param name="leadership">Which node leads.</param>
/// <param name="log">What the replica knows of the log.</param>
internal sealed class ReplicaRelay(IActorContext replica, RoleContext context, RoleLink link, Leadership leadership, DecisionLog log)
{
    private readonly Dictionary<IActorRef, long> _followers = []; // the slot that each one waits for, which is not executed here
    private long _tick = 1;
    private long _followedAt; // the tick of the last CatchUp to the node that this one follows
    private long _followedFrom; // the slot that it asked for
    private int _detours;

    // How often others may pass a message on. No way is longer, and a message that has lost its way ends.
    private int Hops => context.Membership.Replicas(log.SlotOut).Count;

    // ---- commands ----

    /// <summary>Passes the replica's own commands on to the leader's replica, or towards it.</summary>
    public void PassOn(Requests requests)
    {
        while (requests.ForLeader.Peek() is not null)
            if (requests.TakeToPassOn(leadership.NextHop, link.TraceTime) is { Count: > 0 } batch)
                PassOn([.. batch.Select(p => p.Command)], Hops);
    }

    /// <summary>Passes on what another replica sent, which sees its commands through itself.</summary>
    public void PassOn(Relay relay)
    {
        if (leadership.IsLed && relay.Hops > 0) PassOn(relay.Commands, relay.Hops - 1);
    }

    private void PassOn(IReadOnlyList<Command> commands, int hops) =>
        TellReplica(leadership.NextHop, leadership.IsRelayed ? new Relay(commands, hops) : new Forward(commands));

    private void TellReplica(NodeId node, object message, long slot = 0) =>
        link.Tell(node, "replica", context.Peers.Replica(node), message, slot);

    /// <summary>
    /// The leader made nothing of these commands, and may not hear this node though this node hears it. So they also go by way of a third
    /// node, another one each time.
    /// </summary>
    public void Detour(CommandQueue forAllLeaders)
    {
        if (forAllLeaders.Count > 0 && OtherThanLeader() is { } other) TellReplica(other, new Relay(forAllLeaders.First(), Hops));
    }

    private NodeId? OtherThanLeader()
    {
        if (!leadership.IsLed || leadership.IsHere || leadership.IsRelayed) return null;
        var others = context.Membership.Replicas(log.SlotOut).Where(n => n != context.Self && n != leadership.Leader).ToList();
        return others.Count == 0 ? null : others[_detours++ % others.Count];
    }

    // ---- reads ----

    /// <summary>Asks the leader for the slot that reads must wait for, if need be by way of the node that reaches it.</summary>
    public void Ask(ReadIndex question) => Ask(question, leadership.NextHop);

    /// <summary>Asks once more what the leader has not answered, also by way of a third node, which the leader may hear.</summary>
    public void AskAgain(ReadIndex question)
    {
        Ask(question);
        if (OtherThanLeader() is { } other) Ask(question, other);
    }

    private void Ask(ReadIndex question, NodeId whom) =>
        link.Tell(whom, "leader", context.Peers.Leader(whom), whom == leadership.Leader ? question : question with { Hops = Hops });

    // ---- decisions: this replica follows the node that reaches the leader, as the leader's commanders do not reach this one ----

    /// <summary>Asks the node that reaches the leader for the next decisions. It answers as soon as it has any.</summary>
    public void Follow()
    {
        if (!leadership.IsRelayed) return;
        (_followedAt, _followedFrom) = (_tick, log.SlotOut);
        TellReplica(leadership.Via, new CatchUp(log.SlotOut, Waits: true), log.SlotOut);
    }

    /// <summary>
    /// Decisions have come: asks for those behind them, once. Otherwise each answer that the network repeats would bring forth another one.
    /// </summary>
    public void FollowOn()
    {
        if (log.SlotOut > _followedFrom) Follow();
    }

    /// <summary>
    /// A resend interval has passed: the question or its answer may be lost, or the other replica may have started again.
    /// </summary>
    /// <param name="patience">How many of them the other replica is given.</param>
    public void Tick(long patience)
    {
        _tick++;
        if (_tick - _followedAt >= patience) Follow();
    }

    /// <summary>Another replica asks for decisions; false where they are no longer kept here.</summary>
    public bool TryHelp(CatchUp wanted, IActorRef asker)
    {
        if (wanted.Waits) Help(asker, wanted.FromSlot);
        else if (log.From(wanted.FromSlot) is { } decisions) asker.Tell(decisions, replica.Self);
        else return false;
        return true;
    }

    // Where a follower wants decisions that are no longer kept, it gets no answer, and fetches a snapshot.
    private void Help(IActorRef follower, long from)
    {
        if (from >= log.SlotOut) _followers[follower] = from;
        else if (log.From(from) is { } decisions) follower.Tell(decisions, replica.Self);
    }

    /// <summary>The replica has executed something: answers the followers that waited for it.</summary>
    public void HelpFollowers()
    {
        if (_followers.Count == 0) return;
        foreach (var (follower, from) in _followers.Where(f => f.Value < log.SlotOut).OrderBy(f => f.Value).ToList())
        {
            _followers.Remove(follower);
            Help(follower, from);
        }
    }
}
