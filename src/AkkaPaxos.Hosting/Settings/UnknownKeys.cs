using System.Reflection;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting;

/// <summary>Refuses keys below <c>akkapaxos</c> that nothing reads.</summary>
internal static class UnknownKeys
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
        .WithFallback("""akkapaxos { journal-log.directory = "", groups = "" }"""), Ours);

    /// <exception cref="UnknownKeyException">A key is unknown.</exception>
    public static void Refuse(Config config, Policy policy)
    {
        if (!config.HasPath(Ours)) return;
        foreach (var (path, _) in MisplacedKeys.Leaves([Ours], config.GetValue(Ours)))
        {
            var (group, names) = path is [_, "groups", _, _, ..] ? (path[..3], path[3..]) : (path[..1], path[1..]);
            if (path is [_] or [_, "groups", _] or [_, "groups", _, "count" or "replicas"] || IsRead(names, config, policy)) continue;
            var nearest = group.Length > 1 && names is [var name]
                && Array.Find(["count", "replicas"], own => KnownKeys.IsTypo(name, own)) is { } meant
                ? $".{meant}" : Known.Nearest(HoconText.Join([Ours, .. names]))[Ours.Length..];
            throw new UnknownKeyException(HoconText.Join(path), HoconText.Join(group) + nearest);
        }
    }

    private static bool IsRead(string[] names, Config config, Policy policy)
    {
        var (key, section) = (HoconText.Join([Ours, .. names]), HoconText.Join([Ours, names[0]]));
        // MisplacedKeys judges other spellings of known keys.
        if (Known.Respell(key) is not null || RetiredKeys.Contains(key) || names[0] == "role") return true;
        if (Plugins.Contains(names[0])) return !IsTypo(key);
        if (Known.Contains(section)) return false;
        if (Packages.Any(package => package.Section == names[0]) || config.HasPath($"{Ours}.role.{HoconText.Key(names[0])}")) return true;
        // A host may convert the section that it binds to PaxosOptions into HOCON as well.
        return policy == Policy.AllowOwnSections && (KnownKeys.Fold(key) is "akkapaxosjournal" or "akkapaxosinmemory"
            || (names.Length > 1 && (Known.Respell(section) is not null || !IsTypo(section))));
    }

    private static bool IsTypo(string key) => KnownKeys.IsTypo(NameOf(key), NameOf(Known.Nearest(key)));

    private static string NameOf(string key) => key[(key.LastIndexOf('.') + 1)..];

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
internal sealed class UnknownKeyException(string key, string nearest) : ConfigurationException(Describe(key, nearest))
{
    public string Key => key;

    public string Nearest => nearest;

    public static string Describe(string key, string nearest) => $"{key}: unknown key; the closest match is {nearest}";
}
