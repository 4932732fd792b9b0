namespace AkkaPaxos.Consensus;

/// <summary>The kind of a membership change.</summary>
public enum MemberChangeKind
{
    /// <summary>Adds the node as a learner.</summary>
    Add,

    /// <summary>The learner votes.</summary>
    Promote,

    /// <summary>Removes the member.</summary>
    Remove,

    /// <summary>It is at another address.</summary>
    Update,

    /// <summary>
    /// The member has a new disk: it becomes a learner, and votes with that disk once promoted. If it had no known disk, this only records
    /// the disk.
    /// </summary>
    Readmit,
}

/// <summary>A part of a change of the members.</summary>
/// <param name="Kind">The kind of change.</param>
/// <param name="Node">About which node.</param>
/// <param name="Address">Its address, for <see cref="MemberChangeKind.Add"/> and <see cref="MemberChangeKind.Update"/>.</param>
/// <param name="Disk">
/// The disk that it will vote with, for <see cref="MemberChangeKind.Add"/> and <see cref="MemberChangeKind.Readmit"/>; none: any.
/// </param>
public sealed record MemberChange(MemberChangeKind Kind, NodeId Node, string Address = "", DiskId Disk = default)
{
    /// <summary>For an addition or update, the peer URL. For a readmission, what the member publishes, even with the same disk.</summary>
    internal MemberAttributes Attributes { get; init; } = MemberAttributes.None;

    /// <summary>For an addition, whether the learner promotes itself once it has caught up.</summary>
    internal bool PromotesItself { get; init; }

    /// <summary>Applies changes to a configuration, in order.</summary>
    /// <param name="from">The other one.</param>
    /// <param name="changes">At least one.</param>
    /// <param name="refusal">Why the changes are refused, in one line.</param>
    /// <returns>Null if the changes are refused.</returns>
    public static Configuration? Apply(Configuration from, IReadOnlyList<MemberChange> changes, out string refusal)
    {
        refusal = changes.Count == 0 ? "no changes were requested" : "";
        var members = from.Members.ToList();
        foreach (var change in changes)
        {
            if (refusal.Length > 0) return null;
            refusal = change.Apply(members);
        }
        NodeId[] voters = [.. members.Where(m => m.Votes).Select(m => m.Id).Order()];
        if (refusal.Length == 0) refusal = voters.Length == 0 ? "no voter would be left" : from.Quorums.Against(voters) ?? "";
        return refusal.Length > 0 ? null : from.Next(members);
    }

    private string Apply(List<Member> members)
    {
        var at = members.FindIndex(m => m.Id == Node);
        if (Kind is MemberChangeKind.Add or MemberChangeKind.Update && members.Find(m => m.Address == Address && m.Id != Node) is { } same)
            return $"address {Address} is already used by node {same.Id}";
        if (Kind == MemberChangeKind.Add)
        {
            if (at >= 0) return $"node {Node} is already a member, at {members[at].Address}";
            if (Node.Value <= 0) return $"a node id must be positive, found {Node}";
            members.Add(new Member(Node, Address, Votes: false, Disk, PromotesItself) { Attributes = Attributes });
            return "";
        }
        if (at < 0) return $"node {Node} is not a member; members are {string.Join(", ", members.Select(m => m.Id).Order())}";
        var before = members[at];
        var member = Kind switch
        {
            MemberChangeKind.Readmit => before with { Attributes = before.Attributes.WithPublished(Attributes) },
            MemberChangeKind.Update when before.Address != Address || Attributes.PeerUrl != "" =>
                before with { Address = Address, Attributes = before.Attributes with { PeerUrl = Attributes.PeerUrl } },
            _ => before,
        };
        switch (Kind)
        {
            case MemberChangeKind.Promote when member.Votes: return $"node {Node} is already a voter";
            case MemberChangeKind.Promote: members[at] = member with { Votes = true, Returns = false }; break;
            case MemberChangeKind.Update when member == before: return $"node {Node} is already at {Address}";
            case MemberChangeKind.Update: members[at] = member; break;
            case MemberChangeKind.Readmit when member.Disk == Disk && member == before: return $"node {Node} already has disk {Disk}";
            case MemberChangeKind.Readmit when member.Disk == Disk || member.Disk == DiskId.None:
                members[at] = member with { Disk = Disk }; break;
            case MemberChangeKind.Readmit:
                members[at] = member with { Disk = Disk, Votes = false, Returns = member.Votes || member.Returns }; break;
            default: members.RemoveAt(at); break;
        }
        return "";
    }

    /// <summary><c>add 4 at akka.tcp://…</c>, <c>promote 4</c> and so on.</summary>
    public override string ToString() => Kind switch
    {
        MemberChangeKind.Add or MemberChangeKind.Update => $"{Kind.ToString().ToLowerInvariant()} {Node} at {Address}",
        MemberChangeKind.Readmit => $"readmit {Node} with disk {Disk}",
        _ => $"{Kind.ToString().ToLowerInvariant()} {Node}",
    };
}
