using AkkaPaxos.Node;

namespace AkkaPaxos.Placement;

/// <summary>What a node reports about its release of each set, and about the replicas that run it.</summary>
internal sealed class ReleaseReport(AgentContext context, LocalMap local)
{
    private volatile KeyValuePair<string, Release>[] _releases = [.. context.Releases];
    private volatile bool _isUnsettled = true;

    /// <param name="isUnsettled">Whether the node is joining or stopping, or refuses calls, so that its release may not stay.</param>
    public void Update(bool isUnsettled)
    {
        if (_releases.Length != context.Releases.Count) _releases = [.. context.Releases];
        _isUnsettled = isUnsettled;
    }

    /// <summary>Any thread may call it.</summary>
    public IEnumerable<Proto.SetRelease> Read()
    {
        var reports = _releases.ToDictionary(set => set.Key, set => new Proto.SetRelease
        {
            Set = set.Key,
            Version = set.Value.Version,
            Contracts = { set.Value.Contracts },
            IsHeld = set.Value.IsHeld,
            IsPending = _isUnsettled,
            IsUnwritten = true,
        });
        foreach (var group in local.Groups)
        {
            if (!reports.TryGetValue(group.Set.Name, out var report) || group.View.Record is not { } record) continue;
            var replica = group.Inspect();
            report.IsPending |= !replica.IsVerified && record.Voters.Contains(context.Self.Id);
            // Its replica may be that of an earlier group of this name, which was dropped.
            if (record.Stage == GroupStage.Unplaced ? !group.View.IsUnmanaged : record.Attempt != group.Local.Attempt) continue;
            report.InForce = Math.Max(report.InForce, replica.Version);
            report.IsUnwritten &= !replica.HasData;
        }
        return reports.Values;
    }
}
