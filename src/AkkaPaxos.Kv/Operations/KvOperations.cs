using System.Security.Cryptography;
using Google.Protobuf;

namespace AkkaPaxos.Kv;

/// <summary>
/// Encodes requests as commands or reads, and decodes the store's responses. The gateway, the client and programs that embed a node use it
/// to call the store.
/// </summary>
public static class KvOperations
{
    /// <summary>
    /// Encodes an operation. Replicas must be deterministic, so random values are added to <paramref name="operation"/> here: a new lease's
    /// ID, the token signing key, and a password hash, which takes about 50 ms.
    /// </summary>
    public static ReadOnlyMemory<byte> Encode(Operation operation)
    {
        operation.Rules = Operation.PresentRules;
        if (operation.LeaseGrant is { ID: 0 } grant) grant.ID = Random.Shared.NextInt64(1, long.MaxValue);
        if (operation.AuthEnable is not null) operation.TokenKey = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(32));
        if (operation.UserAdd is { HashedPassword: "" } added)
        {
            if (added.Options is not { NoPassword: true }) added.HashedPassword = Passwords.Hash(added.Password);
            added.Password = "";
        }
        if (operation.UserChangePassword is { HashedPassword: "" } changed)
            (changed.HashedPassword, changed.Password) = (Passwords.Hash(changed.Password), "");
        return operation.ToByteArray();
    }

    /// <summary>Encodes a transaction operation.</summary>
    public static ReadOnlyMemory<byte> Encode(RequestOp operation) => Encode(Operation.Of(operation));

    /// <summary>Encodes a put.</summary>
    public static ReadOnlyMemory<byte> Encode(PutRequest put) => Encode(new Operation { Put = put });

    /// <summary>Encodes a range.</summary>
    public static ReadOnlyMemory<byte> Encode(RangeRequest range) => Encode(new Operation { Range = range });

    /// <summary>Encodes a delete.</summary>
    public static ReadOnlyMemory<byte> Encode(DeleteRangeRequest delete) => Encode(new Operation { DeleteRange = delete });

    /// <summary>Encodes a transaction.</summary>
    public static ReadOnlyMemory<byte> Encode(TxnRequest txn) => Encode(new Operation { Txn = txn });

    /// <summary>Decodes the store's result.</summary>
    /// <exception cref="FormatException">The bytes are not a valid result.</exception>
    public static Result Decode(ReadOnlyMemory<byte> result)
    {
        try
        {
            var decoded = Result.Parser.ParseFrom(result.Span);
            if (decoded.OutcomeCase != Result.OutcomeOneofCase.None) return decoded;
            throw new FormatException($"the key-value store's response ({result.Length} bytes) has no result");
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new FormatException($"cannot parse the key-value store's response ({result.Length} bytes): {e.Message}", e);
        }
    }

    /// <summary>Decodes a put response.</summary>
    /// <exception cref="KvException">The store rejected the request.</exception>
    public static PutResponse DecodePut(ReadOnlyMemory<byte> result) => Granted(result).ResponsePut ?? throw Other("put");

    /// <summary>Decodes a range response.</summary>
    /// <exception cref="KvException">The store rejected the request.</exception>
    public static RangeResponse DecodeRange(ReadOnlyMemory<byte> result) => Granted(result).ResponseRange ?? throw Other("range");

    /// <summary>Decodes a delete response.</summary>
    /// <exception cref="KvException">The store rejected the request.</exception>
    public static DeleteRangeResponse DecodeDeleteRange(ReadOnlyMemory<byte> result) =>
        Granted(result).ResponseDeleteRange ?? throw Other("delete");

    /// <summary>Decodes a transaction response.</summary>
    /// <exception cref="KvException">The store rejected the request.</exception>
    public static TxnResponse DecodeTxn(ReadOnlyMemory<byte> result) => Granted(result).ResponseTxn ?? throw Other("transaction");

    /// <summary>The range_end for all keys that start with <paramref name="prefix"/>.</summary>
    public static ByteString PrefixEnd(ReadOnlySpan<byte> prefix) => KeyRange.PrefixEnd(prefix);

    /// <summary>The range_end for all keys from the given one on.</summary>
    public static ByteString FromKey { get; } = ByteString.CopyFrom(0);

    /// <summary>Decodes the response to any operation.</summary>
    /// <exception cref="KvException">The store rejected the request.</exception>
    public static T Decode<T>(ReadOnlyMemory<byte> result) where T : class, IMessage => Response<T>(Granted(result));

    internal static T Response<T>(Result result) where T : class, IMessage =>
        OutcomeOf(result) as T ?? throw Other(typeof(T).Name);

    // Reflection is slow in a native build, so the frequent responses avoid it.
    private static object OutcomeOf(Result result) => (object?)result.ResponseRange ?? (object?)result.ResponsePut ?? result.ResponseTxn
        ?? Result.Descriptor.Oneofs[0].Accessor.GetCaseFieldDescriptor(result).Accessor.GetValue(result);

    private static Result Granted(ReadOnlyMemory<byte> result)
    {
        var decoded = Decode(result);
        return decoded.Error is { } error ? throw new KvException(error) : decoded;
    }

    private static FormatException Other(string asked) =>
        new($"the key-value store returned the wrong response type for a {asked} request");
}
