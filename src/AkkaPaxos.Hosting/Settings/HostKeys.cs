using System.Reflection;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting;

/// <summary>The keys that a host knows, and the unknown ones that it tolerates.</summary>
internal static class HostKeys
{
    private const string Ours = "akkapaxos";

    // Akka reads further keys in the sections of plugins and dispatchers, so only typos of ours are refused there.
    private static readonly string[] Plugins = ["dispatcher", "journal-log", "journal-log-query", "replica-dispatcher", "snapshot-store"];

    // These packages have sections of their own, which are checked if the service references the package.
    private static readonly (string Section, string Assembly)[] Packages = [("gateway", "AkkaPaxos.Gateway"), ("kv", "AkkaPaxos.Kv")];

    public enum Policy
    {
        RefuseAll,

        /// <summary>Allows sections that resemble none of ours, and the keys of <c>akkapaxos node</c>, which may share a file.</summary>
        AllowOwnSections,
    }

    /// <summary>The keys of the node and of the packages that the service references.</summary>
    public static KnownKeys Known { get; } = new(Packages.SelectMany(package => DefaultsOf(package.Assembly))
        .Aggregate(PaxosSettings.DefaultConfig(), (known, more) => known.WithFallback(more))
        .WithFallback("""
            akkapaxos { journal-log.directory = "", groups = "" }
            akkapaxos { sandbox = off, single-instance = off, override-remoting = off, separate-state = off }
            """), Ours);

    /// <summary>Reads a switch that only a host has.</summary>
    public static bool IsOn(Config config, string key) => config.HasPath(key) && Section.Of(config, Ours).Switch(KnownKeys.NameOf(key));

    /// <exception cref="UnknownKeyException">A key is unknown.</exception>
    public static void Refuse(Config config, Policy policy)
    {
        if (!config.HasPath(Ours)) return;
        foreach (var (path, _) in MisplacedKeys.Leaves([Ours], config.GetValue(Ours)))
            if (UnknownKey.Find(path, config, Known) is { } unknown && !IsTolerated(unknown, policy))
                throw new UnknownKeyException(unknown);
    }

    private static bool IsTolerated(UnknownKey unknown, Policy policy)
    {
        var (names, key, section) = (unknown.Names, unknown.NodeKey, unknown.NodeSection);
        // MisplacedKeys judges other spellings of known keys.
        if (Known.Respell(key) is not null) return true;
        if (Plugins.Contains(names[0])) return !IsTypo(key);
        if (Known.Contains(section)) return false;
        if (Packages.Any(package => package.Section == names[0])) return true;
        // A host may convert the section that it binds to PaxosOptions into HOCON as well.
        return policy == Policy.AllowOwnSections && (KnownKeys.Fold(key) is "akkapaxosjournal" or "akkapaxosinmemory"
            || (names.Length > 1 && (Known.Respell(section) is not null || !IsTypo(section))));
    }

    private static bool IsTypo(string key) => KnownKeys.IsTypo(KnownKeys.NameOf(key), KnownKeys.NameOf(Known.Nearest(key)));

    private static IEnumerable<Config> DefaultsOf(string package)
    {
        try
        {
            var assembly = Assembly.Load(package);
            return assembly.GetManifestResourceNames().Where(name => name.EndsWith("reference.conf", StringComparison.Ordinal))
                .Select(name => ConfigurationFactory.FromResource(name, assembly));
        }
        catch (FileNotFoundException)
        {
            return [];
        }
    }
}

/// <summary>Nothing reads a key.</summary>
internal sealed class UnknownKeyException(UnknownKey unknown) : ConfigurationException(UnknownKey.Describe(unknown.Key, unknown.Nearest))
{
    public UnknownKey Unknown => unknown;
}
