using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Remote;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Links;

/// <summary>
/// Opens direct links for a client behind NAT. A node announces its link port over a connection that it opens to the client, which NAT
/// blocks. So if a node completes Akka.Remote's handshake but never replies, this actor connects to the expected port instead. Replies
/// then use that link.
/// </summary>
/// <param name="hub">The client's links; null if they are turned off.</param>
/// <param name="associated">Receives the addresses that have completed Akka.Remote's handshake.</param>
internal sealed class LinkFallback(LinkHub? hub, ConcurrentDictionary<Address, bool> associated) : UntypedActor, IWithTimers
{
    /// <summary>Adds a node, with the port that its links are expected at.</summary>
    public sealed record Track(Address Node, int Port) : INodeMessage;

    private const int ProbesBeforeFallback = 4;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<Track, long> _unansweredProbes = []; // of the nodes that have never replied

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case AssociatedEvent association: associated[association.RemoteAddress] = true; break;
            case Track track:
                if (_unansweredProbes.TryAdd(track, 0) && _unansweredProbes.Count == 1) Timers.TickAfter(Interval);
                break;
            case ActorIdentity { MessageId: string node, Subject: not null }:
                foreach (var track in _unansweredProbes.Keys.Where(t => $"{t.Node}" == node).ToList()) _unansweredProbes.Remove(track);
                break;
            case Tick:
                foreach (var track in _unansweredProbes.Keys.Where(t => associated.ContainsKey(t.Node)).ToList()) Probe(track);
                if (_unansweredProbes.Count > 0) Timers.TickAfter(Interval);
                break;
            case ActorIdentity: break; // the probe could not be sent
            default: Unhandled(message); break;
        }
    }

    private void Probe(Track track)
    {
        var peer = hub!.Node($"{track.Node}");
        if (peer.IsConnected) return;
        Context.ActorSelection($"{track.Node}/user").Tell(new Identify($"{track.Node}"), Self);
        if (++_unansweredProbes[track] > ProbesBeforeFallback) _ = hub.Connect(peer, track.Port);
    }
}
