using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using AkkaPaxos.Links;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>Delays a node's startup until its addresses are up and in DNS. At boot and in a new pod, both can be late.</summary>
/// <param name="report">Receives the reason for waiting: when it changes, and once a minute.</param>
/// <param name="timeout">How long to wait.</param>
internal sealed class NetworkWait(Action<string> report, TimeSpan timeout)
{
    /// <summary>Long enough for DHCP and for negative DNS caching.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(5);

    private const int MaxHostLength = 253;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(1);

    /// <summary>Waits for the addresses of the peer ports and of the client port.</summary>
    /// <returns>The configuration for the actor system.</returns>
    /// <exception cref="CliException">The timeout has passed. The exit code is 1, after which a supervisor restarts the node.</exception>
    public async Task<Config> RunAsync(Config config, NodeSettings settings, string gatewayHost, CancellationToken cancellationToken)
    {
        var (clock, reported, reportedAt) = (Stopwatch.StartNew(), "", TimeSpan.Zero);
        while (true)
        {
            // A DNS lookup cannot be cancelled.
            var (ready, problem) = await Task.Run(() => Check(config, settings, gatewayHost), cancellationToken)
                .WaitAsync(cancellationToken);
            if (ready is not null) return ready;
            if (clock.Elapsed >= timeout)
                throw new CliException($"the network is not ready after {timeout.TotalSeconds:0} s: {problem}; check that setting and DNS");
            if (problem != reported || clock.Elapsed - reportedAt >= ReportInterval)
            {
                report($"is waiting for the network: {problem}");
                (reported, reportedAt) = (problem, clock.Elapsed);
            }
            await Task.Delay(RetryInterval, cancellationToken);
        }
    }

    private static (Config? Ready, string Problem) Check(Config config, NodeSettings settings, string gatewayHost)
    {
        var hosts = settings.Hosts;
        var bindHost = RemotingAddress.BindHost(config, hosts[0]);
        var bindKey = bindHost == hosts[0] ? "akkapaxos.members" : "akka.remote.dot-netty.tcp.bind-hostname or hostname";
        var problem = WhyNotLocal(bindHost, bindKey) ?? WhyNotLocal(gatewayHost, "akkapaxos.gateway.host");
        if (problem is not null) return (null, problem);
        return RemotingAddress.IsIPv6Only(hosts) is { } isIPv6Only
            ? (RemotingAddress.Overrides(config, hosts[0], isIPv6Only).WithFallback(config), "")
            : (null, $"no member's name resolves: {string.Join(", ", hosts)} (akkapaxos.members)");
    }

    private static string? WhyNotLocal(string host, string key)
    {
        // Waiting would not help with a URL or host:port.
        if (!IPAddress.TryParse(host, out _) && (host.Length > MaxHostLength || host.AsSpan().ContainsAny(":/ ")))
            throw new CliException($"\"{host}\" ({key}) is neither a host name nor an IP address", NodeCommand.CannotStart);
        try
        {
            ListeningSocket.LocalAddress(host);
            return null;
        }
        catch (SocketException e)
        {
            var isLookup = e.SocketErrorCode is SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData;
            return $"cannot listen on {host} ({key}): {(isLookup ? "the name does not resolve" : e.Message)}";
        }
    }
}
