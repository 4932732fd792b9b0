using System.Collections;
using Microsoft.Extensions.Configuration;

namespace AkkaPaxos.Hosting;

/// <summary>A value of the host's configuration.</summary>
/// <param name="Name">The key as the user wrote it: <c>AkkaPaxos:NodeId</c>, <c>akkapaxos.node-id</c> or a variable's name.</param>
/// <param name="Path">The key's parts.</param>
/// <param name="Value">Null for an empty section.</param>
internal sealed record ConfigurationEntry(string Name, string[] Path, string? Value)
{
    public const string Section = "AkkaPaxos";

    public bool IsVariable => Name.Contains("__", StringComparison.Ordinal);

    /// <summary>Whether the key is below a top-level section.</summary>
    public bool IsIn(string section) => Path.Length > 1 && Path[0].Equals(section, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// All values, with later ones overriding earlier ones. They are read by provider, because <see cref="IConfiguration"/> does not know
    /// that <c>READ_LEASE</c> overrides <c>ReadLease</c>.
    /// </summary>
    /// <param name="configuration">A whole configuration, or a section that stands for <c>AkkaPaxos</c>.</param>
    public static IReadOnlyList<ConfigurationEntry> Of(IConfiguration configuration) => configuration switch
    {
        IConfigurationRoot root => [.. root.Providers.SelectMany(provider =>
            provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner } ? Of(inner) : Below(provider, null))],
        IConfigurationSection section => [.. section.AsEnumerable(makePathsRelative: true).Where(pair => pair.Value is not null)
            .Select(pair => new ConfigurationEntry($"{section.Path}:{pair.Key}", [Section, .. Split(pair.Key)], pair.Value))],
        _ => [.. configuration.AsEnumerable().Where(pair => pair.Value is not null)
            .Select(pair => new ConfigurationEntry(pair.Key, Split(pair.Key), pair.Value))],
    };

    /// <summary>The environment variables of this process.</summary>
    public static IReadOnlyList<ConfigurationEntry> OfEnvironment() =>
        [.. Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .Select(variable => new ConfigurationEntry($"{variable.Key}", $"{variable.Key}".Split("__"), $"{variable.Value}"))
            .OrderBy(entry => entry.Name, StringComparer.Ordinal)];

    private static IEnumerable<ConfigurationEntry> Below(IConfigurationProvider provider, string? parent)
    {
        var isEnvironment = provider.GetType().Name == "EnvironmentVariablesConfigurationProvider";
        foreach (var child in provider.GetChildKeys([], parent).GroupBy(name => name, StringComparer.OrdinalIgnoreCase))
        {
            var key = parent is null ? child.Key : $"{parent}:{child.Key}";
            if (provider.TryGet(key, out var value))
                yield return new(isEnvironment ? key.Replace(":", "__", StringComparison.Ordinal) : key, Split(key), value);
            // Listing children costs a pass over all keys, so it is skipped for the values of others. A name is listed once per key.
            if (value is not null && child.Count() == 1 && !key.Contains("akka", StringComparison.OrdinalIgnoreCase)) continue;
            foreach (var entry in Below(provider, key)) yield return entry;
        }
    }

    private static string[] Split(string key) => key.Split(':', '.');
}
