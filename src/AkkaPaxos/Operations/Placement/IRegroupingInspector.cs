namespace AkkaPaxos.Node;

/// <summary>One typed group of entities, as a regrouping sees it.</summary>
/// <param name="IsServing">Whether it takes writes.</param>
/// <param name="Version">The version of its state machine.</param>
/// <param name="ImportedBytes">What it has received from the previous layout.</param>
/// <param name="Time">The time of its log.</param>
internal sealed record RegroupedGroup(bool IsServing, int Version, long ImportedBytes, DateTimeOffset Time);

/// <summary>The part of a regrouping's plan and status that depends on the state machine.</summary>
internal interface IRegroupingInspector
{
    /// <summary>Reads groups linearizably.</summary>
    /// <exception cref="PaxosException">One did not answer.</exception>
    Task<IReadOnlyList<RegroupedGroup>> InspectAsync(IEnumerable<string> groups);

    /// <summary>The limits that change if the entities of some groups are spread over another number.</summary>
    /// <exception cref="PaxosException">Their parked or pending work would not fit, or as for <see cref="InspectAsync"/>.</exception>
    Task<IReadOnlyList<RegroupingLimit>> CheckLimitsAsync(IEnumerable<string> groups, int count);
}
