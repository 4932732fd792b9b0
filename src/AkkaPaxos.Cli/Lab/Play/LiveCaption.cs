using AkkaPaxos.Consensus;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Cli;

/// <summary>The text above a live recording: which slots it has, what it lacks, and why.</summary>
internal sealed record LiveCaption
{
    public required string Source { get; init; }

    /// <summary>The first slot that the nodes were asked for.</summary>
    public required long AskedFrom { get; init; }

    /// <summary>The slots of which they had messages.</summary>
    public required (long First, long Last) Slots { get; init; }

    /// <summary>The nodes that reported their status.</summary>
    public required IReadOnlyList<NodeReport> Nodes { get; init; }

    /// <summary>The endpoints that returned no trace, each with the reason.</summary>
    public IReadOnlyList<string> Silent { get; init; } = [];

    /// <summary>For each reachable node, why it has not described its commands; null if it has.</summary>
    public IReadOnlyList<string?> DescriptionFailures { get; init; } = [];

    /// <summary>Whether any command appears only as its id.</summary>
    public bool HasIds { get; init; }

    public bool HasLogs { get; init; } = true;

    public string Text => string.Join(' ', Sentences());

    private bool LacksMajority => Nodes.Count > 0 && Nodes.All(IsInMinority);

    private IEnumerable<string> Sentences()
    {
        yield return $"Slots {Slots.First} to {Slots.Last} of {Source}.";
        if (LacksMajority)
            yield return "No node that answered reaches a majority, so their writes wait. A write appears only once it has a slot.";
        if (Slots.First > AskedFrom)
            yield return "Earlier slots have no trace: a node keeps only akkapaxos.trace-slots of them, and none over a restart.";
        if (Silent.Count > 0) yield return $"The messages of these nodes are missing: {string.Join("; ", Silent)}.";
        if (!HasLogs) yield return "There is no grid of logs, because the trace has no standard Accept or Decision messages.";
        var causes = string.Join("; ", DescriptionFailures.OfType<string>().Select(Cause).Distinct());
        var extent = DescriptionFailures.Contains(null) ? "Some keys and values may be" : "Keys and values are";
        if (causes.Length > 0) yield return $"{extent} hidden: {causes}.";
        else if (HasIds) yield return "A command appears as its id if it is internal, you may not read it, or no node traced its request.";
    }

    private string Cause(string failure)
    {
        // A wrong password has the same status. Only their texts distinguish etcd's errors.
        if (failure == KvErrors.NoUserName().Message) return "access control is on, so pass --user";
        return LacksMajority ? "your permissions cannot be checked without a majority" : failure;
    }

    private static bool IsInMinority(NodeReport node)
    {
        if (node.Quorums != $"{QuorumSystem.Majority}") return false;
        List<NodeId> voters = [.. node.Peers.Where(peer => peer.Votes).Select(peer => new NodeId(peer.Node))];
        HashSet<NodeId> reachable = [new(node.Node), .. node.Peers.Where(peer => peer.Reachable).Select(peer => new NodeId(peer.Node))];
        return !Quorum.Majority(voters).IsMetBy(reachable);
    }
}
