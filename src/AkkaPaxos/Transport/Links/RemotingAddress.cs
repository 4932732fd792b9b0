using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Links;

/// <summary>
/// Derives the settings that Akka's TCP transport needs to run in a container. That transport ignores <c>bind-hostname</c>, and resolves
/// names in one address family only, which is fixed at startup.
/// </summary>
internal static class RemotingAddress
{
    public const string AkkaTlsKey = $"{Tcp}.enable-ssl";

    private const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The hosts of the members' addresses, this node's first.</summary>
    public static string[] Hosts(string own, IEnumerable<string> members) =>
        [.. members.Prepend(own).Select(member => Address.TryParse(member, out var address) ? address.Host : null)
            .OfType<string>().Distinct()];

    /// <summary>Whether the actor system has Akka.Remote's own TLS, which does not cover direct links.</summary>
    public static bool HasAkkaTls(Config config) => config.GetBoolean(AkkaTlsKey);

    /// <summary>The protocol in the addresses of an actor system with this configuration.</summary>
    public static string ProtocolOf(Config config) => HasAkkaTls(config) ? "akka.ssl.tcp" : "akka.tcp";

    /// <summary>The host that the peer ports are bound to.</summary>
    /// <param name="config">The actor system's configuration.</param>
    /// <param name="advertised">The host that other nodes connect to.</param>
    public static string BindHost(Config config, string advertised) =>
        Text(config, "bind-hostname") ?? Text(config, "hostname") ?? advertised;

    /// <summary>Spells an IPv6 address as Akka's transport does. Messages to any other spelling would be dropped as not local.</summary>
    public static Address Canonical(Address address) =>
        address.Host is ['[', ..] host && IPAddress.TryParse(host, out var ip) ? address.WithHost($"[{ip}]") : address;

    /// <summary>Whether the first of the hosts that resolves has IPv6 addresses only; null if none resolves.</summary>
    public static bool? IsIPv6Only(IEnumerable<string> hosts)
    {
        bool? ofLoopback = null;
        foreach (var host in hosts)
        {
            try
            {
                // Debian maps a machine's own name to 127.0.1.1, which says nothing about how its peers are reached.
                var addresses = ListeningSocket.Resolve(host).ToLookup(IPAddress.IsLoopback);
                if (addresses[false].Any()) return addresses[false].All(IsIPv6);
                ofLoopback ??= addresses[true].All(IsIPv6);
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                // A pod's name is published some time after the pod starts.
            }
        }
        return ofLoopback;
    }

    private static bool IsIPv6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    /// <summary>Whether this machine can reach others via IPv6 only.</summary>
    public static bool IsMachineIPv6Only()
    {
        var addresses = NetworkInterface.GetAllNetworkInterfaces().SelectMany(i => i.GetIPProperties().UnicastAddresses)
            .Select(unicast => unicast.Address).Where(address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal).ToList();
        return addresses.Count > 0 && addresses.All(IsIPv6);
    }

    /// <summary>Returns the settings that must override <paramref name="config"/>.</summary>
    /// <param name="config">The actor system's configuration.</param>
    /// <param name="advertised">The host in this node's member address.</param>
    /// <param name="isIPv6Only">Whether the members are reached via IPv6.</param>
    public static Config Overrides(Config config, string advertised, bool isIPv6Only)
    {
        var usesIPv6 = isIPv6Only || config.GetBoolean($"{Tcp}.dns-use-ipv6");
        var settings = usesIPv6 ? "dns-use-ipv6 = on\n" : "";
        var bind = BindHost(config, advertised);
        if (Text(config, "bind-hostname") is not null || ListeningSocket.IsWildcard(bind))
        {
            // Peer ports may be unauthenticated, so they are not opened to IPv6 in a cluster that does not use it.
            var host = HoconText.Quote(usesIPv6 && ListeningSocket.IsWildcard(bind) ? $"{IPAddress.IPv6Any}" : bind);
            settings += $"""
                hostname = {host}
                bind-hostname = {host}
                public-hostname = {HoconText.Quote(Text(config, "public-hostname") ?? advertised)}
                """;
        }
        return settings.Length == 0 ? ConfigurationFactory.Empty : ConfigurationFactory.ParseString($"{Tcp} {{\n{settings}\n}}");
    }

    private static string? Text(Config config, string key) => config.GetString($"{Tcp}.{key}") is { Length: > 0 } text ? text : null;
}
