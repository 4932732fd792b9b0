namespace AkkaPaxos.Kv;

/// <summary>
/// The fields for epochs that AkkaPaxos adds to etcd's requests (Paxos Made Live 5.3). The log compares epochs, so whoever submits a
/// request reads these fields, and the store passes them over.
/// </summary>
internal static class KvEpochs
{
    /// <summary>The epoch in which alone an operation is to be executed; 0 for any.</summary>
    public static long Of(Operation op) => op.Put?.Epoch ?? op.DeleteRange?.Epoch ?? op.Txn?.Epoch ?? 0;

    /// <summary>Why an operation's epochs are refused, or null. One that nobody would compare must not pass as a guard.</summary>
    public static Error? Check(Operation op) =>
        Of(op) < 0 ? Invalid("epoch must be a positive number, as returned by a range with_epoch")
        : op.Txn is { } txn && HasInner(txn) ? Invalid("epoch must be set on the transaction, not on its operations")
        : null;

    /// <summary>The response to a range, with the epoch in its header.</summary>
    public static T Told<T>(T response, long epoch)
    {
        if (response is RangeResponse range) range.Header.Epoch = epoch;
        return response;
    }

    private static bool HasInner(TxnRequest txn) => txn.Success.Concat(txn.Failure).Any(op =>
        op.RequestRange?.WithEpoch == true || (op.RequestPut?.Epoch ?? op.RequestDeleteRange?.Epoch ?? op.RequestTxn?.Epoch ?? 0) != 0
        || (op.RequestTxn is { } inner && HasInner(inner)));

    private static Error Invalid(string why) => new() { Code = KvErrors.InvalidArgument, Message = $"akkapaxos: {why}" };
}
