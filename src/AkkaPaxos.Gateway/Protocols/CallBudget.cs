using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway;

/// <summary>
/// Bounds the bytes of requests and responses in flight. A call is refused as overloaded only while it has had no effect. The size of a
/// response is known only after the call, so responses to writes have a reserve that requests and reads cannot use up. Each
/// <see cref="LargeResponse"/> is counted in a third budget, so that it never keeps other calls out. Small requests have a
/// reserve too, so that a bulk load does not keep a client from releasing its lock.
/// </summary>
/// <param name="limit">Bytes for all calls; the reserve has as many again.</param>
internal sealed class CallBudget(long limit)
{
    /// <summary>A response of this size costs less than the call's own buffers.</summary>
    public const int AlwaysSentBytes = 4 << 10;

    // Large responses take memory of their own only for keys that the store replaces while they are sent, so their budget is larger.
    private const int LargeFactor = 8;

    private readonly ByteBudget _shared = new(limit);
    private readonly ByteBudget _large = new(LargeFactor * Math.Min(limit, long.MaxValue / LargeFactor));
    // No response counts for more than half of that budget, so one slow client leaves room for others.
    private readonly long _maxLargeShare = LargeFactor / 2 * Math.Min(limit, long.MaxValue / LargeFactor);
    private readonly ByteBudget _reserve = new(limit);
    private readonly ByteBudget _smallReserve = new(limit / 8);

    // By Environment.TickCount64: until then, a recent refusal makes a budget count as needed.
    private long _sharedNeededUntil;
    private long _largeNeededUntil;

    private static long Soon => Environment.TickCount64 + (long)(2 * SlowClientGuard.Interval).TotalMilliseconds;

    private bool IsSharedNeeded() => _shared.Taken > limit / 2 || Environment.TickCount64 < Volatile.Read(ref _sharedNeededUntil);

    private bool IsLargeNeeded() => Environment.TickCount64 < Volatile.Read(ref _largeNeededUntil);

    /// <summary>Begins to count the bytes of a call.</summary>
    public Share Begin() => new(this);

    /// <summary>Whether a request is a read whose response can be large. Any other is treated as a write, which is the safe side.</summary>
    public static bool IsRead(IMessage request) =>
        request is RangeRequest or LeaseTimeToLiveRequest or LeaseLeasesRequest or Kv.Services.LeaderRequest
        || (request is TxnRequest txn && !KvRules.Writes(new RequestOp { RequestTxn = txn }));

    /// <summary>The bytes that one call holds until it is disposed.</summary>
    internal sealed class Share(CallBudget budget) : IDisposable
    {
        private readonly BudgetShare _shared = new(budget._shared);
        private BudgetShare? _reserve;
        private BudgetShare? _smallReserve;
        private BudgetShare? _large;
        private SlowClientGuard? _guard;

        /// <summary>From now on the call waits for its client to send or receive this many bytes.</summary>
        public void WaitForClient(HttpContext http, long bytes)
        {
            if (bytes > AlwaysSentBytes) _guard ??= new(http, bytes, _large is null ? budget.IsSharedNeeded : budget.IsLargeNeeded);
        }

        /// <summary>The call no longer waits for its client.</summary>
        public void StopWaiting()
        {
            _guard?.Dispose();
            _guard = null;
        }

        /// <summary>The bytes taken for the request so far.</summary>
        public long Taken => _shared.Taken + (_smallReserve?.Taken ?? 0);

        /// <summary>Takes room for more of the request.</summary>
        /// <exception cref="OverloadedException">There is no room.</exception>
        public void TakeForRequest(long bytes)
        {
            if (TryTakeShared(bytes)) return;
            if (Taken + bytes > AlwaysSentBytes || !(_smallReserve ??= new(budget._smallReserve)).TryTake(bytes))
                throw new OverloadedException(NoRoom(bytes));
        }

        /// <summary>Takes room for the response to a request that has been executed.</summary>
        /// <exception cref="OverloadedException">There is no room, and the request was a read.</exception>
        /// <exception cref="Grpc.Core.RpcException">The reserve is used up, too; the error says that the request was executed.</exception>
        public void TakeForResponse(IMessage request, long bytes)
        {
            if (TryTakeShared(bytes) || bytes <= AlwaysSentBytes) return;
            if (IsRead(request)) throw new OverloadedException(NoRoom(bytes));
            _reserve = new BudgetShare(budget._reserve);
            if (!_reserve.TryTake(bytes)) throw Refusal.Of(KvErrors.AnswerDropped(NoRoom(bytes)));
        }

        /// <summary>Takes room for a <see cref="LargeResponse"/> of <paramref name="length"/> bytes.</summary>
        /// <exception cref="OverloadedException">There is no room.</exception>
        public void TakeForLargeResponse(IMessage response, int length)
        {
            _large = new BudgetShare(budget._large);
            if (_large.TryTake(Math.Min(LargeResponse.Retained(response, length), budget._maxLargeShare))) return;
            Volatile.Write(ref budget._largeNeededUntil, Soon);
            throw new OverloadedException($"{budget._large.Taken} bytes of large responses are in flight; this one needs {length}");
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            StopWaiting();
            _shared.Dispose();
            _reserve?.Dispose();
            _smallReserve?.Dispose();
            _large?.Dispose();
        }

        private bool TryTakeShared(long bytes)
        {
            if (_shared.TryTake(bytes)) return true;
            Volatile.Write(ref budget._sharedNeededUntil, Soon);
            return false;
        }

        private string NoRoom(long bytes) =>
            $"{budget._shared.Taken} bytes of requests and responses are in flight; this one needs {bytes}";
    }
}
