using System.Net;
using Akka.Event;
using AkkaPaxos.Kv;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Access;

/// <summary>Warns at startup if clients that the operator may not expect can read and change all keys.</summary>
internal static class OpenStoreWarning
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>Logs the warning unless client certificates or users guard the store. It waits until the store is readable.</summary>
    public static async Task LogAsync(ServedNode node, GatewaySettings settings, IPEndPoint address, ILoggingAdapter log,
        CancellationToken cancellationToken)
    {
        var hasAuthority = settings.Certificates is { Current.HasAuthorities: true };
        // An authority shows that the store is meant to be guarded, whatever its address.
        if (hasAuthority ? settings.RequiresClientCertificate : IPAddress.IsLoopback(address.Address)) return;
        if (!(await node.Backend.Status(cancellationToken)).HasReplica) return; // it serves no keys
        while (true)
        {
            try
            {
                // With access control on, the store refuses a request without a user. The user root then exists.
                var request = new Operation { AuthStatus = new(), User = AccessControl.Root };
                if ((await node.Ask<AuthStatusResponse>(request, cancellationToken)).Enabled) return;
                break;
            }
            catch (RpcException)
            {
                await Task.Delay(RetryInterval, cancellationToken);
            }
        }
        log.Warning("any client that reaches {0} can read and change all keys, without a certificate or a password: {1}, or enable users "
            + "with `akkapaxos auth enable`", address, hasAuthority
            ? "set akkapaxos.gateway.tls.require-client-certificate = on and move probes to akkapaxos.gateway.metrics-port"
            : "require client certificates with akkapaxos.gateway.tls.authority");
    }
}
