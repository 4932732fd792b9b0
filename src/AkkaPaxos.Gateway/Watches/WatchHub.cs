using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Gateway.Watches;

/// <summary>
/// Gives the store's changes to all watches of a node. The replica tells it each change once, and it hands that to the watchers of the key
/// only. A watcher whose client is too slow leaves the hub, reads the changes from the store at its own pace, and joins again once it has
/// caught up.
/// </summary>
internal sealed class WatchHub : IAsyncDisposable
{
    private const long BytesAtOnce = 1 << 20;
    private const int MaxEventsAtOnce = 250_000; // for all watchers together, besides the first one of each
    private static readonly TimeSpan Again = TimeSpan.FromMilliseconds(100);

    private readonly ServedNode _node;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;
    private readonly Lock _lock = new(); // guards all below, and what a joined watcher is sent
    private readonly WatchersByKey _watchers = new();
    private TaskCompletionSource _isWatched = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _wantsPrevious; // a watcher has asked for prev_kv since there last were none
    private long _next = 1; // the first revision whose events the watchers have not got

    public WatchHub(ServedNode node, WatchBudget budget)
    {
        _node = node;
        Budget = budget;
        _running = Run();
    }

    /// <summary>The memory that all streams share.</summary>
    public WatchBudget Budget { get; }

    /// <summary>Cancelled when the node stops serving.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Ends all streams.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _running;
    }

    /// <summary>Lets a watcher get the changes from its <see cref="Watcher.Next"/> on.</summary>
    /// <param name="watcher">The watcher.</param>
    /// <param name="present">A revision that the store has reached.</param>
    /// <returns>False where the hub is past that revision: the watcher has to read on by itself.</returns>
    public bool TryJoin(Watcher watcher, long present)
    {
        lock (_lock)
        {
            if (watcher.IsCancelled) return true;
            if (_watchers.Count == 0) _next = Math.Max(_next, present + 1);
            if (watcher.Next < _next) return false;
            _watchers.Add(watcher);
            watcher.HasJoined = true;
            _wantsPrevious |= watcher.Request.PrevKv;
            _isWatched.TrySetResult();
            return true;
        }
    }

    /// <summary>Ends a watcher.</summary>
    public void Cancel(Watcher watcher)
    {
        lock (_lock)
        {
            watcher.IsCancelled = true;
            Leave(watcher);
        }
    }

    /// <summary>How many watchers have joined.</summary>
    public int Watchers
    {
        get
        {
            lock (_lock) return _watchers.Count;
        }
    }

    /// <summary>Reports the revision up to which watchers have got all changes; none follow while it does.</summary>
    /// <param name="of">The watchers that the report is about.</param>
    /// <param name="present">A revision that the store has reached.</param>
    /// <param name="tell">Is given the revision.</param>
    /// <returns>
    /// False if a watcher has not joined, or the hub has not yet reached a watcher's start revision or the revision of its last header.
    /// Then there is no report: a client resumes after the reported revision, and would get events that it has had or did not ask for.
    /// </returns>
    public bool TryTellProgress(IEnumerable<Watcher> of, long present, Action<long> tell)
    {
        lock (_lock)
        {
            if (_watchers.Count == 0) _next = Math.Max(_next, present + 1);
            if (!of.All(w => w.IsCancelled || (w.HasJoined && _next > Math.Max(w.Request.StartRevision, w.HeaderRevision))))
                return false;
            tell(_next - 1);
            return true;
        }
    }

    private void Leave(Watcher watcher)
    {
        if (!watcher.HasJoined) return;
        watcher.HasJoined = false;
        _watchers.Remove(watcher);
        if (_watchers.Count == 0) (_isWatched, _wantsPrevious) = (new(TaskCreationOptions.RunContinuationsAsynchronously), false);
    }

    private async Task Run()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Task isWatched;
                lock (_lock) isWatched = _isWatched.Task;
                await isWatched.WaitAsync(_stopping.Token);
                await TellChanges();
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception)
            {
                // The node is overloaded, or cannot serve, and says so elsewhere. The changes come with a later try.
                await Task.Delay(Again, CancellationToken.None);
            }
        }
    }

    /// <summary>Gives the changes to their watchers as they come, until nobody watches or the subscription does not fit any more.</summary>
    private async Task TellChanges()
    {
        EventsRequest request;
        lock (_lock) request = new EventsRequest { StartRevision = _next, MaxBytes = BytesAtOnce, PrevKv = _wantsPrevious };
        var from = request.StartRevision;
        await foreach (var changes in _node.Subscribe(request, _stopping.Token))
            lock (_lock)
            {
                // This node has taken another one's snapshot. Each watcher finds out for itself whether it has missed changes.
                if (changes.CompactRevision > from) LeaveAllBehind();
                else Tell(changes, request.PrevKv);
                from = changes.NextRevision;
                _next = Math.Max(_next, from);
                if (_watchers.Count == 0 || _wantsPrevious != request.PrevKv) return;
            }
    }

    private void Tell(EventsResponse changes, bool hasPrevious)
    {
        Dictionary<Watcher, List<Event>> seen = [];
        HashSet<Watcher> incomplete = [];
        var room = MaxEventsAtOnce;
        foreach (var change in changes.Events)
            foreach (var watcher in _watchers.Of(change.Kv.Key)) See(watcher, change);
        foreach (var (watcher, events) in seen)
        {
            var isComplete = (hasPrevious || !watcher.Request.PrevKv) && !incomplete.Contains(watcher);
            if (isComplete && watcher.Authority == changes.Authority && watcher.Stream.TryTell(watcher, events)) continue;
            watcher.Next = events[0].Kv.ModRevision;
            LeaveBehind(watcher);
        }

        void See(Watcher watcher, Event change)
        {
            SharedValues.Detach(change); // only the first watcher causes a copy
            if (change.Kv.ModRevision < watcher.Next || watcher.Request.Sees(change) is not { } sight) return;
            if (!seen.TryGetValue(watcher, out var events)) seen.Add(watcher, [sight]);
            else if (room == 0) incomplete.Add(watcher);
            else
            {
                events.Add(sight);
                room--;
            }
        }
    }

    private void LeaveAllBehind()
    {
        foreach (var watcher in _watchers.All.ToList())
        {
            watcher.Next = Math.Max(watcher.Next, _next);
            LeaveBehind(watcher);
        }
    }

    private void LeaveBehind(Watcher watcher)
    {
        Leave(watcher);
        watcher.Stream.ReadOn(watcher);
    }

    /// <summary>
    /// The watchers that have joined, by what they watch: a key, all keys with a prefix, or another range. A change finds its watchers
    /// without a look at those of other keys.
    /// </summary>
    private sealed class WatchersByKey
    {
        private readonly Dictionary<ByteString, List<Watcher>> _ofKey = new(ByteComparer.Instance);
        private readonly Dictionary<ByteString, List<Watcher>> _ofPrefix = new(ByteComparer.Instance);
        private readonly SortedDictionary<int, int> _lengths = []; // of prefixes, and how many have each
        private readonly List<Watcher> _ofOtherRanges = [];

        /// <summary>How many watchers there are.</summary>
        public int Count { get; private set; }

        /// <summary>All watchers.</summary>
        public IEnumerable<Watcher> All => _ofKey.Values.Concat(_ofPrefix.Values).SelectMany(watchers => watchers).Concat(_ofOtherRanges);

        /// <summary>Adds a watcher.</summary>
        public void Add(Watcher watcher)
        {
            Count++;
            if (MapOf(watcher.Keys) is not { } map)
            {
                Append(_ofOtherRanges, watcher);
                return;
            }
            var start = watcher.Keys.Start;
            if (!map.TryGetValue(start, out var watchers))
            {
                map.Add(start, watchers = []);
                if (map == _ofPrefix) _lengths[start.Length] = _lengths.GetValueOrDefault(start.Length) + 1;
            }
            Append(watchers, watcher);
        }

        /// <summary>Removes a watcher, which must be there.</summary>
        public void Remove(Watcher watcher)
        {
            Count--;
            if (MapOf(watcher.Keys) is not { } map)
            {
                ReplaceWithLast(_ofOtherRanges, watcher);
                return;
            }
            var start = watcher.Keys.Start;
            ReplaceWithLast(map[start], watcher);
            if (map[start].Count > 0) return;
            map.Remove(start);
            if (map == _ofPrefix && --_lengths[start.Length] == 0) _lengths.Remove(start.Length);
        }

        /// <summary>The watchers of a key.</summary>
        public IEnumerable<Watcher> Of(ByteString key)
        {
            if (_ofKey.TryGetValue(key, out var watchers))
                foreach (var watcher in watchers) yield return watcher;
            foreach (var length in _lengths.Keys)
            {
                if (length > key.Length) break;
                if (!_ofPrefix.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key.Span[..length], out watchers)) continue;
                foreach (var watcher in watchers) yield return watcher;
            }
            foreach (var watcher in _ofOtherRanges)
                if (watcher.Keys.Contains(key)) yield return watcher;
        }

        private static void Append(List<Watcher> watchers, Watcher watcher)
        {
            watcher.IndexInHub = watchers.Count;
            watchers.Add(watcher);
        }

        private static void ReplaceWithLast(List<Watcher> watchers, Watcher watcher)
        {
            var last = watchers[^1];
            last.IndexInHub = watcher.IndexInHub;
            watchers[last.IndexInHub] = last;
            watchers.RemoveAt(watchers.Count - 1);
        }

        private Dictionary<ByteString, List<Watcher>>? MapOf(KeyRange keys) =>
            keys.IsPoint ? _ofKey
            : !keys.IsOpen && KeyRange.PrefixEnd(keys.Start.Span).Span.SequenceEqual(keys.End) ? _ofPrefix
            : null;
    }
}
