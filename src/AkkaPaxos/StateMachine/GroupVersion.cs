using AkkaPaxos.Consensus;

namespace AkkaPaxos.StateMachine;

/// <summary>The group's state needs another release of the state machine than this node runs. Nothing is wrong with its data.</summary>
internal sealed class UnsupportedVersionException(string message) : PaxosException(message)
{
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

    /// <summary>The record that sets <see cref="IsRevised"/>. Release 6e401e89 takes it for a version that it lacks, and stops.</summary>
    public static Command RevisionRecord { get; } = new(Client, 1L << 32, 0, default);

    /// <summary>
    /// Whether a typed state machine follows the current rules, which verify values and encode them alike on every machine. Until all
    /// members support them, and when it replays older slots, it must reproduce the states and results of release 6e401e89.
    /// </summary>
    public bool IsRevised { get; private set; }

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

    /// <summary>Whether executing an upgrade record would change nothing.</summary>
    public bool Covers(Command record) => record.Sequence == RevisionRecord.Sequence ? IsRevised : record.Sequence <= Attempted;

    /// <summary>Executes an upgrade record.</summary>
    /// <exception cref="UnsupportedVersionException">The state machine does not support its target.</exception>
    public void Execute(Command record, AppliedAt at)
    {
        IsRevised |= record.Sequence == RevisionRecord.Sequence;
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
        state.IsRevised = IsRevised;
        if (Attempted == 1) return;
        (state.MachineVersion, state.AttemptedVersion, state.UpgradeFailure) = (Current, Attempted, Failure?.Message ?? "");
    }

    /// <exception cref="UnsupportedVersionException">The state machine does not support the saved version.</exception>
    public void Restore(Proto.State state)
    {
        if (state.MachineVersion > Supported) throw new UnsupportedVersionException(state.MachineVersion, Supported);
        (Current, Attempted) = (Math.Max(1, state.MachineVersion), Math.Max(1, state.AttemptedVersion));
        IsRevised = state.IsRevised;
        Failure = Attempted > Current ? new UpgradeRolledBackException(state.UpgradeFailure, null) : null;
    }
}
