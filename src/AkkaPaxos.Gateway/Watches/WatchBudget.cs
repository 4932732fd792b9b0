using System.Threading.RateLimiting;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Watches;

/// <summary>Bounds the memory of all watch streams of a node. It is separate from that of calls, so watches never keep calls out.</summary>
/// <remarks>
/// Invariant: a stream holds at most one lease of <see cref="LargeReads"/>, and then at most one of <see cref="SendingOf"/>. It acquires
/// them in that order, and waits for no other room.
/// </remarks>
/// <param name="limit">The limit of the <see cref="CallBudget"/>.</param>
/// <param name="heap">The heap's limit. Watches last as long as connections, so their number grows with it too.</param>
internal sealed class WatchBudget(long limit, long heap)
{
    /// <summary>What a stream may take of a budget that is full, so that it makes progress whatever other streams do.</summary>
    public const int BytesPerStream = 16 << 10;

    private const int MaxOrdinaryBytes = 2 << 20;

    private readonly long _maxWatchBytes = heap / 8;
    private readonly Stage _sendingOrdinary = new(limit / 2);
    private readonly Stage _sendingLarge = new(limit / 4);

    /// <summary>The watches, and the unread responses to their requests. If it is full, new watches are refused.</summary>
    public ByteBudget Watches { get; } = new(heap / 8);

    public bool HasRoomForWatches => Watches.Taken < _maxWatchBytes;

    /// <summary>The events that wait for their clients. If it is full, watchers read the history instead, in small pieces.</summary>
    public ByteBudget Events { get; } = new(limit / 4);

    /// <summary>The reads of the history that are much larger than was asked for, because a revision is never divided.</summary>
    public Stage LargeReads { get; } = new(limit / 4);

    /// <summary>The room to encode a response and hold it until its client has read it. Small ones never wait behind large ones.</summary>
    public Stage SendingOf(long bytes) => bytes > MaxOrdinaryBytes ? _sendingLarge : _sendingOrdinary;

    /// <summary>Room for which streams wait in order. An item that is larger than the limit takes all of it.</summary>
    internal sealed class Stage(long limit)
    {
        private const int BytesPerPermit = 1 << 10;

        private ConcurrencyLimiter Limiter { get; } = new(new() { PermitLimit = PermitsFor(limit), QueueLimit = int.MaxValue });

        public ValueTask<RateLimitLease> Acquire(long bytes, CancellationToken cancel) =>
            Limiter.AcquireAsync(PermitsFor(Math.Min(bytes, limit)), cancel);

        /// <summary>Whether a stream waits for room.</summary>
        public bool IsNeeded() => Limiter.GetStatistics()!.CurrentQueuedCount > 0;

        private static int PermitsFor(long bytes) => (int)Math.Clamp(bytes / BytesPerPermit, 1, int.MaxValue);
    }

    /// <summary>What one stream has taken of a budget. Thread-safe.</summary>
    internal sealed class Share(ByteBudget budget)
    {
        private long _taken;

        public long Taken => Volatile.Read(ref _taken);

        public bool TryTake(long bytes)
        {
            if (Taken + bytes <= BytesPerStream) budget.Take(bytes);
            else if (!budget.TryTake(bytes)) return false;
            Interlocked.Add(ref _taken, bytes);
            return true;
        }

        /// <summary>Takes bytes even if there is no room.</summary>
        public void Take(long bytes)
        {
            budget.Take(bytes);
            Interlocked.Add(ref _taken, bytes);
        }

        public void Return(long bytes) => Take(-bytes);

        public void ReturnAll() => budget.Return(Interlocked.Exchange(ref _taken, 0));
    }
}
