namespace AkkaPaxos.StateMachine;

/// <summary>A group's recent rate of commands, and its busiest entities. Only the replica adds commands; any thread may read.</summary>
/// <remarks>
/// It keeps two windows of the log's time, so a replayed log does not count as load. Each is a Misra-Gries summary, which has every entity
/// with more than one in <see cref="Counters"/> commands. An entity's rate is a lower bound.
/// </remarks>
internal sealed class CommandSample
{
    private const int Counters = 32;
    private const long WindowTicks = 5 * TimeSpan.TicksPerSecond;

    private volatile Window? _previous;
    private volatile Window? _current;

    /// <param name="time">The log's time.</param>
    /// <param name="entity">Empty if the state machine has no entities.</param>
    public void Add(DateTimeOffset time, string entity)
    {
        var (window, index) = (_current, time.UtcTicks / WindowTicks);
        if (window?.Index != index)
        {
            _previous = window;
            _current = window = new(index);
        }
        window.Commands++;
        if (entity.Length > 0) window.Add(entity);
    }

    /// <summary>The commands per second over the last five to ten seconds.</summary>
    public (double Total, List<(string Entity, double Rate)> ByEntity) Read(DateTimeOffset now)
    {
        var first = (now.UtcTicks / WindowTicks) - 1;
        var seconds = new TimeSpan(now.UtcTicks - (first * WindowTicks)).TotalSeconds;
        // The leader's clock may be a little ahead.
        var windows = new[] { _previous, _current }.OfType<Window>().Distinct().Where(w => w.Index - first is >= 0 and <= 2).ToList();
        var entities = windows.SelectMany(window => window.Candidates).Where(candidate => candidate.Entity is not null)
            .GroupBy(candidate => candidate.Entity!, (entity, found) => (entity, found.Sum(candidate => candidate.Commands) / seconds));
        return (windows.Sum(window => window.Commands) / seconds, [.. entities]);
    }

    private sealed class Window(long index)
    {
        private int[] _hashes = [];
        private int[] _votes = [];

        public long Index => index;

        public long Commands { get; set; }

        public (string? Entity, int Commands)[] Candidates { get; private set; } = [];

        public void Add(string entity)
        {
            if (_votes.Length < Counters && !_votes.AsSpan().Contains(0)) Grow();
            var hash = entity.GetHashCode(StringComparison.Ordinal);
            var at = _hashes.AsSpan().IndexOf(hash);
            if (at < 0 && (at = _votes.AsSpan().IndexOf(0)) >= 0) (_hashes[at], Candidates[at]) = (hash, (entity, 0));
            if (at < 0)
            {
                foreach (ref var votes in _votes.AsSpan()) votes--;
                return;
            }
            _votes[at]++;
            Candidates[at].Commands++;
        }

        // Most groups have only a few commands per window.
        private void Grow()
        {
            var (candidates, size) = (Candidates, _votes.Length == 0 ? 2 : Counters);
            Array.Resize(ref _hashes, size);
            Array.Resize(ref _votes, size);
            Array.Resize(ref candidates, size);
            Candidates = candidates;
        }
    }
}
