namespace AkkaPaxos.TestKit;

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

    /// <inheritdoc cref="SimulatorOptions.FailOnUnsavedChange"/>
    public bool FailOnUnsavedChange { get; init; }
}
