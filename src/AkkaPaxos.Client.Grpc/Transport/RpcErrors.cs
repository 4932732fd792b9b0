using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>Classifies failed calls. Some errors can be told apart only by etcd's texts, which are part of its API.</summary>
internal static class RpcErrors
{
    public const string AccessControlIsOff = "etcdserver: authentication is not enabled";
    public const string LeaseExists = "etcdserver: lease already exists";

    /// <summary>Whether the request certainly had no effect, although the node received it.</summary>
    public static bool IsRefusal(this RpcException e) => e.Status.DebugException is null && (e.IsBusy() || !e.IsTransient());

    /// <summary>Whether another node, or a later attempt, may succeed.</summary>
    public static bool IsTransient(this RpcException e) => e.IsBusy() || e.Status.DebugException is not null
        || e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded or StatusCode.Cancelled or StatusCode.Aborted
            or StatusCode.Internal or StatusCode.Unknown;

    /// <summary>Whether the request may succeed with a new token.</summary>
    public static bool RequiresLogin(this RpcException e) => e.StatusCode == StatusCode.Unauthenticated
        || e.Status.Detail is "etcdserver: user name is empty" or "etcdserver: revision of auth store is old";

    /// <summary>The cause, in one line.</summary>
    public static string Describe(this RpcException e) => (e.Status.DebugException?.GetBaseException().Message
        ?? (e.Trailers.GetValue("akkapaxos-detail") is { } detail ? $"{e.Status.Detail}: {detail}" : e.Status.Detail))
        .ReplaceLineEndings(" ").TrimEnd('.');

    private static bool IsBusy(this RpcException e) => e.Status.Detail is "etcdserver: no leader" or "etcdserver: too many requests";
}
