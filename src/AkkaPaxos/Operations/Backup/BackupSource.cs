using Akka.Actor;
using Akka.Cluster;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Sends the placed groups of this node to the members of the Akka cluster that save a backup.</summary>
/// <remarks>
/// A page is encoded only when its reader asks for it, and kept until it asks for the next, so a lost message can be repeated. State
/// machines encode on the thread pool, not in this actor. The next page may overwrite the previous one, which its reader has consumed.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="idleTimeout">A captured state is released if its reader is silent for this long, or leaves the Akka cluster.</param>
internal sealed class BackupSource(PaxosNode node, TimeSpan idleTimeout) : UntypedActor, IWithTimers
{
    public const string Name = "paxos-backup";

    private const int MaxPageBytes = 512 << 10;
    private static readonly TimeSpan NearRoundTrip = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ulong, Transfer> _transfers = [];
    private readonly long _pageBytes =
        Math.Min(MaxPageBytes, Context.System.Settings.Config.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size") / 2 ?? 0);

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    private string Subject => $"node {node.Settings.NodeId}";

    /// <summary>A source that outwaits a reader whose destination is slow.</summary>
    public static Props Props(PaxosNode node) => Akka.Actor.Props.Create(typeof(BackupSource), node, BackupWriter.WriteTimeout * 1.25);

    public static IActorRef At(ExtendedActorSystem system, string address) => system.Provider.ResolveActorRef($"{address}/user/{Name}");

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadBackup read when !Sender.Equals(Context.System.DeadLetters): Answer(read).PipeTo(Sender, Self); break;
            case CloseBackup close: Release(close.Transfer); break;
            case Tick:
                foreach (var (id, transfer) in _transfers.ToList())
                    if (Now - transfer.UsedAt > idleTimeout || !IsMember(transfer.Reader)) Release(id);
                if (_transfers.Count > 0) Timers.TickAfter(CheckInterval);
                break;
            default: Unhandled(message); break;
        }
    }

    protected override void PostStop()
    {
        foreach (var id in _transfers.Keys.ToList()) Release(id);
    }

    private bool IsMember(Address address) =>
        address.HasLocalScope || node.Placement?.State.Peers.Any(peer => peer.Node.Address == $"{address}") == true
        || Cluster.Get(Context.System).State.Members.Any(member => member.Address == address);

    private Task<BackupChunk> Answer(ReadBackup read)
    {
        var reader = Sender.Path.Address;
        if (!IsMember(reader)) return Refuse($"{Subject} sends backups only to members of its cluster, and {reader} is not one");
        if (read.Page == 0 && _transfers.GetValueOrDefault(read.Transfer) is { HasFailed: true }) Release(read.Transfer);
        if (!_transfers.TryGetValue(read.Transfer, out var transfer))
        {
            if (read.Page > 0) return Refuse($"{Subject} has restarted, or has released the state because it was not read in time");
            if (node.Groups.FirstOrDefault(held => held.Settings.Group == read.Group && held.Settings.Placed is not null) is not { } group)
                return Refuse($"{Subject} does not hold it");
            transfer = new Transfer(group, read, reader, _pageBytes);
            if (read.Page == ReadBackup.BarrierOnly) return transfer.PassBarrier();
            if (_transfers.Count == 0) Timers.TickAfter(CheckInterval);
            _transfers.Add(read.Transfer, transfer);
        }
        if (transfer.Read(read.Page, read.IsEmpty) is not { } page)
            return Refuse($"{Subject} was asked for page {read.Page} out of order");
        transfer.UsedAt = Now;
        return page;
    }

    private static Task<BackupChunk> Refuse(string why) => Task.FromResult(BackupChunk.Failed(why));

    private void Release(ulong id)
    {
        if (_transfers.Remove(id, out var transfer)) _ = transfer.ReleaseAsync();
    }

    /// <summary>One captured state. At most one task at a time encodes it.</summary>
    private sealed class Transfer(GroupRuntime group, ReadBackup request, Address reader, long pageBytes)
    {
        private readonly CancellationTokenSource _released = new();
        private IEnumerator<ReadOnlyMemory<byte>>? _chunks;
        private Task<BackupChunk> _current = Task.FromResult(new BackupChunk(0, default, false));
        private long _page = -1;
        private long _slotOut;
        private bool _isNear = reader.HasLocalScope;

        public Address Reader => reader;

        public TimeSpan UsedAt { get; set; }

        public bool HasFailed => _current is { IsCompleted: true, Result.Failure.Length: > 0 };

        public Task<BackupChunk> PassBarrier() => Run(async () =>
        {
            await OpenAsync().ConfigureAwait(false);
            return new BackupChunk(0, default, true);
        });

        /// <returns>Null unless the page is the current or the next one.</returns>
        public Task<BackupChunk>? Read(long page, bool isEmpty)
        {
            if (page == _page + 1 && _current is { IsCompleted: true, Result.IsLast: false })
            {
                _isNear |= page > 0 && Now - UsedAt < NearRoundTrip;
                var isDistant = !_isNear && page > 2;
                (_page, _current) = (page, Run(() => NextPageAsync(isEmpty, isDistant)));
            }
            return page == _page ? _current : null;
        }

        public async Task ReleaseAsync()
        {
            await _released.CancelAsync().ConfigureAwait(false);
            await _current.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            _chunks?.Dispose();
        }

        private async Task<LocalGroupReader> OpenAsync()
        {
            var local = new LocalGroupReader(group, request.Consistency, _released.Token);
            await local.PassBarrierAsync().ConfigureAwait(false);
            return request.Identity == 0 || request.Identity == group.Settings.Placed!.Local.Identity ? local
                : throw new BackupException($"node {group.Settings.NodeId} has another cluster's group of that name");
        }

        private async Task<BackupChunk> NextPageAsync(bool isEmpty, bool isDistant)
        {
            if (_chunks is null)
            {
                var state = await (await OpenAsync().ConfigureAwait(false)).CaptureAsync().ConfigureAwait(false);
                (_slotOut, _chunks) = (state.SlotOut, state.Chunks.GetEnumerator());
            }
            if (isEmpty) return new BackupChunk(_slotOut, default, false);
            // A page of several chunks is a large object, and those cause full garbage collections. It pays only for a distant reader.
            if (!isDistant) return _chunks.MoveNext() ? new(_slotOut, _chunks.Current, false) : new(_slotOut, default, true);
            using var page = new MemoryStream();
            bool hasMore;
            do
            {
                hasMore = _chunks.MoveNext();
                if (hasMore) page.Write(_chunks.Current.Span);
            }
            while (hasMore && page.Length + StateSnapshot.ChunkBytes <= pageBytes);
            return new BackupChunk(_slotOut, page.GetBuffer().AsMemory(0, (int)page.Length), !hasMore);
        }

        private Task<BackupChunk> Run(Func<Task<BackupChunk>> step) => Task.Run(async () =>
        {
            try
            {
                return await step().ConfigureAwait(false);
            }
            catch (Exception e) // the files of a group that moves away are closed under their reader
            {
                return BackupChunk.Failed(!group.IsHeld ? $"node {group.Settings.NodeId} no longer holds it"
                    : e is BackupException ? e.Message : $"node {group.Settings.NodeId} failed: {e.OneLine()}");
            }
        });
    }
}
