using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>Judges the handshakes of other nodes, and sets the group's <see cref="PeerFence"/> accordingly.</summary>
internal sealed class PeerScreening(PaxosSettings settings, DiskStanding disk, PeerFence fence)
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
        fence.Warning = Foreign.Any() ? string.Join("; ", Foreign.Select(f => Describe(f.Node, f.Address))) : null;
    }

    /// <summary>Why the sender is refused, given the member that is known under its id; null if it is accepted.</summary>
    public string? WhyRefused(Hello hello, Member? known) => known is null
        ? $"node id {hello.From} is not among the members that node {settings.NodeId} "
            + $"knows{(disk.IsChanged ? $", which are those of configuration {settings.Membership.Latest.Version}" : "")}; add it "
            + $"with `akkapaxos member add{(settings.IsNamedGroup ? $" --group {settings.Group}" : "")}`"
            + (settings.IsNamedGroup ? ", or delete the group from its akkapaxos.groups" : "")
        : known.Address != hello.Address
            ? $"node id {hello.From} belongs to {known.Address}, not to {hello.Address}; give each node its own akkapaxos.node-id"
        : hello.Version < ClusterVersion.Minimum
            ? $"node {hello.From} runs AkkaPaxos 1.3.0 or earlier, which cannot serve together with the release of node {settings.NodeId}; "
                + "stop all nodes, then start all with the new release"
        : !IsFounded(hello)
            && !hello.Members.Select(m => (m.Id, m.Address)).SequenceEqual(settings.Membership.Members.Select(m => (m.Id, m.Address)))
            ? $"akkapaxos.members differs from that of node {settings.NodeId}"
        // Released programs may change the class of akkapaxos.state-machine node by node, so that only gets a warning.
        : settings.IsNamedGroup ? OtherStateMachine(hello)
        : null;

    public string? OtherStateMachine(Hello hello) =>
        hello.StateMachine.Length == 0 || hello.StateMachine == settings.StateMachineName ? null
        : $"group {settings.Group} has the state machine {hello.StateMachine} on node {hello.From}, and {settings.StateMachineName} on "
            + $"node {settings.NodeId}; give it the same state-machine on every node";

    // Once a cluster is bootstrapped the log has its members, and the file's do not matter.
    private bool IsFounded(Hello hello) =>
        hello.Disk is { Stage: DiskStage.Member } || (hello.Disk is not null && disk.Memory is { IsMember: true });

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
