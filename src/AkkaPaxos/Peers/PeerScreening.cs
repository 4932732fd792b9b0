using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>Sets a group's <see cref="PeerFence"/> from the handshakes of other nodes.</summary>
/// <param name="disk">Compares clusters.</param>
/// <param name="fence">The fence.</param>
internal sealed class PeerScreening(DiskStanding disk, PeerFence fence)
{
    private sealed record Contact(Hello Hello, IActorRef Sender, bool IsRefused, long Tick);

    // By address, because a node of another cluster may have a member's id.
    private readonly SortedDictionary<string, Contact> _contacts = new(StringComparer.Ordinal);

    /// <summary>The nodes of other clusters that have sent a handshake lately.</summary>
    public IEnumerable<(NodeId Node, string Address, IActorRef Introduction)> Foreign =>
        _contacts.Values.Where(IsForeign).Select(c => (c.Hello.From, c.Hello.Address, c.Sender));

    /// <summary>The line for the log and the status.</summary>
    public static string Describe(NodeId node, string address) =>
        $"node {node} belongs to a different cluster, so its messages are ignored: check the data directory of the node at {address}";

    /// <summary>Takes a node's handshake.</summary>
    public void Add(Hello hello, IActorRef sender, bool isRefused, long tick) =>
        Screen(_contacts[hello.Address] = new Contact(hello, sender, isRefused, tick));

    /// <summary>Judges the latest handshakes again, because this node's disk may have joined a cluster since.</summary>
    public void ScreenAll()
    {
        foreach (var contact in _contacts.Values) Screen(contact);
    }

    /// <summary>Forgets handshakes from before this tick, and updates the warning. A silent node stays admitted or excluded.</summary>
    public void ForgetBefore(long tick)
    {
        foreach (var (address, _) in _contacts.Where(c => c.Value.Tick < tick).ToList()) _contacts.Remove(address);
        fence.Warning = Foreign.Aggregate((string?)null, (all, f) => NodeStatus.JoinWarnings(all, Describe(f.Node, f.Address)));
    }

    private bool IsForeign(Contact contact) => disk.IsForeign(contact.Hello.From, contact.Hello.Disk);

    private void Screen(Contact contact)
    {
        var isExcluded = contact.IsRefused || IsForeign(contact);
        // No role runs on a disk that is not a member's, and such a handshake may have been overtaken by a later one.
        if (!isExcluded && (disk.Memory is not { IsMember: true } || contact.Hello.Disk is { Stage: not DiskStage.Member })) return;
        fence.Set(contact.Hello.Address, !isExcluded);
        // Akka may spell the address differently than the settings do.
        if (contact.Sender.Path.Address is { HasGlobalScope: true } actual) fence.Set(actual.ToString(), !isExcluded);
    }
}
