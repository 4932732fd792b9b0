using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Tls;
using Proto = AkkaPaxos.Wire.Proto;

namespace AkkaPaxos.Node;

/// <summary>Finds out why contact points do not reply. Akka.Remote drops undeliverable messages without notifying the sender.</summary>
/// <param name="system">The client's actor system.</param>
/// <param name="contactPoints">The nodes' addresses.</param>
/// <param name="group">The group that the client calls.</param>
internal sealed class ContactDiagnosis(ActorSystem system, IReadOnlyList<Address> contactPoints, string group)
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(2);

    private readonly ClientLinks _links = ClientLinks.Get(system);
    private readonly Address _own = ((ExtendedActorSystem)system).Provider.DefaultAddress;

    /// <summary>Why no contact point replies, over Akka.Remote or a direct link.</summary>
    public Task<Diagnosis> OfAnyTransport() => OfAll(acceptsLink: true);

    /// <summary>Why no contact point replies over Akka.Remote.</summary>
    public Task<Diagnosis> OfRemoting() => OfAll(acceptsLink: false);

    /// <summary>
    /// Looks an actor up; null after the timeout. An identity without a subject does not prove that the node replied: Akka also returns
    /// one for a message that it could not send.
    /// </summary>
    public static async Task<ActorIdentity?> Identify(ActorSystem system, string path, TimeSpan timeout, CancellationToken cancel = default)
    {
        try
        {
            return await system.ActorSelection(path).Ask<ActorIdentity>(new Identify(null), timeout, cancel).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<Diagnosis> OfAll(bool acceptsLink)
    {
        var all = await Task.WhenAll(contactPoints.Select(node => Of(node, acceptsLink))).ConfigureAwait(false);
        return all.Any(one => one.Cause is null) ? new(HasReply: all.Any(one => one.HasReply))
            : new(Cause: string.Join("; ", contactPoints.Zip(all, (node, one) => $"{node} {one.Cause}")));
    }

    // A lookup also times out on a busy machine. That must not count as a reply, or calls to a wrong group would wait forever.
    private async Task<Diagnosis> Of(Address node, bool acceptsLink)
    {
        if (_own.Host is null && node != _own) return new(Cause: "cannot be reached without Akka.Remote: set akka.actor.provider = remote");
        if (await Identify(system, $"{node}/user", StepTimeout).ConfigureAwait(false) is not { Subject: not null })
            return new(Cause: await WhySilent(node, acceptsLink).ConfigureAwait(false));
        return await Identify(system, RoleContext.PathOf($"{node}", group, "").TrimEnd('/'), StepTimeout).ConfigureAwait(false) switch
        {
            null => new(),
            { Subject: null } => new(Cause: $"has no group \"{group}\": pass the nodes' akkapaxos.group"),
            _ => new(HasReply: true),
        };
    }

    // Null if a direct link will do. It does not show whether the node has the group.
    private async Task<string?> WhySilent(Address node, bool acceptsLink)
    {
        var cannotConnectBack = $"cannot connect back to this client at {_own}";
        const string fix = "set akka.remote.dot-netty.tcp.hostname and port to an address that the nodes can reach, or use the package "
            + "AkkaPaxos.Client.Grpc, which works behind NAT";
        if (_links.IsLinked(node)) return acceptsLink ? null : $"{cannotConnectBack}, which this call requires: {fix}";
        if (await ConnectionProblem(node).ConfigureAwait(false) is { } problem) return problem;
        if (!_links.HasAssociated(node))
            return "accepts connections, but does not complete Akka.Remote's handshake: use the port of the node's member address, not "
                + "its client port, and the same TLS settings as the node";
        return await LinkRejection(node).ConfigureAwait(false) is { } rejection
            ? $"rejects this client ({rejection}): spell the system name, host and port as in the node's member address"
            : $"accepts messages but does not reply, so its member address has another system name or host, or it "
                + $"{cannotConnectBack}: {fix}";
    }

    private static async Task<string?> ConnectionProblem(Address node)
    {
        using var timeout = new CancellationTokenSource(StepTimeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(node.Host!, node.Port!.Value, timeout.Token).ConfigureAwait(false);
            return null;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData)
        {
            return $"has a host name that does not resolve ({e.Message}): check its spelling";
        }
        catch (Exception e) when (e is SocketException or ArgumentException or OperationCanceledException)
        {
            return $"does not accept connections ({(e is OperationCanceledException ? "timed out" : e.Message)}): check the host, the "
                + "port and firewalls, and that the node is running";
        }
    }

    // Unlike Akka.Remote, the handshake of a direct link reports the node's real address.
    private async Task<string?> LinkRejection(Address node)
    {
        if (_links.ExpectedPort(node) is not { } port) return null;
        using var timeout = new CancellationTokenSource(StepTimeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(node.Host!, port, timeout.Token).ConfigureAwait(false);
            Stream stream = new NetworkStream(socket);
            if (NodeTls.Of((ExtendedActorSystem)system) is { } tls)
                stream = await tls.Connect(stream, node.Host!, timeout.Token).ConfigureAwait(false);
            using var connection = new LinkConnection(stream, 1 << 16);
            await connection.Introduce(new Proto.LinkHello { From = $"{_own}", To = $"{node}" }, timeout.Token).ConfigureAwait(false);
            var welcome = await connection.Introduction(Proto.LinkWelcome.Parser, timeout.Token).ConfigureAwait(false);
            return welcome.Problem.Length > 0 ? welcome.Problem : null;
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException or LinkProtocolException
            or AuthenticationException)
        {
            return null;
        }
    }
}
