using System.Runtime.Serialization;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.StateMachine;

/// <summary>The group's state needs another release of the state machine than this node runs. Nothing is wrong with its data.</summary>
internal sealed class UnsupportedVersionException : PaxosException
{
    public UnsupportedVersionException(string message) : base(message) { }

    private UnsupportedVersionException(SerializationInfo info, StreamingContext context) : base(info, context) { }

    public UnsupportedVersionException(int needed, int supported)
        : this($"the group needs version {needed} of its state machine, but this release supports only version {supported}; the data is "
            + $"intact, so deploy a release with version {needed} or higher")
    {
    }
}

/// <summary>The part of the replicated state that upgrade records change (<see cref="IVersionedStateMachine"/>).</summary>
/// <remarks>
/// Invariant: each target is attempted at most once. Nodes may run different fixes for a failed upgrade under one version, so a second
/// attempt could succeed on some of them only.
/// </remarks>
/// <param name="application">The state machine.</param>
internal sealed class GroupVersion(IStateMachine application)
{
    /// <summary>The <see cref="Command.Client"/> of upgrade records, whose sequence is the target version.</summary>
    public const long Client = -1;

    /// <summary>The sequence of the record of revision 1. Those of later revisions count down from it, and higher ones are times.</summary>
    public const long FirstRevisionSequence = 1L << 32;

    /// <summary>The revision that defers the removal of deleted rows, and has the memory alarm.</summary>
    public const int MaintenanceRevision = 2;

    /// <summary>The revision that parks failed work, and lets accepted work wait for room (X2).</summary>
    public const int ParkingRevision = 2;

    /// <summary>The revision that gives an absent property its initializer also with a source-generated JSON contract (U3).</summary>
    public const int InitializerRevision = 2;

    /// <summary>The revision that tracks the outcomes of effects (X3), converts messages, and fences a replaced history.</summary>
    public const int OutcomeRevision = 3;

    /// <summary>The revision that keeps no id with an abandoned effect, can drop removed properties, and reports a closed inbox.</summary>
    public const int ErasureRevision = 4;

    /// <summary>The revision in which parked work never expires (X2), and idempotency keys outlast outages and changes of format.</summary>
    public const int RetentionRevision = 5;

    public const int LatestRevision = RetentionRevision;

    /// <summary>
    /// The rules by which a typed state machine executes commands. Revision 0 is that of release 6e401e89. Revision 1, of release 9942fe50,
    /// verifies values and encodes them alike on every machine. Until all members support a revision, and when it replays older slots, a
    /// replica must reproduce the states and results of the earlier one.
    /// </summary>
    public int Revision { get; private set; }

    /// <summary>The highest version that the state machine supports.</summary>
    public int Supported { get; } = SupportedBy(application);

    /// <summary>The group's version.</summary>
    public int Current { get; private set; } = 1;

    /// <summary>The highest target of an upgrade record. It exceeds <see cref="Current"/> if that upgrade was rolled back.</summary>
    public int Attempted { get; private set; } = 1;

    /// <summary>Why the last upgrade was rolled back, or null. It may differ between nodes, so it is in no checksum.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The highest version that a state machine supports.</summary>
    public static int SupportedBy(IStateMachine machine) =>
        machine is IVersionedStateMachine versioned ? Math.Max(1, versioned.Version) : 1;

    /// <summary>The record that upgrades the group to a version.</summary>
    public static Command RecordOf(int target, bool verifiesValues = false) =>
        new(Client, target, 0, verifiesValues ? new byte[] { 1 } : []);

    /// <summary>The record that raises <see cref="Revision"/>. An earlier release takes it for an unknown version, and stops.</summary>
    public static Command RevisionRecord(int revision) => new(Client, FirstRevisionSequence + 1 - revision, 0, default);

    /// <summary>Whether executing an upgrade record would change nothing.</summary>
    public bool Covers(Command record) => RevisionOf(record) is > 0 and var revision ? revision <= Revision : record.Sequence <= Attempted;

    // 0 if it is no record of a revision that this release knows.
    private static int RevisionOf(Command record) =>
        FirstRevisionSequence + 1 - record.Sequence is > 0 and <= LatestRevision and var revision ? (int)revision : 0;

    /// <summary>Executes an upgrade record.</summary>
    /// <exception cref="UnsupportedVersionException">The state machine does not support its target.</exception>
    public void Execute(Command record, AppliedAt at)
    {
        Revision = Math.Max(Revision, RevisionOf(record));
        if (Covers(record)) return;
        var target = (int)Math.Min(record.Sequence, int.MaxValue);
        if (target > Supported) throw new UnsupportedVersionException(target, Supported);
        try
        {
            var upgraded = at with { Version = target, VerifiesUpgrade = !record.Operation.IsEmpty };
            ((IVersionedStateMachine)application).Upgrade(Current, upgraded);
            (Current, Failure) = (target, null);
        }
        catch (UpgradeRolledBackException e)
        {
            Failure = e;
        }
        Attempted = target;
    }

    public void Save(Proto.State state)
    {
        state.Revision = Revision;
        if (Attempted == 1) return;
        (state.MachineVersion, state.AttemptedVersion, state.UpgradeFailure) = (Current, Attempted, Failure?.Message ?? "");
    }

    /// <exception cref="UnsupportedVersionException">The state machine does not support the saved version.</exception>
    public void Restore(Proto.State state)
    {
        if (state.MachineVersion > Supported) throw new UnsupportedVersionException(state.MachineVersion, Supported);
        (Current, Attempted) = (Math.Max(1, state.MachineVersion), Math.Max(1, state.AttemptedVersion));
        Revision = state.Revision;
        Failure = Attempted > Current ? new UpgradeRolledBackException(state.UpgradeFailure, null) : null;
    }
}

/// <summary>An upgrade of a group's state machine to <paramref name="Version"/>, at the log's <paramref name="Time"/>.</summary>
internal sealed record ExecutedUpgrade(int Version, DateTimeOffset Time);
