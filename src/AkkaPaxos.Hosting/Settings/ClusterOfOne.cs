using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The node of a host without a node id and members: node 1, with no network address. It opens no port, so it collides with no other
/// service. It records an address when it first starts with one, and can then be joined.
/// </summary>
/// <remarks>A node that was meant to be one of several must never run like this, because it would accept writes on its own.</remarks>
internal static class ClusterOfOne
{
    private const string NodeId = "akkapaxos.node-id";
    private const string Members = "akkapaxos.members";
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly string[] NeededRoles = ["acceptor", "leader", "replica"];

    /// <summary>The settings that make the node a cluster of one; empty if the configuration describes a cluster.</summary>
    /// <exception cref="ConfigurationException">The configuration describes a cluster only in part.</exception>
    public static Config Settings(Config config, HostSettings user, IReadOnlyList<ConfigurationEntry> entries, string system)
    {
        var hasId = user.Has(NodeId) || config.GetString(NodeId) is not (null or "0");
        var hasMembers = GroupSections.HasMembers(config, group: null)
            || GroupSections.Names(config).Any(name => config.HasPath($"{GroupSections.PathOf(name)}.members"));
        if (hasId && !hasMembers)
            throw new SettingException(Members, $"{NodeId} is set, but {Members} is not; list every node, like "
                + "AkkaPaxos:Members:1 = 10.0.0.1:4053, or remove both for a cluster of one");
        if (hasId || hasMembers || user.Has(Members)) return Config.Empty;
        if (StrayKeys.OfCluster(entries) is { } stray)
            throw new ConfigurationException($"{stray.Name}: nothing reads this key, so the node would run as a cluster of one; set "
                + $"{NodeId} and {Members}, or remove it");
        return $$"""akkapaxos { node-id = 1, members = [{ id = 1, address = "akka://{{system}}" }] }""";
    }

    /// <summary>Whether a node has no network address.</summary>
    public static bool Is(NodeSettings node) => !HasHost(node.Address);

    /// <summary>Refuses settings that leave work to other nodes, because a cluster of one has none.</summary>
    public static void RequireSelfSufficient(PaxosSettings group)
    {
        if (HasHost(group.Address)) return;
        if (NeededRoles.Except(group.Roles).FirstOrDefault() is { } missing)
            throw group.Wrong("roles", $" lacks {missing}, which a cluster of one needs; remove the setting");
        if (group.Protocol.LeaderPriority == 0)
            throw group.Wrong("leader.priority", " is 0, so a cluster of one would have no leader; remove the setting");
    }

    /// <summary>
    /// Compares a group's stored members with its settings. A former cluster of one records the address that it has now, and a member of
    /// a larger cluster whose settings are missing stops.
    /// </summary>
    public static async Task ReconcileAsync(Paxos group, ILogger log, CancellationToken stopping)
    {
        var settings = group.Settings;
        var isAlone = !HasHost(settings.Address);
        if (settings.NodeId.Value != 1 || !settings.Roles.Contains("replica")) return;
        try
        {
            // Until the node has read its disk, the members are the configured ones.
            while (!LacksSettings() && await group.Runtime.ProbeRead(stopping).ConfigureAwait(false) is not null)
            {
                if (group.Failed.IsCompleted) return;
                await Task.Delay(PollInterval, stopping).ConfigureAwait(false);
            }
            if (LacksSettings())
                group.Runtime.Fail(new("AkkaPaxos:NodeId and AkkaPaxos:Members are not set, but its data belongs to a cluster "
                    + $"of the nodes {string.Join(", ", settings.Membership.Latest.Ids)}; set them"));
            if (isAlone || settings.Membership.Latest.Find(settings.NodeId) is not { } self || HasHost(self.Address)) return;
            await group.Reconfigure([new(MemberChangeKind.Update, self.Id, settings.Address)], cancellation: stopping)
                .ConfigureAwait(false);
            log.LogInformation("group {Group} was a cluster of one and is now at {Address}; add nodes with `akkapaxos member add`",
                settings.Group, settings.Address);
        }
        catch (OperationCanceledException)
        {
            // The next start tries again.
        }
        catch (Exception e) when (e is PaxosException or ArgumentException)
        {
            log.LogWarning("group {Group} could not record the address {Address}: {Reason}; restart the node to try again",
                settings.Group, settings.Address, e.Message);
        }

        bool LacksSettings() => isAlone && settings.Membership.Members.Count > 1;
    }

    private static bool HasHost(string address) => Address.Parse(address).Host is not null;
}
