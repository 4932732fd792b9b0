using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway;

/// <summary>Connects the gateway to an actor system's Paxos node, and passes writes and reads to its session.</summary>
public sealed class PaxosBackend : IKvBackend, IAsyncDisposable
{
    private const long ProblemsAreGoodForMs = 200;

    private readonly Paxos _paxos;
    private readonly StoreUpkeep _upkeep;
    private readonly StoreUpkeep? _own;
    private readonly Lock _problemsLock = new();
    private Task<string?> _problems = Task.FromResult<string?>(null);
    private long _problemsAskedAt = -ProblemsAreGoodForMs;
    private int _isSendingSnapshot;
    private KnownCluster? _clusterId;

    private sealed record KnownCluster(ConfigurationHistory Of, ulong Id);

    /// <summary>Creates a backend for a node.</summary>
    /// <param name="paxos">The node, whose state machine must be <see cref="KvStateMachine"/>.</param>
    /// <param name="settings">The store's limits; null uses the actor system's configuration.</param>
    /// <param name="log">Receives failures of background maintenance run by the backend, which is retried.</param>
    public PaxosBackend(Paxos paxos, UpkeepSettings? settings = null, Action<Exception>? log = null)
    {
        _paxos = paxos;
        // A state machine that wraps the store may bring no upkeep along.
        _upkeep = paxos.Upkeep as StoreUpkeep
            ?? (_own = new StoreUpkeep(new PaxosUpkeepNode(paxos), settings ?? new UpkeepSettings(), log ?? (_ => { })));
        if (_own is null && settings is not null) _upkeep.Keep(settings);
    }

    /// <summary>Stops background maintenance, unless the node runs it.</summary>
    public ValueTask DisposeAsync() => _own?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <inheritdoc/>
    public long? SecondsLeft(long lease, long change) => _upkeep.Leases.SecondsLeft(lease, change);

    /// <inheritdoc/>
    public ulong ClusterId
    {
        get
        {
            // The id is made of the founding members, so that it stays when the members change. The node knows them for certain once it
            // has read its disk.
            var founding = _paxos.Settings.Membership.Founding;
            if (_clusterId is not { } known || !ReferenceEquals(known.Of, founding))
            {
                var name = $"{_paxos.Settings.Group} {string.Join(' ', founding.Latest.Members.Select(m => $"{m.Id}={m.Address}"))}";
                _clusterId = known = new(founding, BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name))));
            }
            return known.Id;
        }
    }

    /// <inheritdoc/>
    public int Node => _paxos.Settings.NodeId.Value;

    /// <inheritdoc/>
    public long Round => _paxos.Round;

    /// <inheritdoc/>
    public Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel) =>
        _paxos.Query(query, serializable, cancel);

    /// <inheritdoc/>
    public Task<Answered> QueryWithEpoch(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel) =>
        _paxos.QueryWithEpoch(query, serializable, cancel);

    /// <inheritdoc/>
    public Task<ReadOnlyMemory<byte>> HeldQuery(ReadOnlyMemory<byte> query, CancellationToken cancel) => _paxos.HeldQuery(query, cancel);

    /// <inheritdoc/>
    public IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query, CancellationToken cancel) =>
        _paxos.Subscribe(query, cancel);

    /// <inheritdoc/>
    public Task MoveLeader(int node, CancellationToken cancel) => _paxos.MoveLeader(new NodeId(node), cancel);

    /// <inheritdoc/>
    public Configuration Members => _paxos.Settings.Membership.Latest;

    /// <inheritdoc/>
    public Task<Configuration> Reconfigure(IReadOnlyList<MemberChange> changes, bool force, CancellationToken cancel) =>
        _paxos.Reconfigure(changes, force, cancel);

    /// <inheritdoc/>
    public async Task Snapshot(Func<string, StateSnapshot, Task> send, CancellationToken cancel)
    {
        if (Interlocked.Exchange(ref _isSendingSnapshot, 1) == 1)
            throw new OverloadedException($"node {Node} is already sending a snapshot; retry when that has ended");
        try
        {
            await send(_paxos.Settings.Group, await _paxos.Snapshot(cancel));
        }
        finally
        {
            Volatile.Write(ref _isSendingSnapshot, 0);
        }
    }

    /// <inheritdoc/>
    public void ServesAt(string url) => _paxos.ClientUrl = url;

    ResourceReport IKvBackend.Resources() => ResourceReport.OfThisProcess(Node, _paxos.Node.Direct?.Traffic.Messages ?? 0,
        _paxos.Node.Direct?.Traffic.Bytes ?? 0, Journal.JournalCommits.Of(_paxos.Node.System).Count) with
    {
        QuiescentGroups = Groups.Count(group => group.Runtime.Work.IsIdle),
        RemotingMessages = Links.CountingTransport.TrafficOf(_paxos.Node.System)?.Messages ?? 0,
        RemotingBytes = Links.CountingTransport.TrafficOf(_paxos.Node.System)?.Bytes ?? 0,
    };

    async Task<NodeReport> IKvBackend.Status(CancellationToken cancel) => NodeReport.Of(await _paxos.Status(cancel), _paxos.Settings);

    async Task<IReadOnlyList<NodeReport>> IKvBackend.OtherGroups(CancellationToken cancel) =>
        await Task.WhenAll(Groups.Where(g => g != _paxos).Select(async g => NodeReport.Of(await g.Status(cancel), g.Settings)));

    // A node that was removed from one group keeps serving its other groups.
    private IEnumerable<Paxos> Groups => _paxos.Groups.Where(g => !g.Runtime.IsRemoved);

    IReadOnlyList<Paxos> IKvBackend.Groups => [.. Groups];

    Task<ReadOnlyMemory<byte>> IKvBackend.Execute(ClientCall call, CancellationToken cancel) =>
        _paxos.Runtime.Session.Execute(call, cancel);

    Paxos? IKvBackend.StoreGroup => _paxos;

    MeterOwner IKvBackend.MeterOwner => MeterOwner.Of(_paxos.Node);

    PaxosPlacement? IKvBackend.Placement => NodeExtension.Of(_paxos.Node.System).Placement;

    long IKvBackend.Quota => _upkeep.Settings.Quota;

    string? IKvBackend.WhyRestartIsNeeded => _paxos.Runtime.WhyRestartIsNeeded;

    Task<bool?> IKvBackend.HasLeader() => _paxos.Runtime.HasLeader();

    Task IKvBackend.Woken => _paxos.Runtime.Work.Changed;

    /// <inheritdoc/>
    /// <remarks>Every failed request calls this, so concurrent calls share one result.</remarks>
    public Task<string?> Problems()
    {
        lock (_problemsLock)
        {
            var now = Environment.TickCount64;
            if (!_problems.IsCompleted || now - _problemsAskedAt < ProblemsAreGoodForMs) return _problems;
            _problemsAskedAt = now;
            return _problems = AskForProblems();
        }
    }

    private async Task<string?> AskForProblems()
    {
        try
        {
            var status = await ((IKvBackend)this).Status(CancellationToken.None);
            var problems = status.Peers.Select(p => (p.Node, Problem: p.Node == status.Node ? status.Problem : p.Problem))
                .Where(p => p.Problem is not null).Select(p => $"node {p.Node}: {p.Problem}").ToList();
            return problems.Count == 0 ? null : string.Join("; ", problems);
        }
        catch (Exception)
        {
            return null; // the node is stopping, and says nothing of itself
        }
    }

    async Task<IReadOnlyList<TraceEntry>> IKvBackend.Trace(long fromSlot, long toSlot, CancellationToken cancel) =>
        [.. (await _paxos.Trace(fromSlot, toSlot, cancel)).Select(TraceEntry.Of)];
}
