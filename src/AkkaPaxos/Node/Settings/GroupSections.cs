using Akka.Configuration;
using Akka.Configuration.Hocon;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Node;

/// <summary>Reads <c>akkapaxos.groups</c> from a configuration that may still be incomplete.</summary>
internal static class GroupSections
{
    private const string DefaultCountPath = "akkapaxos-derived.has-default-count";

    public static IReadOnlyList<string> Names(Config config) =>
        config.HasPath("akkapaxos.groups") ? Section.Of(config, "akkapaxos.groups").Names() : [];

    /// <param name="group">Null for the default group.</param>
    public static string PathOf(string? group) => group is null ? "akkapaxos" : $"akkapaxos.groups.{HoconText.Key(group)}";

    public static bool IsPlaced(Config config, string group) => config.HasPath($"{PathOf(group)}.replicas");

    /// <summary>Whether the user has not set a group's <c>count</c>, which is then <see cref="Placement.DefaultCount.Assumed"/>.</summary>
    public static bool HasDefaultCount(Config config, string group) => config.HasPath($"{DefaultCountPath}.{HoconText.Key(group)}");

    /// <summary>Makes <see cref="HasDefaultCount"/> true for a group.</summary>
    public static Config WithDefaultCount(Config config, string group) =>
        ConfigurationFactory.ParseString($"{DefaultCountPath}.{HoconText.Key(group)} = on").WithFallback(config);

    /// <summary>Replaces the <c>count</c> of each group that <see cref="HasDefaultCount"/>.</summary>
    public static Config WithCounts(Config config, Func<string, int> countOf) => Names(config).Where(name => HasDefaultCount(config, name))
        .Aggregate(config, (all, name) => ConfigurationFactory.ParseString($"{PathOf(name)}.count = {countOf(name)}").WithFallback(all));

    public static bool HasMembers(Config config, string? group) =>
        config.GetValue($"{PathOf(group)}.members") is { } members && members.Values.Any(part => part is not HoconArray { Count: 0 });
}
