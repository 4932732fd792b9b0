namespace AkkaPaxos.Consensus;

/// <summary>
/// The attributes in a node's options. The node publishes its own through the log. The others stand in for members that have not published
/// theirs yet, as during a rolling upgrade.
/// </summary>
/// <param name="Self">This node.</param>
/// <param name="Address">Its configured address.</param>
/// <param name="ByAddress">The attributes of the listed members, including this one. Their ids in the log may be unknown.</param>
internal sealed record ConfiguredAttributes(NodeId Self, string Address, IReadOnlyDictionary<string, MemberAttributes> ByAddress)
{
    public MemberAttributes Of(Member member)
    {
        if (member.Id != Self || member.Address == Address) return ByAddress.GetValueOrDefault(member.Address, MemberAttributes.None);
        // A sole member may listen elsewhere, as after a restore with default flags. New members would use the address in the log.
        var own = ByAddress[Address];
        return own with { PeerUrl = $"{own.PeerUrl.Split(':')[0]}://{member.Address.Split('@')[^1]}" };
    }
}
