using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch.SysMsg;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Links;

/// <summary>
/// The other end of a link: a node or a client. Large messages to a node have a connection of their own, so that votes and heartbeats do
/// not wait behind them. Akka's remoting takes a message while there is no connection.
/// </summary>
/// <param name="address">The peer's Akka address.</param>
/// <param name="provider">Makes Akka's own references to the peer's actors.</param>
/// <param name="traffic">Counts what is sent.</param>
internal sealed class LinkPeer(string address, IActorRefProvider provider, LinkTraffic traffic)
{
    /// <summary>A message of more bytes takes the connection for large ones.</summary>
    public const int SmallBytes = 16 << 10;

    // Remoting's queue has no bound, and a peer whose link is down is usually restarting, and slow to read (B1).
    private const int RemotingBytesPerMs = 2 << 10;

    // The names of recent senders, by the hash of their path. A collision only costs formatting the name again.
    private static readonly SenderName?[] Names = new SenderName?[1024];

    private volatile LinkConnection? _small;
    private volatile LinkConnection? _large;
    private volatile CustomMessages? _custom;
    private volatile bool _wasConnected;
    private long _remotingBusyUntil; // Environment.TickCount64 at which the large messages so far have had their time
    private int _isConnecting;
    private int _failures; // of attempts to connect, since the last connection

    /// <summary>The peer's Akka address.</summary>
    public string Address => address;

    public IActorRefProvider Provider => provider;

    /// <summary>Whether messages take the link.</summary>
    public bool IsConnected => _small is not null && _large is not null;

    /// <summary>The bytes that wait for the link.</summary>
    public long WaitingBytes => (_small?.WaitingBytes ?? 0) + (_large?.WaitingBytes ?? 0);

    /// <summary>Whether the caller is to connect, as nobody else has or does.</summary>
    public bool TryBegin() => Interlocked.Exchange(ref _isConnecting, 1) == 0;

    /// <summary>Notes that the caller's connection has ended, or did not come about.</summary>
    public void Ended() => Volatile.Write(ref _isConnecting, 0);

    /// <summary>Notes that the caller could not connect; returns how often that was so since the last connection.</summary>
    public int Failed() => ++_failures;

    /// <summary>Sends messages by these connections from here on.</summary>
    /// <param name="small">For votes, heartbeats and other small messages.</param>
    /// <param name="large">For all others.</param>
    /// <param name="custom">Null if either side is a client, whose custom messages travel by remoting.</param>
    public void Connected(LinkConnection small, LinkConnection large, CustomMessages? custom = null) =>
        (_custom, _small, _large, _failures, _wasConnected) = (custom, small, large, 0, true);

    /// <summary>Notes that a connection is closed.</summary>
    public void Disconnected(LinkConnection connection)
    {
        if (_small == connection || _large == connection) (_small, _large) = (null, null);
    }

    /// <summary>A reference to one of the peer's actors.</summary>
    /// <param name="path">The actor's path in its system, with a slash in front.</param>
    /// <param name="otherwise">Takes a message that cannot go by the link; null: Akka's own reference does.</param>
    public IActorRef Actor(string path, IActorRef? otherwise = null) => new LinkRef(this, path, otherwise);

    /// <summary>Akka's own reference to one of the peer's actors.</summary>
    public IActorRef ByRemoting(string path) => provider.ResolveActorRef(address + path);

    /// <summary>Sends a message by the link, or drops it; false if it must go another way.</summary>
    public bool TrySend(string target, object message, IActorRef sender)
    {
        if (!_wasConnected) return false;
        if (PaxosSerializer.MessageCodec(message.GetType()) is not { } codec) return TrySendCustom(target, message, sender);
        var form = codec.ToForm(message);
        var size = form.Size;
        if ((size > SmallBytes ? _large : _small) is not { } connection)
        {
            if (size <= SmallBytes || TryReserveRemoting(size)) return false;
            traffic.Dropped();
            return true;
        }
        var value = size >= LinkConnection.LargeBytes ? codec.ValueIn(message) : null;
        return Count(connection.Send(form, codec.Manifest, target, Name(sender), value), size);
    }

    // One connection keeps them in order, so a heartbeat does not overtake the entries that it refers to.
    private bool TrySendCustom(string target, object message, IActorRef sender) =>
        _large is { } connection && CustomMessages.MayReach(target) && _custom?.TryEncode(message) is { } form
        && Count(connection.Send(form, CustomMessages.Manifest, target, Name(sender), large: null), form.Size);

    private bool Count(Sending sent, int size)
    {
        if (sent == Sending.Sent) traffic.Sent(size);
        else if (sent == Sending.Dropped) traffic.Dropped();
        return sent != Sending.Closed;
    }

    private bool TryReserveRemoting(int bytes)
    {
        var (now, busyUntil) = (Environment.TickCount64, Volatile.Read(ref _remotingBusyUntil));
        if (busyUntil > now + 1000) return false; // a burst of one second passes
        Volatile.Write(ref _remotingBusyUntil, Math.Max(now, busyUntil) + (bytes / RemotingBytesPerMs)); // a race only lets one more pass
        return true;
    }

    private static string Name(IActorRef sender)
    {
        if (sender.IsNobody()) return "";
        var path = sender.Path;
        ref var cached = ref Names[(uint)RuntimeHelpers.GetHashCode(path) % Names.Length];
        if (cached is { } known && ReferenceEquals(known.Path, path)) return known.Name;
        var name = path.ToSerializationFormat();
        if (path.Address.HasLocalScope) name = name[name.IndexOf('/', name.IndexOf("//", StringComparison.Ordinal) + 2)..];
        cached = new SenderName(path, name);
        return name;
    }

    private sealed record SenderName(ActorPath Path, string Name);
}

/// <summary>A reference to an actor at the other end of a link, as roles and sessions have it.</summary>
internal sealed class LinkRef(LinkPeer peer, string path, IActorRef? otherwise) : WatchableRef
{
    private ActorPath? _path;
    private IActorRef? _otherwise = otherwise;

    /// <summary>The peer's Akka address.</summary>
    public string Address => peer.Address;

    /// <inheritdoc/>
    public override ActorPath Path => _path ??= ActorPath.Parse(peer.Address + path);

    /// <inheritdoc/>
    public override IActorRefProvider Provider => peer.Provider;

    /// <inheritdoc/>
    public override bool IsLocal => false;

    /// <summary>Leaves death watch to remoting, so that a role can watch the sender of a message.</summary>
    public override void SendSystemMessage(ISystemMessage message) => ((IInternalActorRef)peer.ByRemoting(path)).SendSystemMessage(message);

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (!peer.TrySend(path, message, sender)) (_otherwise ??= peer.ByRemoting(path)).Tell(message, sender);
    }
}
