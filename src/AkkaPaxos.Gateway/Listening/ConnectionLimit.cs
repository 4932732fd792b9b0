using System.Diagnostics.Metrics;
using System.Net;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Links;

namespace AkkaPaxos.Gateway;

/// <summary>Bounds the connections of a port, so that they exhaust neither the heap nor the journal's file descriptors.</summary>
/// <remarks>The last tenth is closed to an address that has most of the connections, so one client's leak leaves room for others.</remarks>
internal sealed class ConnectionLimit
{
    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, int> _byAddress = [];
    private readonly int _maxConnections;
    private readonly FileDescriptors _descriptors;
    private readonly LinkComplaints _refusals;
    private int _open;
    private long _refused;

    /// <param name="maxConnections">The setting.</param>
    /// <param name="descriptors">The limit of the process.</param>
    /// <param name="log">Gets a line about refusals now and then.</param>
    public ConnectionLimit(int maxConnections, FileDescriptors descriptors, ILoggingAdapter log)
    {
        (_maxConnections, _refusals) = (maxConnections, new LinkComplaints(() => log));
        _descriptors = descriptors;
    }

    /// <summary>Publishes the metrics of a node's client port, until the result is disposed.</summary>
    public Meter Publish(MeterOwner owner)
    {
        var tag = PaxosMeter.NodeTag(owner.NodeId);
        var meter = owner.CreateMeter();
        Gauge("akkapaxos.connections.open", "open connections of the client port", () => Open);
        Gauge("akkapaxos.connections.limit", "the number of connections at which all clients are refused",
            () => _descriptors.Limit is null ? _maxConnections
                : Math.Clamp(_descriptors.ForClients - FileDescriptors.CountOpen() + Open, 0, _maxConnections));
        meter.CreateObservableCounter("akkapaxos.connections.refused", () => new Measurement<long>(Volatile.Read(ref _refused), tag),
            description: "connections that were closed at once because of a limit");
        if (_descriptors.Limit is not { } maxDescriptors) return meter;
        Gauge("akkapaxos.descriptors.open", "open file descriptors", FileDescriptors.CountOpen);
        Gauge("akkapaxos.descriptors.limit", "the limit of file descriptors", () => maxDescriptors);
        return meter;

        void Gauge(string name, string description, Func<long> read) =>
            meter.CreateObservableGauge(name, () => new Measurement<long>(read(), tag), description: description);
    }

    public int Open => Volatile.Read(ref _open);

    /// <summary>Counts a new connection until <see cref="Remove"/>, unless it must be closed.</summary>
    /// <param name="client">Its address.</param>
    /// <param name="descriptor">Its descriptor.</param>
    public bool TryAdd(IPAddress client, long descriptor)
    {
        string remedy;
        lock (_lock)
        {
            var own = _byAddress.GetValueOrDefault(client);
            var share = own > _open / 2 ? 0.9 : 1;
            if (_open < share * _maxConnections && descriptor < share * _descriptors.ForClients)
            {
                (_byAddress[client], _open) = (own + 1, _open + 1);
                return true;
            }
            _refused++;
            remedy = _open < share * _maxConnections ? "the limit of open files" : "akkapaxos.gateway.max-connections";
        }
        _refusals.Say($"a client at {client} was refused", $"too many connections are open; find the leak, or raise {remedy}");
        return false;
    }

    public void Remove(IPAddress client)
    {
        lock (_lock)
        {
            _open--;
            if (--_byAddress[client] == 0) _byAddress.Remove(client);
        }
    }
}
