using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using RefusalCode = AkkaPaxos.MultiPaxos.RefusalCode;

namespace AkkaPaxos.Gateway;

/// <summary>
/// A refused request as an exception of gRPC: the code and text are etcd's, as etcd's clients compare the texts with those that they know.
/// Further details travel as the trailer <c>akkapaxos-detail</c>, and in the <c>message</c> of JSON.
/// </summary>
internal static class Refusal
{
    /// <summary>The gRPC trailer and HTTP header that has the name of a <see cref="RefusalCode"/>.</summary>
    public const string CodeHeader = "akkapaxos-refusal";

    private const string DetailTrailer = "akkapaxos-detail";

    /// <summary>A refusal of the store.</summary>
    public static RpcException Of(Error error) => Of((StatusCode)error.Code, error.Message);

    /// <summary>A refusal.</summary>
    /// <param name="code">gRPC's code.</param>
    /// <param name="text">etcd's text, where it has one.</param>
    /// <param name="detail">What else helps a person; null: nothing.</param>
    /// <param name="kind">Whether a retry may help.</param>
    public static RpcException Of(StatusCode code, string text, string? detail = null, RefusalCode kind = RefusalCode.None)
    {
        Metadata trailers = [];
        if (!string.IsNullOrEmpty(detail)) trailers.Add(DetailTrailer, string.Concat(detail.Select(c => c is >= ' ' and <= '~' ? c : '?')));
        if (kind != RefusalCode.None) trailers.Add(CodeHeader, kind.ToString());
        return new RpcException(new Status(code, text), trailers);
    }

    /// <summary>The refusal of a value that a field cannot have.</summary>
    public static RpcException Invalid(string why) => Of(StatusCode.InvalidArgument, why);

    /// <summary>The refusal of a message, or a body, that is too large. The text is gRPC's, also for JSON, as with etcd.</summary>
    public static RpcException TooLarge(string length, long limit) =>
        Of(StatusCode.ResourceExhausted, $"grpc: received message larger than max ({length} vs. {limit})");

    /// <summary>Parses the value of <see cref="CodeHeader"/>, which may be absent or from a later release.</summary>
    public static RefusalCode ParseCode(string? name) => Enum.TryParse<RefusalCode>(name, out var code) ? code : RefusalCode.None;

    /// <summary>The text of a refusal, with its details.</summary>
    public static string InFull(RpcException refusal) =>
        refusal.Trailers.GetValue(DetailTrailer) is { } detail ? $"{refusal.Status.Detail}: {detail}" : refusal.Status.Detail;

    /// <summary>What an exception of the node means to a client; null where it is a fault of the gateway.</summary>
    public static RpcException? Of(Exception e) => e switch
    {
        RpcException refusal => refusal,
        OverloadedException => Of(StatusCode.ResourceExhausted, "etcdserver: too many requests",
            $"{e.Message}; nothing was done, retry later", RefusalCode.Temporary),
        RequestTooLargeException => Of(StatusCode.InvalidArgument, "etcdserver: request is too large", e.Message),
        EpochOverException => Of(StatusCode.FailedPrecondition, "akkapaxos: the epoch is over", e.Message),
        StateMachine.SnapshotFailedException or SkipRefusedException or DrainRefusedException or PlacementRefusedException
            or UpgradeRefusedException => Of(StatusCode.FailedPrecondition, $"akkapaxos: {e.Message}"),
        OutcomeUnknownException or SessionsForgottenException or NodeFailedException =>
            Of(StatusCode.Unavailable, $"akkapaxos: {e.Message}"),
        // Kestrel may fail the read of a request before it cancels the call.
        ConnectionResetException or ConnectionAbortedException or IOException { InnerException: ConnectionAbortedException } =>
            Of(StatusCode.Cancelled, "akkapaxos: the connection was closed"),
        // Neither Kestrel nor gRPC has a type for these, and both may throw them before the call's token is canceled.
        IOException { Message: "The client reset the request stream." }
            or InvalidOperationException { Message: "Can't write the message because the request is complete." }
            or InvalidOperationException { Message: "Can't read messages after the request is complete." } =>
            Of(StatusCode.Cancelled, "akkapaxos: the client canceled the call"),
        _ => null,
    };

    /// <summary>What an exception of a service means to a client. A fault of the gateway is logged.</summary>
    /// <param name="e">The exception.</param>
    /// <param name="method">The service's method.</param>
    /// <param name="log">Is given a fault, with the method.</param>
    public static RpcException OfAny(Exception e, string method, Action<Exception, string> log)
    {
        if (Of(e) is { } refusal) return refusal;
        log(e, method);
        return Of(StatusCode.Internal, $"akkapaxos: {e.Message}");
    }
}
