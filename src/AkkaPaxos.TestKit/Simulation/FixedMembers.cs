using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Spares an <see cref="ILogReplica"/> the faults that only a membership change could repair.</summary>
internal static class FixedMembers
{
    /// <summary>The kinds of fault that these roles cannot tolerate.</summary>
    public static IReadOnlyList<string> FaultsExcludedBy(IReadOnlyDictionary<string, Type> roles) =>
        roles.GetValueOrDefault("replica")?.IsAssignableTo(typeof(ILogReplica)) == true
            ? ["lost-disk", "reconfiguration", "rolled-back-disk"] : [];

    /// <summary>The settings without those faults, and so without spare nodes.</summary>
    public static SimulationSettings Adapt(SimulationSettings settings) => FaultsExcludedBy(settings.Roles) is [_, ..] excluded
        ? settings with { Reconfigurations = null, Without = settings.Without.Union(excluded).ToHashSet() }
        : settings;
}
