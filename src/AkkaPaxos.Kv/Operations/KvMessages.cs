using static AkkaPaxos.Kv.Compare.Types;
using static AkkaPaxos.Kv.WatchCreateRequest.Types;

namespace AkkaPaxos.Kv;

// What the messages of the .proto files can do beside carrying their fields.

/// <summary>An operation of the store: a command in the log if it can write, otherwise a read.</summary>
public sealed partial class Operation
{
    /// <summary>The <see cref="Rules"/> of this release.</summary>
    public const int PresentRules = 1;

    /// <summary>The standalone equivalent of the transaction operation <paramref name="request"/>.</summary>
    public static Operation Of(RequestOp request) => request.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => new() { Range = request.RequestRange },
        RequestOp.RequestOneofCase.RequestPut => new() { Put = request.RequestPut },
        RequestOp.RequestOneofCase.RequestDeleteRange => new() { DeleteRange = request.RequestDeleteRange },
        RequestOp.RequestOneofCase.RequestTxn => new() { Txn = request.RequestTxn },
        _ => new(),
    };

    /// <summary>The same as a part of a transaction; null for an operation that no transaction can have.</summary>
    internal RequestOp? ToRequestOp() => RequestCase switch
    {
        RequestOneofCase.Range => new() { RequestRange = Range },
        RequestOneofCase.Put => new() { RequestPut = Put },
        RequestOneofCase.DeleteRange => new() { RequestDeleteRange = DeleteRange },
        RequestOneofCase.Txn => new() { RequestTxn = Txn },
        _ => null,
    };
}

/// <summary>A condition of a transaction.</summary>
public sealed partial class Compare
{
    /// <summary>Whether a key meets the condition.</summary>
    internal bool Holds(KeyValue kv)
    {
        var order = Target switch
        {
            CompareTarget.Value => kv.Value.Span.SequenceCompareTo(Value.Span),
            CompareTarget.Version => kv.Version.CompareTo(Version),
            CompareTarget.Create => kv.CreateRevision.CompareTo(CreateRevision),
            CompareTarget.Mod => kv.ModRevision.CompareTo(ModRevision),
            CompareTarget.Lease => kv.Lease.CompareTo(Lease),
            _ => 0,
        };
        return Result switch
        {
            CompareResult.Equal => order == 0,
            CompareResult.NotEqual => order != 0,
            CompareResult.Greater => order > 0,
            CompareResult.Less => order < 0,
            _ => true,
        };
    }
}

/// <summary>A client's request to watch keys.</summary>
public sealed partial class WatchCreateRequest
{
    // As with etcd, an empty key stands for the lowest one.
    internal KeyRange Keys => new(Key.IsEmpty ? KvOperations.FromKey : Key, RangeEnd);

    /// <summary>The event that the watch gets for a change to one of its keys; null where it gets none.</summary>
    internal Event? Sees(Event change)
    {
        if (Filters.Contains(change.Type == Event.Types.EventType.Put ? FilterType.Noput : FilterType.Nodelete)) return null;
        return PrevKv || change.PrevKv is null ? change : new Event { Type = change.Type, Kv = change.Kv };
    }

    /// <summary>The read of the changes to the watched keys.</summary>
    /// <param name="next">The first revision to read.</param>
    /// <param name="maxBytes">The read ends after the revision that reaches so many bytes.</param>
    internal EventsRequest Changes(long next, long maxBytes) =>
        new() { StartRevision = next, Key = Keys.Start, RangeEnd = RangeEnd, PrevKv = PrevKv, MaxBytes = maxBytes };

    /// <summary>The read that fails unless its user may get this watch's events.</summary>
    internal Operation Authorization() =>
        new() { Authorization = new() { Permission = new() { PermType = Permission.Types.Type.Read, Key = Key, RangeEnd = RangeEnd } } };
}

/// <summary>A request on a watch stream. Its parser discards unknown fields.</summary>
public sealed partial class WatchRequest
{
    // A gateway would hold them at fifty times their size. gRPC's library decodes streams with this parser, and has no such option.
    static WatchRequest() => _parser = _parser.WithDiscardUnknownFields(true);
}

/// <summary>A lease renewal. Like that of <see cref="WatchRequest"/>, its parser discards unknown fields.</summary>
public sealed partial class LeaseKeepAliveRequest
{
    static LeaseKeepAliveRequest() => _parser = _parser.WithDiscardUnknownFields(true);
}

/// <summary>A call to an etcd service via Akka.Remote.</summary>
public sealed partial class ServiceCall
{
    /// <summary>The name of the actor that answers such calls, under <c>/user</c>.</summary>
    /// <param name="group">The group name.</param>
    public static string ActorName(string group) => $"akkapaxos-services-{group}";
}
