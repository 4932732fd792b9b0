using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Gateway;

/// <summary>
/// Bounds the bytes of requests and responses in flight. A call is refused as overloaded only while it has had no effect. The size of a
/// response is known only after the call, so responses to writes have a reserve that requests and reads cannot use up.
/// </summary>
/// <param name="limit">Bytes for all calls; the reserve has as many again.</param>
internal sealed class CallBudget(long limit)
{
    // A response of this size costs less than the call's own buffers.
    private const int AlwaysSentBytes = 4 << 10;

    private readonly ByteBudget _shared = new(limit);
    private readonly ByteBudget _reserve = new(limit);

    /// <summary>Begins to count the bytes of a call.</summary>
    public Share Begin() => new(this);

    /// <summary>The bytes that one call holds until it is disposed.</summary>
    internal sealed class Share(CallBudget budget) : IDisposable
    {
        private readonly BudgetShare _shared = new(budget._shared);
        private BudgetShare? _reserve;

        /// <summary>The bytes taken for the request so far.</summary>
        public long Taken => _shared.Taken;

        /// <summary>Takes room for more of the request.</summary>
        /// <exception cref="OverloadedException">There is no room.</exception>
        public void TakeForRequest(long bytes)
        {
            if (!_shared.TryTake(bytes)) throw new OverloadedException(NoRoom(bytes));
        }

        /// <summary>Takes room for the response to a request that has been executed.</summary>
        /// <exception cref="OverloadedException">There is no room, and the request was a read.</exception>
        /// <exception cref="Grpc.Core.RpcException">The reserve is used up, too; the error says that the request was executed.</exception>
        public void TakeForResponse(IMessage request, long bytes)
        {
            if (_shared.TryTake(bytes)) return;
            if (IsRead(request)) throw new OverloadedException(NoRoom(bytes));
            _reserve = new BudgetShare(budget._reserve);
            if (bytes > AlwaysSentBytes && !_reserve.TryTake(bytes)) throw Refusal.Of(KvErrors.AnswerDropped(NoRoom(bytes)));
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            _shared.Dispose();
            _reserve?.Dispose();
        }

        private string NoRoom(long bytes) =>
            $"{budget._shared.Taken} bytes of requests and answers are in flight, and this one takes {bytes}";

        // The reads whose responses can be large. Any other request is treated as a write, which is the safe side.
        private static bool IsRead(IMessage request) =>
            request is RangeRequest or LeaseTimeToLiveRequest or LeaseLeasesRequest or Kv.Services.LeaderRequest
            || (request is TxnRequest txn && !KvRules.Writes(new RequestOp { RequestTxn = txn }));
    }
}
