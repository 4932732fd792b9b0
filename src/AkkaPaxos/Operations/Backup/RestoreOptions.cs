using Akka.Actor.Setup;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos;

/// <summary>Options of a restore or recovery. Use the same values for every node: nodes with different ones refuse each other.</summary>
public sealed record RestoreOptions
{
    /// <summary>Creates the state machines; null to call their parameterless constructors.</summary>
    public StateMachineSetup? StateMachines { get; init; }

    /// <summary>
    /// The configured groups to restore; null for all. The others start empty. For a file that does not record its group, name that group.
    /// </summary>
    public IReadOnlyCollection<string>? Groups { get; init; }

    /// <summary>For a recovery, the data directories of the other surviving nodes. Each group gets all that its disks have.</summary>
    public IReadOnlyCollection<string>? OtherDirectories { get; init; }

    /// <summary>
    /// A backup of the same cluster. It supplies the groups that a partial backup lacks, or of which no disk has as recent a replica.
    /// </summary>
    public string? Backup { get; init; }

    /// <summary>The groups to take from <see cref="Backup"/> even if the source has them. They lose their later writes.</summary>
    public IReadOnlyCollection<string>? RolledBackGroups { get; init; }

    /// <summary>
    /// The entity types to regroup, each with its new number of groups; null for none. A type with a member list must be configured with
    /// that number. It needs the types' classes, which must derive from <c>ReplicatedEntity</c>.
    /// </summary>
    public IReadOnlyDictionary<string, int>? Regroup { get; init; }

    /// <summary>
    /// How many leader elections' epochs to skip, so that new epochs are higher than any of the old cluster; at least 1. Up to 250,000 more
    /// are skipped by the age of the source, so that a later restore of it gets higher epochs.
    /// </summary>
    public long EpochIncrement { get; init; } = Consensus.History.SkippedRounds;

    /// <summary>
    /// How far to raise the revision of a key-value store, which also compacts its history; 0 keeps both. Unless you set it, the revision
    /// also rises with the clock, so that a later restore of the same source gets higher ones.
    /// </summary>
    public long RevisionIncrement
    {
        get;
        init
        {
            field = value;
            RaisesRevisionByClock = false;
        }
    } = 1_000_000_000;

    internal bool RaisesRevisionByClock { get; init; } = true;

    /// <summary>The time of the restore. Nodes may differ in it.</summary>
    internal DateTimeOffset Now { get => field == default ? DateTimeOffset.UtcNow : field; init; }

    /// <summary>A name that becomes part of the new cluster's identity; null for none.</summary>
    internal string? ClusterToken { get; init; }

    /// <summary>For a recovery that numbers the members again, the new id of the surviving node; otherwise null.</summary>
    internal NodeId? SurvivorId { get; init; }

    /// <summary>Whether the operator has asked to drop the other members, so that this needs no warning.</summary>
    internal bool DropsMembers { get; init; }

    /// <summary>Verifies the node's stores, and returns the setup that their plugins need; null if they need none.</summary>
    internal Func<Config, NodeSettings, ActorSystemSetup>? OpenStores { get; init; }

    /// <summary>The setup that the stores' plugins need if there is no <see cref="OpenStores"/>.</summary>
    internal ActorSystemSetup Setup { get; init; } = ActorSystemSetup.Empty;

    /// <summary>The host's name in a <see cref="JournalClaim"/>; null if it is unknown, and the stores count as the node's.</summary>
    internal string? Service { get; init; }

    /// <summary>What to do if a state does not fit the configured class, as the end of a message.</summary>
    internal string WrongClassAdvice { get; init; } = "use the classes, release and settings that the old cluster ran with";
}

/// <summary>What a restore or recovery has written.</summary>
/// <param name="DataDirectory">The full path of the node's data directory.</param>
/// <param name="Node">The node.</param>
/// <param name="Groups">The groups that the directory now holds. Of those with <c>replicas</c>, it has only its share.</param>
/// <param name="RequiredNodes">
/// The nodes whose directories must be filled from the same source. Any other member starts with an empty directory, and joins.
/// </param>
/// <param name="Warnings">What was left out or could not be verified, one line each.</param>
public sealed record RestoreResult(string DataDirectory, NodeId Node, IReadOnlyList<RestoredGroup> Groups,
    IReadOnlyList<NodeId> RequiredNodes, IReadOnlyList<string> Warnings)
{
    /// <summary>The full path of the file or the surviving directory.</summary>
    internal string Source { get; init; } = "";

    /// <summary>Whether the source is a surviving directory.</summary>
    internal bool IsRecovery { get; init; }

    /// <summary>Whether it has replaced earlier data in the node's external stores.</summary>
    internal bool IsInPlace { get; init; }

    /// <summary>The members of all restored groups.</summary>
    internal IReadOnlyList<Member> Members { get; init; } = [];

    /// <summary>Lines about what the node needs in order to find and open its data.</summary>
    internal IReadOnlyList<string> Notes { get; init; } = [];
}

/// <summary>One group that was restored or recovered.</summary>
/// <param name="Name">Its name in the new cluster.</param>
/// <param name="SlotOut">The state includes every slot below this one.</param>
/// <param name="Bytes">The size of the state.</param>
/// <param name="ReplayedSlots">How many accepted slots a recovery has executed from the source's journal.</param>
/// <param name="Revision">The lowest revision at which a key-value store continues, if it was raised; otherwise null.</param>
public sealed record RestoredGroup(string Name, long SlotOut, long Bytes, long ReplayedSlots, long? Revision)
{
    /// <summary>The full path of the file or the surviving directory that it was taken from.</summary>
    public string Source { get; init; } = "";

    /// <summary>The time of the last slot that it includes; null if that is unknown.</summary>
    public DateTimeOffset? LastWrite { get; init; }
}
