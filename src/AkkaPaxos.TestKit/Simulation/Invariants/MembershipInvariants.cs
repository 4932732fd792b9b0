using AkkaPaxos.Consensus;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Checks reconfigurations: the log forgets no disk (M2), and an unforced change waits for a majority's snapshots (M3).</summary>
internal sealed class MembershipInvariants(ClusterObserver observer)
{
    private readonly List<IReadOnlyList<MemberChange>> _forced = [];

    public void OnForced(IReadOnlyList<MemberChange> changes) => _forced.Add(changes);

    public void OnProposed(string node, Configuration next)
    {
        if (observer.Log.History.Entries.FirstOrDefault(entry => entry.Configuration.Version == next.Version - 1)
            is not { Configuration: var last, QuorumsFrom: var from }) return;
        if (next.HasQuorumsOf(last) || _forced.Any(changes => next.Equals(MemberChange.Apply(last, changes, out _)))) return;
        observer.Check("M3", from == 1 || last.Phase1.IsMetBy(observer.Disks.HaveSaved(from)),
            () => $"{node} changes the voters from {last} to {next}, but the decisions before slot {from} are not on a majority's disks");
    }

    public void OnChosen(Configuration last, Configuration next)
    {
        if (observer.Members.Version > last.Version) observer.Count("configuration");
        observer.Disks.OnMembersChanged();
        if (next.Version != last.Version + 1) return; // a configuration out of turn has no effect
        // Otherwise any disk would count from then on.
        foreach (var member in next.Members)
            observer.Check("M2", member.Disk != DiskId.None || last.Find(member.Id) is not { Disk.Value: > 0 },
                () => $"{next} records no disk for node {member.Id}, but {last} did");
    }
}
