using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>
/// Judges whether a node can go on after another actor system has quarantined its own. Nothing that this system sends reaches that one
/// before either is started again.
/// </summary>
/// <remarks>
/// Akka quarantines a whole system that was silent while anybody watched one of its actors. Only members matter here. The loss of one costs
/// a way, and other members pass messages on as long as they are a majority with this node. The node needs a new actor system where they
/// are not. It also takes one where the system is its own (<c>join-cluster</c>), as that costs nothing.
/// </remarks>
/// <param name="settings">The node's settings.</param>
/// <param name="log">The log that tells of a lost way.</param>
/// <param name="now">The clock.</param>
internal sealed class Quarantine(PaxosSettings settings, ILoggingAdapter log, Func<DateTimeOffset> now)
{
    // Akka repeats the event at each attempt to connect, at least every 5 s by its default. A member that causes none for longer has been
    // started again.
    private static readonly TimeSpan Lasts = TimeSpan.FromSeconds(30);

    private readonly SortedDictionary<NodeId, DateTimeOffset> _by = [];

    /// <summary>Another actor system has quarantined this one.</summary>
    /// <param name="address">That system's address.</param>
    /// <returns>Why the node cannot go on in this actor system; null where it can.</returns>
    public string? By(string address)
    {
        var members = settings.Membership.Latest;
        if (members.Members.FirstOrDefault(m => m.Address == address && m.Id != settings.NodeId) is not { } member) return null;
        var isKnown = _by.TryGetValue(member.Id, out var before) && now() - before < Lasts;
        _by[member.Id] = now();
        var cutOff = _by.Where(b => now() - b.Value < Lasts).Select(b => b.Key).ToList();
        if (settings.JoinCluster)
            return $"{address} has quarantined this node, which was removed from the Akka cluster while it was unreachable";
        if (!members.IsKeptBy(members.Ids.Except(cutOff).ToHashSet()))
            return $"{string.Join(" and ", cutOff.Select(id => $"node {id}"))} quarantined this actor system while it was unreachable, and "
                + $"without {(cutOff.Count > 1 ? "them" : "it")} there is no {members.Quorums.One}";
        if (!isKnown)
            log.Warning("node {0} at {1} has quarantined this actor system and drops its messages until one of them restarts; "
                + "this node continues with the others", member.Id, address);
        return null;
    }
}
