using System.Reflection;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The node of a host that a test or a build tool runs: a cluster of one in memory, which touches no data and contacts no other node.
/// A developer's single instance is the same, but keeps its data.
/// </summary>
internal static class Sandbox
{
    public const string Key = "akkapaxos.sandbox";

    public const string SingleInstanceKey = "akkapaxos.single-instance";

    // These run the application's entry point to inspect its services, and offer no other way to detect that.
    private static readonly string[] Tools = ["GetDocument.Insider", "ef", "dotnet-swagger", "NSwag.AspNetCore.Launcher"];

    // They describe a deployment, not what the service does.
    private static readonly string[] ClusterKeys =
    [
        "accept-data-loss", "bootstrap", "join-cluster", "links", "links-port", "members", "node-id", "placement", "priority", "quorums",
        "replicas", "roles", "stop-at", "tls",
    ];

    private static readonly string[] StorageKeys = ["data-directory", "durability", "storage"];

    /// <summary>Whether a build tool runs this process. The node then starts only if the application's code asks for it.</summary>
    public static bool IsInTool { get; } = Tools.Contains(Assembly.GetEntryAssembly()?.GetName().Name);

    public static bool IsWanted(Config config) => IsInTool || HostKeys.IsOn(config, Key);

    /// <summary>Keeps a developer's setting from giving each instance of a deployment a state of its own.</summary>
    /// <exception cref="SettingException">The setting is on.</exception>
    public static void RefuseSingleInstance(Config config)
    {
        if (HostKeys.IsOn(config, SingleInstanceKey) && !IsWanted(config))
            throw new SettingException(SingleInstanceKey, $"{SingleInstanceKey} ignores the cluster and its state, so it works only in the "
                + "Development environment; remove it from a deployment, or set DOTNET_ENVIRONMENT=Development");
    }

    /// <summary>The same configuration without the deployment's settings.</summary>
    public static Config Isolate(Config config, string system, bool ownsActorSystem)
    {
        Config isolated = $$"""akkapaxos { node-id = 1, members = [{ id = 1, address = "akka://{{system}}" }] }""";
        string[] dropped = IsWanted(config) ? [.. ClusterKeys, .. StorageKeys] : ClusterKeys;
        if (IsWanted(config)) isolated = isolated.WithFallback("akkapaxos.durability = memory");
        if (ownsActorSystem) isolated = isolated.WithFallback("akka.actor.provider = local");
        foreach (var (name, value) in config.AsEnumerable().Where(section => section.Key != "akkapaxos"))
            isolated = isolated.WithFallback(value.AtKey(name));
        foreach (var (path, _) in MisplacedKeys.Leaves(["akkapaxos"], config.GetValue("akkapaxos")))
        {
            if (path.Skip(path is [_, "groups", ..] ? 3 : 1).Any(dropped.Contains)) continue;
            var value = path.Aggregate(config.Root, (section, name) => section.GetChildObject(name));
            var setting = path.SkipLast(1).Reverse().Aggregate(value.AtKey(path[^1]), (inner, name) => inner.Root.AtKey(name));
            isolated = isolated.WithFallback(setting);
        }
        return isolated;
    }
}
