using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// Stands in for Akka.Cluster. Each node learns of members and their reachability after a delay of its own, so views differ, and a healthy
/// member may be flagged. The cluster may split into several that never merge.
/// </summary>
internal sealed class SimulatedAkkaCluster(PlacedCluster cluster)
{
    private readonly Random _random = PlacedCluster.RandomFor(cluster.Seed, "gossip");
    private readonly List<(Machine Machine, int Start)> _members = []; // oldest first
    private readonly Dictionary<(Machine Machine, int Start), int> _sides = []; // 0 is the original cluster
    private readonly List<Machine> _suspected = [];
    private readonly HashSet<Machine> _outdated = [];

    /// <summary>The new process joins as the youngest member, and replaces the machine's earlier one.</summary>
    public void OnStarted(Machine machine)
    {
        var start = machine.Node.Starts;
        cluster.Faults.After(Delay() / 2, () =>
        {
            if (!IsRunning((machine, start))) return;
            _members.RemoveAll(member => member.Machine == machine);
            _members.Add((machine, start));
            OnChanged();
        });
    }

    /// <summary>Removes a machine whose process has ended, as its own leave or a split brain resolver does.</summary>
    public void Remove(Machine machine)
    {
        _members.RemoveAll(member => member.Machine == machine);
        OnChanged();
    }

    /// <summary>Makes the other members flag a machine, whatever its health.</summary>
    public void Suspect(Machine machine, TimeSpan time)
    {
        cluster.Note($"{machine} is wrongly flagged as unreachable");
        _suspected.Add(machine);
        OnChanged();
        cluster.Faults.After(time, () =>
        {
            if (_suspected.Remove(machine)) OnChanged();
        });
    }

    /// <summary>Makes the current processes of some machines an Akka cluster of their own.</summary>
    public void Split(IReadOnlyList<Machine> machines)
    {
        cluster.Note($"{string.Join(' ', machines)} are a separate Akka cluster");
        var side = _sides.Values.DefaultIfEmpty().Max() + 1;
        foreach (var machine in machines) _sides[(machine, machine.Node.Starts)] = side;
        OnChanged();
    }

    /// <summary>Ends all splits, as an operator does who restarts one side.</summary>
    public void Merge()
    {
        _sides.Clear();
        OnChanged();
    }

    public void EndFaults()
    {
        _suspected.Clear();
        OnChanged();
    }

    /// <summary>A member or a link has changed.</summary>
    public void OnChanged()
    {
        foreach (var machine in cluster.Machines.Where(machine => machine.Node.Current is not null && _outdated.Add(machine)))
            cluster.Faults.After(Delay(), () => Update(machine));
    }

    private void Update(Machine viewer)
    {
        _outdated.Remove(viewer);
        if (!_members.Contains((viewer, viewer.Node.Starts))) return;
        var side = _sides.GetValueOrDefault((viewer, viewer.Node.Starts));
        var members = _members.Where(member => member.Machine.Site == viewer.Site && _sides.GetValueOrDefault(member) == side)
            .Select(member => new ClusterMember(member.Machine.Address, cluster.Shape.IsHost(member.Machine.Id),
                member.Machine == viewer || (IsRunning(member) && Reaches(viewer, member.Machine))));
        viewer.Process?.See(new ClusterMembers([.. members]));
    }

    private bool Reaches(Machine viewer, Machine other) =>
        !_suspected.Contains(other) && !cluster.IsCut($"{viewer}", $"{other}") && !cluster.IsCut($"{other}", $"{viewer}");

    private static bool IsRunning((Machine Machine, int Start) member) => member.Machine.Node.Current?.Number == member.Start;

    private TimeSpan Delay() => cluster.Shape.GossipDelay * _random.NextDouble();
}
