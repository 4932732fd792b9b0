using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit;

/// <summary>The options of <see cref="Simulator"/>.</summary>
public sealed record SimulatorOptions
{
    /// <summary>The seed of the first run; each further run has the next one. The default is 1.</summary>
    public int Seed { get; init; } = 1;

    /// <summary>The number of runs, each with a new cluster. The default is 10.</summary>
    public int Runs { get; init; } = 10;

    /// <summary>The number of generated commands in a run. The default is 100.</summary>
    public int Commands { get; init; } = 100;

    /// <summary>
    /// Must return true after every command, timer and upgrade; null for none. For entities, it gets the one that may have changed.
    /// </summary>
    public Func<StateView, bool>? Invariant { get; init; }

    /// <summary>The ids among which each command's entity is drawn, if the class is a <see cref="ReplicatedEntity"/>.</summary>
    public IReadOnlyList<string> EntityIds { get; init; } = ["a", "b", "c"];

    /// <summary>
    /// An older version at which the first half of the commands runs, as during a rolling deployment; null to start at the class's version.
    /// </summary>
    public int? UpgradeFrom { get; init; }

    /// <summary>
    /// Creates the class that is deployed today; null for none. The run then deploys the new class node by node on a placed group, with
    /// callers and replicas of both releases. Of <see cref="Faults"/>, only those of messages apply.
    /// </summary>
    public Func<ReplicatedStateMachine>? PreviousRelease { get; init; }

    /// <summary>
    /// Creates a model for each run; null for none. The model gets every command that succeeds, in log order and as it was generated, and
    /// returns the result that it must have. It also gets the commands of timers.
    /// </summary>
    public Func<Func<LoggedCommand, object?>>? Model { get; init; }

    /// <summary>Returns the faults for a seed. The default is <see cref="SimulationSettings.Swarm"/>, a random subset.</summary>
    public Func<int, SimulationSettings> Faults { get; init; } = SimulationSettings.Swarm;
}

/// <summary>The options of <see cref="Simulator"/> for a <see cref="TestApplication"/>.</summary>
public sealed record ApplicationSimulatorOptions
{
    /// <inheritdoc cref="SimulatorOptions.Seed"/>
    public int Seed { get; init; } = 1;

    /// <inheritdoc cref="SimulatorOptions.Runs"/>
    public int Runs { get; init; } = 10;

    /// <inheritdoc cref="SimulatorOptions.Commands"/>
    public int Commands { get; init; } = 100;

    /// <summary>The number of groups that each class of entities is spread over. The default is 2.</summary>
    public int Groups { get; init; } = 2;

    /// <summary>The highest version of any class during the first half of the commands; null to start each at its own version.</summary>
    public int? UpgradeFrom { get; init; }
}
