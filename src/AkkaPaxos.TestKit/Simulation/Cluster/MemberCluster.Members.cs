using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

// This part has the faults that change the members or their disks.
internal sealed partial class MemberCluster
{
    private const int Copies = 3; // the number of older copies that are kept of each disk

    // The disks at earlier crashes, with what each group had recorded of the disk.
    private readonly Dictionary<string, List<(SimulatedDisk Disk, Dictionary<SimulatedGroup, DiskMemory> Memory)>> _copies = [];

    private void ScheduleMemberFaults()
    {
        Faults.Every("reconfiguration", s => s.Reconfigurations, chance => Always(() =>
        {
            var group = this[SomeGroup(ref chance)];
            Tell(ClientNode, $"{group.Prefix}operator", Operator.Change.Instance);
            var gone = Members.Where(n => group.Observer.Disks.IsGone(n.Name) && AllGroupsTolerateLoss(n.Name)).ToList();
            if (gone.Count == 0) return;
            Faults.Count("decommission");
            LoseDisk(gone[chance.Next(gone.Count)], ref chance);
        }));
        Faults.Every("lost-disk", s => s.LostDisks, chance =>
        {
            var node = Someone(ref chance);
            if (!MayDamage(node.Name)) return false;
            LoseDisk(node, ref chance);
            return true;
        });
        Faults.Every("rolled-back-disk", s => s.RolledBackDisks, RollBackSomeDisk);
        Faults.Every("database-failover", s => s.Failovers, DetachSomeStandby);
        if (Settings is { StateMachine: null, Clients: > 0 })
            Faults.Every("reconnect", s => s.Reconnects, chance => Always(() =>
            {
                var group = this[SomeGroup(ref chance)];
                Tell(ClientNode, $"{group.Prefix}c{1 + chance.Next(ClientSettings(group).Clients)}", Reconnect.Instance);
            }));
    }

    // After each loss the node's new disk has another id.
    public DiskId Disk(string node) => new(SeededChance.Key(Seed, $"disk {Nodes.GetValueOrDefault(node)?.DisksLost ?? 0} of {node}"));

    protected override void Wipe(SimulatedNode node)
    {
        if (!MayDamage(node.Name)) return;
        var chance = new SeededChance(Seed, "wipe", Now.Ticks);
        LoseDisk(node, ref chance);
        RestartAfter(node, TimeSpan.Zero);
    }

    // The node comes back with an empty disk. One that was removed from the members waits until it is added again.
    private void LoseDisk(SimulatedNode node, ref SeededChance chance)
    {
        if (node.Current is not null) Crash(node, ref chance);
        ReplaceDisk(node);
        RestartAsMember(node, ref chance);
    }

    protected override void ReplaceDisk(SimulatedNode node)
    {
        base.ReplaceDisk(node);
        _copies.Remove(node.Name);
        foreach (var group in _groups) group.Observer.DiskLost(node.Name);
    }

    private void RestartAsMember(SimulatedNode node, ref SeededChance chance)
    {
        EndApplicationFaults(node.Name);
        foreach (var group in GroupsOf(node.Name).Where(g => !g.Observer.IsMember(node.Name))) Dismiss(group, node.Name);
        if (MayStart(node.Name)) RestartLater(node, ref chance);
    }

    // The groups of a node share its disk, so each of them must be able to do without it.
    private bool AllGroupsTolerateLoss(string node) =>
        !IsOtherDamaged(node) && _groups.TrueForAll(g => g.Observer.Disks.ToleratesLoss(node));

    protected override bool MayDamage(string node) => _groups.Exists(g => g.Observer.IsMember(node)) && AllGroupsTolerateLoss(node);

    private IEnumerable<SimulatedGroup> GroupsOf(string node) => _groups.Where(g => g.Nodes.Any(id => $"n{id}" == node));

    private IEnumerable<SimulatedGroup> GroupsRunBy(string node) => GroupsOf(node).Where(g => !g.Dismissed.Contains(node));

    protected override bool MayStart(string node) => !GroupsOf(node).Any() || GroupsRunBy(node).Any();

    // A node keeps a stale disk until all its groups are served, which a group that has removed it never reports. Its status tells the
    // operator to restart it without that group.
    private void DropFormerGroups() => Faults.After(TimeSpan.FromSeconds(5), () =>
    {
        foreach (var node in Members.Where(n => _groups.Exists(g => g.Observer.IsMember(n.Name) && g.Observer.Disks.IsRolledBack(n.Name))))
        {
            var former = GroupsRunBy(node.Name).Where(group => !group.Observer.IsMember(node.Name)).ToList();
            former.ForEach(group => Dismiss(group, node.Name));
            if (former.Count > 0) Redeploy(node);
        }
        DropFormerGroups();
    });

    protected override void OnRefused(SimulatedProcess process, string group, NodeFailedException why)
    {
        var (node, chance) = (process.Life.Node, new SeededChance(Seed, $"refusal of {process.Name}", process.Life.Number));
        if (why.IsRemoved) Faults.Count("dismissed");
        if (why.IsRemoved || _groups.Count > 1) Dismiss(this[group], node.Name);
        if (why.IsRemoved && MayStart(node.Name)) return; // its other groups continue
        // An operator starts the node again, and may have added it to the members meanwhile.
        Crash(node, ref chance);
        RestartAfter(node, TimeSpan.FromSeconds(_groups.Count > 1 ? 0 : 1 + chance.NextDouble()));
    }

    // The operator who adds the node to the group again also restarts it with that group. Until then no node finds the others through it,
    // and it bootstraps no second cluster with other empty nodes.
    private void Dismiss(SimulatedGroup group, string name)
    {
        if (group.Dismissed.Add(name)) StartOnceMember(group, name);
    }

    private void StartOnceMember(SimulatedGroup group, string name) => Faults.After(TimeSpan.FromSeconds(1), () =>
    {
        if (!group.Observer.IsMember(name))
        {
            StartOnceMember(group, name);
            return;
        }
        var (node, chance) = (Node(name), new SeededChance(Seed, $"return of {name}", Now.Ticks));
        if (node.Current is not null) Crash(node, ref chance);
        // Otherwise this group would come to depend on a disk that another group needs replaced.
        if (_groups.Exists(g => g != group && g.Observer.Disks.IsRolledBack(name))) MoveDiskAside(node);
        group.Dismissed.Remove(name);
        Restart(name);
    });

    // Keeps a copy of the disk for a rollback.
    protected override void Crash(SimulatedNode node, ref SeededChance chance)
    {
        base.Crash(node, ref chance);
        if (node.Name == ClientNode || IsCorrupt(node.Name)) return;
        if (!_copies.TryGetValue(node.Name, out var copies)) _copies.Add(node.Name, copies = []);
        var copy = node.Disk.Copy();
        if (node.Disk.Log is { } log)
        {
            copy.Log = LogOn(copy, node.Name);
            copy.Log.CopyFrom(log);
        }
        copies.Add((copy, _groups.ToDictionary(g => g, g => g.Observer.Disks.MemoryOf(node.Name))));
        if (copies.Count > Copies) copies.RemoveAt(0);
    }

    private bool RollBackSomeDisk(SeededChance chance) => TryRollBackDisk(Someone(ref chance), ref chance);

    /// <summary>Restarts a node with the disk of an earlier crash, if it has one and the cluster can tolerate and detect that.</summary>
    public bool TryRollBackDisk(SimulatedNode node, ref SeededChance chance)
    {
        if (IsCorrupt(node.Name) || !MayDamage(node.Name) || !_copies.TryGetValue(node.Name, out var copies)) return false;
        var groups = _groups.FindAll(g => g.Observer.IsMember(node.Name));
        var older = copies.FindAll(c =>
            groups.TrueForAll(g => c.Memory[g].Own is { } own && own != g.Observer.Disks.MemoryOf(node.Name).Own));
        if (older.Count == 0) return false;
        var (disk, memory) = older[chance.Next(older.Count)];
        if (node.Current is not null) Crash(node, ref chance);
        node.Disk = disk;
        _copies.Remove(node.Name);
        foreach (var group in _groups) group.Observer.Disks.RolledBack(node.Name, memory[group]);
        RestartAsMember(node, ref chance);
        return true;
    }
}
