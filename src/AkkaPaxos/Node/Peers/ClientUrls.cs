using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Makes the introduction send the node's client URL to the other members now, instead of at the next tick.</summary>
internal sealed record AnnounceClientUrl(string Url) : INodeMessage;

/// <summary>
/// The URLs at which the other members serve clients. The member list must have them even for members that are down, or a health check of
/// the whole cluster would skip exactly those. So they are recorded on disk, and passed on to nodes that have never reached the member.
/// </summary>
/// <remarks>A member's own announcement replaces any URL. One from the disk or from a third node only fills a gap.</remarks>
/// <param name="self">This node.</param>
/// <param name="membership">The members.</param>
internal sealed class ClientUrls(NodeId self, Membership membership)
{
    private readonly SortedDictionary<NodeId, string> _urls = []; // empty for a removed member, whose number may be used again

    /// <summary>A copy of the known URLs.</summary>
    public IReadOnlyDictionary<NodeId, string> Known => _urls.Where(peer => peer.Value.Length > 0).ToDictionary();

    /// <summary>Learns the URLs that are on disk.</summary>
    public void Learn(DiskMemory disk)
    {
        foreach (var (node, url) in disk.ClientUrls) _urls.TryAdd(node, url);
    }

    /// <summary>Learns the URLs in a member's hello.</summary>
    public void Learn(Hello hello)
    {
        if (hello.ClientUrl.Length > 0 && !membership.IsRemoved(hello.From)) _urls[hello.From] = hello.ClientUrl;
        foreach (var (node, url) in hello.AbsentClientUrls)
            if (node != self && membership.Latest.Find(node) is not null) _urls.TryAdd(node, url);
    }

    /// <summary>Forgets the URLs of removed members.</summary>
    public void ForgetRemoved()
    {
        foreach (var node in _urls.Keys.Except(membership.Latest.Ids).ToList()) _urls[node] = "";
    }

    /// <summary>The known URLs of all members but the given ones.</summary>
    public IReadOnlyList<PeerClientUrl> Except(IEnumerable<NodeId> nodes) =>
        [.. All.Where(p => p.Url.Length > 0 && !nodes.Contains(p.Node))];

    /// <summary>The URLs that differ from those on disk.</summary>
    public IEnumerable<PeerClientUrl> NotOn(DiskMemory disk) => All.Where(disk.IsNews);

    private IEnumerable<PeerClientUrl> All => _urls.Select(peer => new PeerClientUrl(peer.Key, peer.Value));
}
