using System.Runtime.Serialization;
using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A call of <see cref="PaxosGrpcClient"/> was rejected, or got no answer.</summary>
public class StoreException : Exception, ISerializable
{
    // Hyperion drops the fields of exceptions, so their default values must be the safe ones.
    private readonly bool _hadNoEffect = true;

    internal StoreException(StatusCode statusCode, string message, Exception? cause = null) : base(message, cause) =>
        StatusCode = statusCode;

    private protected StoreException(SerializationInfo info, StreamingContext context) : base(info, context)
    {
        StatusCode = (StatusCode)info.GetInt32(nameof(StatusCode));
        IsOutcomeUnknown = info.GetBoolean(nameof(IsOutcomeUnknown));
    }

    /// <summary>The gRPC status: <see cref="StatusCode.Unavailable"/> if no node could serve the call in time.</summary>
    public StatusCode StatusCode => field == StatusCode.OK ? StatusCode.Unknown : field;

    /// <summary>
    /// True if the write may have been applied, or may still be: read the keys before you repeat it. False if it had no effect.
    /// </summary>
    public bool IsOutcomeUnknown { get => !_hadNoEffect; internal init => _hadNoEffect = !value; }

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        GetObjectData(info, context);
        info.AddValue(nameof(StatusCode), (int)StatusCode);
        info.AddValue(nameof(IsOutcomeUnknown), IsOutcomeUnknown.ToString());
        if (this is RevisionCompactedException compacted) info.AddValue(nameof(compacted.CompactRevision), compacted.CompactRevision);
    }
}

/// <summary>A watch cannot continue, because changes that it has not returned were compacted. Read the keys and watch from there.</summary>
public sealed class RevisionCompactedException : StoreException
{
    internal RevisionCompactedException(long revision, long compactRevision) : base(StatusCode.OutOfRange,
        $"cannot watch from revision {revision}, because the history before {compactRevision} was compacted: read the keys again, and "
            + "watch from the revision after that read") => CompactRevision = compactRevision;

    private RevisionCompactedException(SerializationInfo info, StreamingContext context) : base(info, context) =>
        CompactRevision = info.GetInt64(nameof(CompactRevision));

    /// <summary>The lowest revision that can still be watched.</summary>
    public long CompactRevision { get; }
}
