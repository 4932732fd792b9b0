using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Actor;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// Measures the round trip to each other member over Akka remoting, with a message that every release answers. Scrapes trigger the probes
/// without waiting for them, so an unmonitored node sends none.
/// </summary>
internal sealed class PeerProbes(Meter meter, IKvBackend backend)
{
    // Also the minimum interval, so that at most one probe per member is in flight.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly Histogram<double> _roundTrips =
        meter.CreateHistogram<double>("etcd.network.peer.round_trip_time", "s", "round-trip time of probes to another member");

    private readonly Counter<long> _failures =
        meter.CreateCounter<long>("etcd.network.peer.sent_failures", null, "probes that another member did not answer within 5 s");

    private Stopwatch? _sinceLast;

    /// <summary>Probes all other members, unless that was done recently. It must not be called concurrently.</summary>
    public void SendIfDue()
    {
        if (_sinceLast?.Elapsed < Timeout || backend.Groups is not [var group, ..]) return;
        foreach (var member in backend.Members.Members.Where(member => member.Id.Value != backend.Node))
        {
            _sinceLast = Stopwatch.StartNew();
            _ = Probe(group.Node.System.Provider, member.Address, new("To", $"{member.Id.Value:x}"));
        }
    }

    private async Task Probe(IActorRefProvider provider, string address, KeyValuePair<string, object?> member)
    {
        _failures.Add(0, member); // a rate needs a sample before the first failure
        var sent = Stopwatch.GetTimestamp();
        try
        {
            var reply = await provider.ResolveActorRef($"{address}/user").Ask<ActorIdentity>(new Identify(null), Timeout);
            // If the probe cannot be sent, the local dead letter office replies without a subject.
            if (reply.Subject is null or Nobody) _failures.Add(1, member);
            else _roundTrips.Record(Stopwatch.GetElapsedTime(sent).TotalSeconds, member);
        }
        catch (AskTimeoutException)
        {
            _failures.Add(1, member);
        }
    }
}
