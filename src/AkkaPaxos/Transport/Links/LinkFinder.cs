using Akka.Actor;
using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Timing;

namespace AkkaPaxos.Links;

/// <summary>
/// Asks nodes over Akka's remoting for the ports of their direct links, and has the hub connect to them. An actor system has one such
/// actor, and its links end with it.
/// </summary>
/// <remarks>
/// A link that ends is dialed again at once, which tells a reset connection from a dead process within one round trip. The peer is
/// reported lost if that fails or takes long.
/// </remarks>
internal sealed class LinkFinder : UntypedActor, IWithTimers
{
    /// <summary>Tells the finder to connect to a node.</summary>
    /// <param name="Peer">The node.</param>
    /// <param name="Whom">The path of the node's actor that answers <see cref="FindLink"/>.</param>
    public sealed record Seek(LinkPeer Peer, string Whom) : INodeMessage;

    /// <summary>Tells the finder to connect to a group's members, and to stop connecting to its former members for that group.</summary>
    /// <param name="Peers">The other members.</param>
    /// <param name="Whom">As in <see cref="Seek"/>. It differs for each group.</param>
    public sealed record SeekMembers(IReadOnlyList<LinkPeer> Peers, string Whom) : INodeMessage;

    /// <summary>Tells the finder to stop connecting to a node that has left, until it is sought again.</summary>
    public sealed record Abandon(LinkPeer Peer) : INodeMessage;

    // A peer that has come, or has come back, is found so soon; until then Akka's remoting takes the messages.
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(200);
    // A host or container that is gone may not refuse the connection.
    private static readonly TimeSpan RedialTimeout = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);
    // Most peers answer within so many attempts. One that does not may be down for long, or have no direct links at all.
    private const int OftenAsks = 25;
    private const int SeldomAsks = 10;

    private sealed class Ask
    {
        public static readonly Ask Instance = new();
    }

    private sealed class Look
    {
        public static readonly Look Instance = new();
    }

    private sealed record Ended(LinkPeer Peer, int Port) : INodeMessage, IDeadLetterSuppression;

    private sealed record CheckRedial(LinkPeer Peer) : INodeMessage;

    private sealed class Sought
    {
        /// <summary>The actors that may answer: one for each group that the peer is a member of.</summary>
        public List<string> Paths { get; } = [];

        /// <summary>Ask intervals since the last connection.</summary>
        public long Rounds { get; set; }

        public int NextPath { get; set; }
    }

    private readonly LinkHub _hub;
    private readonly HashSet<Seek> _seeks = [];
    private readonly Dictionary<LinkPeer, Sought> _sought = [];

    /// <summary>Looks after the links of a node or a client.</summary>
    /// <param name="hub">The links.</param>
    public LinkFinder(LinkHub hub) => _hub = hub;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(LinkOffered));
        _hub.Open();
        LookLater();
    }

    protected override void PostStop() => _hub.Dispose();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Seek seek: Add(seek); break;
            case SeekMembers members:
                foreach (var former in _sought.Keys.Except(members.Peers).ToList()) Remove(new Seek(former, members.Whom));
                foreach (var member in members.Peers) Add(new Seek(member, members.Whom));
                break;
            case Abandon { Peer: var left }:
                _sought.Remove(left);
                _seeks.RemoveWhere(seek => seek.Peer == left);
                break;
            case LinkAt at: ConnectIfSought($"{Sender.Path.Address}", at.Port); break;
            case LinkOffered offer: ConnectIfSought(offer.Address, offer.Port); break;
            case Ended ended: Redial(ended.Peer, ended.Port); break;
            case CheckRedial { Peer: var peer }:
                // After a refusal this repeats the report, which a heartbeat that was still in flight may have undone.
                if (!peer.IsConnected) _hub.ReportLost(peer.Address);
                break;
            case Ask:
                foreach (var (peer, sought) in _sought) AskFor(peer, sought);
                break;
            case Look:
                LookLater();
                _hub.Look();
                break;
            default: Unhandled(message); break;
        }
        if (_sought.Keys.Any(peer => !peer.IsConnected) && !Timers.IsTimerActive(Ask.Instance))
            Timers.StartSingleTimer(Ask.Instance, Ask.Instance, AskInterval);
    }

    private void Add(Seek seek)
    {
        if (!_seeks.Add(seek)) return;
        if (!_sought.TryGetValue(seek.Peer, out var sought)) _sought[seek.Peer] = sought = new Sought();
        sought.Paths.Add(seek.Whom);
        if (sought.Paths.Count == 1) AskFor(seek.Peer, sought);
    }

    private void Remove(Seek seek)
    {
        if (!_seeks.Remove(seek)) return;
        var paths = _sought[seek.Peer].Paths;
        paths.Remove(seek.Whom);
        if (paths.Count == 0) _sought.Remove(seek.Peer);
    }

    private void ConnectIfSought(string address, int port)
    {
        if (_sought.Keys.FirstOrDefault(peer => peer.Address == address) is { } found) _ = Connect(found, port, isRedial: false, Self);
    }

    private async Task Connect(LinkPeer peer, int port, bool isRedial, IActorRef self)
    {
        if (await _hub.Connect(peer, port, isRedial).ConfigureAwait(false)) self.Tell(new Ended(peer, port), ActorRefs.NoSender);
    }

    private void Redial(LinkPeer peer, int port)
    {
        if (!_sought.TryGetValue(peer, out var sought)) return;
        sought.Rounds = 0;
        var check = new CheckRedial(peer);
        if (Timers.IsTimerActive(check)) return; // a link that keeps ending must not cause a busy loop
        Timers.StartSingleTimer(check, check, RedialTimeout);
        _ = Connect(peer, port, isRedial: true, Self);
    }

    private void LookLater() =>
        Timers.StartSingleTimer(Look.Instance, Look.Instance, Context.System.Scheduler.UntilMultipleOf(LookInterval));

    // The peer may not run every group. Asking them all at once would flood Akka's remoting, so the first is asked, and one other in turn.
    private void AskFor(LinkPeer peer, Sought sought)
    {
        if (peer.IsConnected || (++sought.Rounds > OftenAsks && sought.Rounds % SeldomAsks != 0)) return;
        sought.NextPath = (sought.NextPath + 1) % sought.Paths.Count;
        foreach (var path in new[] { sought.Paths[0], sought.Paths[sought.NextPath] }.Distinct())
            _hub.Screen(peer.ByRemoting(path)).Tell(new FindLink { Port = _hub.Port }, Self);
    }
}
