using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting;

/// <summary>Lengthens the leader timeout, and with it the master's lease, in the groups of master services.</summary>
internal static class MasterLeases
{
    private const string Node = "akkapaxos";
    private const string Lease = "leader.read-lease";
    private const string Timeout = "leader.timeout";

    // With the default timeout, a pause of a quarter of a second would interrupt the job.
    private static readonly TimeSpan MasterTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The settings that must override <paramref name="config"/>.</summary>
    /// <param name="config">The node's configuration, with its defaults.</param>
    /// <param name="user">Tells a value that equals its default from one that is not set.</param>
    /// <param name="builder">Has the master services.</param>
    public static Config Settings(Config config, HostSettings user, PaxosBuilder builder)
    {
        var names = GroupSections.Names(config);
        Dictionary<string, string> settings = [];
        var defaultName = config.GetString($"{Node}.group");
        foreach (var (given, service) in builder.MasterServices)
        {
            var name = given ?? defaultName;
            var isDefault = name == defaultName && !names.Contains(name); // a placed default group is one of the named ones
            if (isDefault ? config.GetString($"{Node}.state-machine") is not { Length: > 0 } : !names.Contains(name))
                throw new ConfigurationException($"AddMasterService<{service.Name}>: there is no "
                    + $"{(isDefault ? "default group" : $"group {name}")}; add it with AddStateMachine"
                    + (names.Count > 0 ? $", or name one of {string.Join(", ", names)}" : ""));
            var group = isDefault ? Node : GroupSections.PathOf(name);
            if (IsSet(group, Timeout) || SectionOf(group, Lease).DurationOrOff(Lease) > TimeSpan.Zero) continue;
            var longest = SectionOf(group, $"{Timeout}-max").Duration($"{Timeout}-max");
            settings[$"{group}.{Timeout}"] = Text(longest < MasterTimeout ? longest : MasterTimeout);
        }
        // Named groups would inherit what the default group got.
        if (settings.ContainsKey($"{Node}.{Timeout}"))
            foreach (var group in names.Select(GroupSections.PathOf))
                settings.TryAdd($"{group}.{Timeout}", SectionOf(group, Timeout).Text(Timeout));
        return settings.Count == 0 ? Config.Empty : string.Join('\n', settings.Select(s => $"{s.Key} = {HoconText.Quote(s.Value)}"));

        Section SectionOf(string group, string key) => Section.Of(config, config.HasPath($"{group}.{key}") ? group : Node);

        bool IsSet(string group, string key) => user.Config.HasPath($"{group}.{key}") || user.Config.HasPath($"{Node}.{key}")
            || SectionOf(group, key).Text(key) != PaxosSettings.DefaultConfig().GetString($"{Node}.{key}");
    }

    private static string Text(TimeSpan duration) => FormattableString.Invariant($"{duration.TotalMilliseconds:0.####}ms");
}
