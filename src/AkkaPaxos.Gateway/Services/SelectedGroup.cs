using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Services;

/// <summary>
/// The group that a member call or a leadership transfer applies to: the one in the call's <c>akkapaxos-group</c> metadata, or else the
/// store's. Access control always uses the store's users.
/// </summary>
internal sealed class SelectedGroup
{
    private const string Key = "akkapaxos-group";

    private readonly ServedNode _node;
    private readonly Paxos? _named; // null if the call names no group

    /// <exception cref="RpcException">The node has no such group.</exception>
    public SelectedGroup(ServedNode node, ServerCallContext call)
    {
        _node = node;
        if (NameIn(call) is not { } name) return;
        var groups = node.Backend.Groups;
        _named = groups.FirstOrDefault(g => g.Settings.Group == name) ?? throw Refusal.Of(StatusCode.NotFound, "akkapaxos: group not found",
            groups.Count == 0 ? $"this gateway does not support {Key}"
                : $"node {node.Backend.Node} has no group \"{name}\": it has {string.Join(", ", groups.Select(g => g.Settings.Group))}");
    }

    // Both spellings count in both protocols: ignoring one would change the wrong group. Calls over Akka.Remote have no headers.
    private static string? NameIn(ServerCallContext call) =>
        (call is PlainCallContext plain ? plain.Http : call.GetHttpContext())?.Request.Headers is { } headers
            ? (string?)headers[Key] ?? headers[$"Grpc-Metadata-{Key}"] : null;

    /// <inheritdoc cref="IKvBackend.Members"/>
    public Configuration Members => _named?.Settings.Membership.Latest ?? _node.Backend.Members;

    /// <inheritdoc cref="IKvBackend.Reconfigure"/>
    public Task<Configuration> Reconfigure(IReadOnlyList<MemberChange> changes, bool force, CancellationToken cancel) =>
        _named?.Reconfigure(changes, force, cancel) ?? _node.Backend.Reconfigure(changes, force, cancel);

    /// <inheritdoc cref="IKvBackend.MoveLeader"/>
    public Task MoveLeader(int node, CancellationToken cancel) =>
        _named?.MoveLeader(new NodeId(node), cancel) ?? _node.Backend.MoveLeader(node, cancel);

    /// <inheritdoc cref="ServedNode.CatchUp"/>
    public async Task CatchUp(CancellationToken aborted)
    {
        if (_named is null) await _node.CatchUp(aborted);
        else if (await _node.Within(_named.ProbeRead, null, aborted) is { } problem)
            throw Refusal.Of(StatusCode.Unavailable, $"akkapaxos: {problem}");
    }
}
