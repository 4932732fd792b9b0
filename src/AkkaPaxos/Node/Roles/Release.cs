using System.Collections.Immutable;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>A node's release of a group's state machine, as its hellos report it.</summary>
/// <param name="Version">The highest version that it supports.</param>
/// <param name="Contracts">Its <see cref="IHasContract.ContractAt"/> from that version downward; empty if it has no contract.</param>
/// <param name="Stage">How far the node is with running it.</param>
internal sealed record Release(int Version, ImmutableArray<ulong> Contracts, ReleaseStage Stage = ReleaseStage.Starting)
{
    private const int MaxContracts = 64;

    /// <inheritdoc cref="MultiPaxos.ProtocolSettings.HoldsUpgrades"/>
    public bool IsHeld { get; init; }

    /// <summary>The release of a state machine.</summary>
    public static Release Of(IStateMachine machine)
    {
        var version = GroupVersion.SupportedBy(machine);
        return new(version, machine is IHasContract typed
            ? [.. Enumerable.Range(0, Math.Min(version, MaxContracts)).Select(below => typed.ContractAt(version - below))] : []);
    }

    /// <summary>Whether the contracts differ at the highest version that both releases support.</summary>
    public bool ConflictsWith(Release other)
    {
        var version = Math.Min(Version, other.Version);
        return ContractAt(version) is { } own && other.ContractAt(version) is { } theirs && own != theirs;
    }

    private ulong? ContractAt(int version) => Version - version < Contracts.Length ? Contracts[Version - version] : null;
}
