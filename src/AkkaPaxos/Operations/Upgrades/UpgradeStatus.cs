using System.Runtime.Serialization;

namespace AkkaPaxos;

/// <summary>A state machine or entity type of which a node has a higher version than is in force.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Version">The version that all its groups have.</param>
/// <param name="NextVersion">The highest version that a node has.</param>
/// <param name="IsHeld">Whether the upgrade needs <see cref="PaxosUpgrades.FinalizeAsync"/>.</param>
/// <param name="CanRollBack">Whether a release with <paramref name="Version"/> can still run all its groups.</param>
/// <param name="Message">The same in one line, with what the upgrade waits for.</param>
public sealed record UpgradeStatus(string Name, int Version, int NextVersion, bool IsHeld, bool CanRollBack, string Message)
{
    /// <param name="name">See <see cref="Name"/>.</param>
    /// <param name="groups">For each group, its version, and the one that it has been allowed.</param>
    /// <param name="next">See <see cref="NextVersion"/>.</param>
    /// <param name="isHeld">Whether a node holds upgrades.</param>
    /// <param name="obstacle">What else the upgrade waits for; null if nothing.</param>
    /// <returns>Null if no group is behind.</returns>
    internal static UpgradeStatus? Of(
        string name, IReadOnlyList<(int Version, int Allowed)> groups, int next, bool isHeld, string? obstacle)
    {
        if (groups.Min(group => (int?)group.Version) is not { } version || version >= next) return null;
        var ahead = groups.Count(group => group.Allowed > version);
        var isAllowed = groups.All(group => group.Allowed >= next);
        isHeld &= !isAllowed;
        var state = (isAllowed ? null : obstacle, isHeld) switch
        {
            (null, false) => "is being applied",
            (null, true) => "is held until you run `akkapaxos finalize`",
            (_, false) => $"waits for {obstacle}",
            _ => $"is held, and waits for {obstacle}",
        };
        var rollback = ahead == 0 ? $"this type still allows a rollback to version {version}"
            : ahead < groups.Count ? $"{ahead} of {groups.Count} groups have left version {version}, so a rollback is no longer possible"
            : "a rollback is no longer possible";
        return new(name, version, next, isHeld, ahead == 0, $"version {next} of {name} {state}; {rollback}");
    }
}

/// <summary>No upgrade was finalized, and nothing was changed.</summary>
public sealed class UpgradeRefusedException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The reason and the remedy, in one line.</param>
    public UpgradeRefusedException(string message) : base(message) { }

    private UpgradeRefusedException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}
