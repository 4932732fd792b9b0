using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Hosting;

/// <summary>Finds the node's settings outside the section <c>AkkaPaxos</c>, where nothing reads them.</summary>
internal static partial class StrayKeys
{
    private const string NodeId = "nodeid";

    /// <summary>A key that describes a cluster; null if there is none.</summary>
    public static ConfigurationEntry? OfCluster(IEnumerable<ConfigurationEntry> entries)
    {
        var keys = Outside(entries).Select(entry => (Entry: entry, Name: KnownKeys.Fold(entry.Name))).ToList();
        return keys.Find(key => ClusterKey().IsMatch(key.Name)
            || (key.Name.EndsWith(NodeId, StringComparison.Ordinal) && int.TryParse(key.Entry.Value, out _)
                && HasAddresses($"{key.Name[..^NodeId.Length]}members"))).Entry;

        bool HasAddresses(string list) =>
            keys.Exists(key => key.Name.StartsWith(list, StringComparison.Ordinal) && MemberAddress().IsMatch(key.Entry.Value!));
    }

    /// <summary>Refuses a nested <c>AkkaPaxos</c> section and a misplaced data directory, unless the node has that setting too.</summary>
    /// <param name="entries">The host's configuration.</param>
    /// <param name="config">The node's configuration, without its defaults.</param>
    public static void Refuse(IEnumerable<ConfigurationEntry> entries, Config config)
    {
        foreach (var entry in Outside(entries))
            if (MeantKey(entry) is { } key && !config.HasPath(key))
                throw new ConfigurationException($"{entry.Name}: nothing reads this key; set {key} at the top level, or remove it");
    }

    private static IEnumerable<ConfigurationEntry> Outside(IEnumerable<ConfigurationEntry> entries) =>
        entries.Where(entry => !string.IsNullOrEmpty(entry.Value) && !entry.IsIn(ConfigurationEntry.Section));

    // Dots do not separate sections here, because log categories such as AkkaPaxos.Gateway are no settings.
    private static string? MeantKey(ConfigurationEntry entry) =>
        DataDirectoryKey().IsMatch(KnownKeys.Fold(entry.Name)) ? "akkapaxos.data-directory"
        : entry.Name.Split([":", "__"], StringSplitOptions.None).SkipWhile(part => KnownKeys.Fold(part) != "akkapaxos").ToArray()
            is [_, var name, ..] ? HostKeys.Known.Respell($"akkapaxos.{name}") : null;

    // Such as Paxos:NodeId or AKKAPAXOS_NODE_ID.
    [GeneratedRegex(@"pax[a-z]{0,3}(nodeid|members\d*(id|address)?)$")]
    private static partial Regex ClusterKey();

    [GeneratedRegex("paxosdatadir(ectory)?$")]
    private static partial Regex DataDirectoryKey();

    [GeneratedRegex(@"^[^/@\s]+:\d+$|akka(\.\w+)+://")]
    private static partial Regex MemberAddress();
}
