using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Derives the id and member list of a node with placed groups from its address and data directory.</summary>
internal static class PlacedIdentity
{
    private const string DrawnKey = "akkapaxos-derived.is-id-drawn";

    /// <summary>Whether <see cref="WithIdentity"/> has drawn the id, because the node's directory is new.</summary>
    public static bool IsDrawn(Config config) => config.GetBoolean(DrawnKey);

    /// <summary>Makes a node without a member list its own only member, and finds its <see cref="NodeIdentity"/>.</summary>
    /// <exception cref="SettingException">Some group needs a member list, or the address cannot identify a node.</exception>
    public static Config WithIdentity(Config config, Address address)
    {
        if (!PlacementDefaults.IsWanted(config)) return config;
        // A host may add its journal after the node.
        if (IsDrawn(config) && !IsItsDirectory(config)) return WithId(config, $"{NodeIdentity.OfAddress(Text(address))}", address);
        if (GroupSections.HasMembers(config, group: null)) return config;
        var unplaced = config.GetString("akkapaxos.state-machine") is { Length: > 0 } ? "the default group" : GroupSections.Names(config)
            .FirstOrDefault(name => !GroupSections.IsPlaced(config, name) && !GroupSections.HasMembers(config, name));
        if (unplaced is not null)
            throw new SettingException("akkapaxos.members",
                $"akkapaxos.members is not set, but {unplaced} has no replicas and so needs it; list every node that runs that group, or "
                + "give it replicas");
        if (address is not { Host.Length: > 0, Port: > 0 })
            throw new SettingException("akka.remote.dot-netty.tcp.hostname", "groups with replicas need a fixed network address; set "
                + "akka.remote.dot-netty.tcp.hostname and akka.remote.dot-netty.tcp.port, and akka.cluster.seed-nodes; only in the "
                + "Development environment, to run one instance of a service instead, set akkapaxos.single-instance = on");
        if (config.GetString("akkapaxos.node-id") is { } set and not "0") return WithId(config, set, address);
        var id = FindId(config, Text(address)) ?? (IsItsDirectory(config) ? null : NodeIdentity.OfAddress(Text(address)));
        return WithId(config, $"{id ?? NodeIdentity.Draw()}", address, isDrawn: id is null);
    }

    private static Config WithId(Config config, string id, Address address, bool isDrawn = false) => ConfigurationFactory.ParseString($$"""
        akkapaxos.node-id = {{HoconText.Quote(id)}}
        akkapaxos.members = [{ id = {{HoconText.Quote(id)}}, address = {{HoconText.Quote(Text(address))}} }]
        {{DrawnKey}} = {{(isDrawn ? "on" : "off")}}
        """).WithFallback(config);

    private static string Text(Address address) => $"{RemotingAddress.Canonical(address)}";

    // Any other node has nothing to lose with its directory, or needs the same id again to find its rows in the application's journal.
    private static bool IsItsDirectory(Config config)
    {
        var section = SectionOf(config);
        var hasJournal = config.GetString("akka.persistence.journal.plugin") is { Length: > 0 } and not "akka.persistence.journal.inmem";
        return section.Text("durability") != "memory" && PlacementSettings.IsHost(config)
            && (!hasJournal || section.Text("storage").Equals("own", StringComparison.OrdinalIgnoreCase));
    }

    private static Section SectionOf(Config config) => Section.Of(config.WithFallback(PaxosSettings.DefaultConfig()), "akkapaxos");

    /// <summary>The address that an actor system with this name and configuration will have; it has no host if none is set.</summary>
    public static Address AddressIn(Config config, string system) =>
        (Tcp(config, "public-hostname") ?? Tcp(config, "hostname")) is { } host
        && int.TryParse(Tcp(config, "public-port") ?? Tcp(config, "port"), out var port)
            ? new Address(RemotingAddress.ProtocolOf(config), system, host.Contains(':') && host[0] != '[' ? $"[{host}]" : host, port)
            : new Address("akka", system);

    private static NodeId? FindId(Config config, string address)
    {
        var section = SectionOf(config);
        if (section.Text("durability") == "memory") return null;
        return section.DirectoryPath("data-directory") is { Length: > 0 } directory
            ? NodeIdentity.InDirectory(DataLocation.Resolve(directory), address)
            : NodeIdentity.InDefaultDirectory(DataLocation.DefaultParent, address, GroupSections.Names(config));
    }

    private static string? Tcp(Config config, string key) =>
        config.GetString($"akka.remote.dot-netty.tcp.{key}") is { Length: > 0 } value and not "0" ? value : null;
}
