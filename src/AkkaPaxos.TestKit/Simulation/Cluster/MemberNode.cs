using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>One process of a <see cref="MemberCluster"/>. It starts as <see cref="PaxosNode"/> does.</summary>
internal sealed class MemberNode(MemberCluster cluster, Incarnation life, List<PaxosSettings> groups)
    : SimulatedProcess(cluster, life, groups)
{
    private int _draws;

    private MemberCluster Cluster => (MemberCluster)World;

    public void Start()
    {
        foreach (var group in Settings.Groups) Complete(group);
        if (World.Settings.HasStoreGuard) GuardStores();
        OpenGroups(group => Release.Of(group.NewStateMachine()));
        StartGroups();
        CompeteForMaster();
        World.Settings.NodeStarted?.Invoke(this);
    }

    // No second process claims the journal, and a new disk is a new database.
    private void GuardStores()
    {
        StoreHealth = new StoreHealth();
        StoreHealth.Lost.ContinueWith(lost => Cluster.OnLossReported(Life.Node, lost.Result), default,
            TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        var claims = new Dictionary<string, long> { ["paxos-owner"] = 0 };
        StoreGuard.Start(System, new(("", ""), Generation: 0, claims, new SimulatedAcknowledgements(Life), StoreHealth, Stop));
    }

    protected override IStateMachine NewStateMachine(string group) =>
        World.Settings.StateMachine is { } create ? Cluster[group].Comparison.Wrap(Name, create) : World.NewStore(group, Name);

    private void CompeteForMaster()
    {
        foreach (var group in AllGroups)
        {
            group.MasterLease.IsWanted = World.Settings.HasMasters && group.Settings.Protocol.ReadLease > TimeSpan.Zero;
            group.MasterLease.Changed += () => CheckMaster(group.Settings.Group);
        }
    }

    // There can be two masters only from the moment at which one of them gets a lease.
    private void CheckMaster(string group)
    {
        if (IsAlive && EpochAt(this) is > 0 and var epoch)
            Cluster[group].Observer.Epochs.IsMaster(Name, epoch,
                [.. World.Processes.Where(p => p != this && EpochAt(p) > 0).Select(p => p.Name)]);

        long EpochAt(SimulatedProcess process) => process.FindHeld(group)?.MasterLease.By(process.System.Scheduler).Epoch ?? 0;
    }

    public override ulong Draw() => SeededChance.Key(World.Seed, $"number {++_draws} of start {Life.Number} of {Name}");

    // An empty disk draws its id first, and then a number for its first start. Any other disk draws only a number for the next start.
    public override Func<ulong> DiskNumbers(string group)
    {
        var isId = false;
        return () =>
        {
            isId = Cluster[group].Observer.Disks.MemoryOf(Name).Own is null && !isId;
            return isId ? Cluster.Disk(Name).Value : Draw();
        };
    }
}
