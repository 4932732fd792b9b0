using Akka.Configuration;
using Akka.Configuration.Hocon;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Node;

/// <summary>Reads <c>akkapaxos.groups</c> from a configuration that may still be incomplete.</summary>
internal static class GroupSections
{
    public static IReadOnlyList<string> Names(Config config) =>
        config.HasPath("akkapaxos.groups") ? Section.Of(config, "akkapaxos.groups").Names() : [];

    /// <param name="group">Null for the default group.</param>
    public static string PathOf(string? group) => group is null ? "akkapaxos" : $"akkapaxos.groups.{HoconText.Key(group)}";

    public static bool IsPlaced(Config config, string group) => config.HasPath($"{PathOf(group)}.replicas");

    public static bool HasMembers(Config config, string? group) =>
        config.GetValue($"{PathOf(group)}.members") is { } members && members.Values.Any(part => part is not HoconArray { Count: 0 });
}
