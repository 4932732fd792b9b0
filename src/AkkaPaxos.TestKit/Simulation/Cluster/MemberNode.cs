using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>One process of a <see cref="MemberCluster"/>.</summary>
internal sealed class MemberNode(MemberCluster cluster, Incarnation life, List<PaxosSettings> groups)
    : SimulatedProcess(cluster, life, groups)
{
    private int _draws;

    private MemberCluster Cluster => (MemberCluster)World;

    // The nodes' heartbeats let idle groups be quiescent.
    private bool HasMonitor => World.Settings is { Groups: > 1, OldRelease: false };

    public void Start()
    {
        if (HasMonitor) StartMonitor(Life.Number);
        foreach (var group in AllGroups)
        {
            group.Ticks.MayQuiesce = HasMonitor && !World.HasHandshakes;
            group.MasterLease.IsWanted = World.Settings.HasMasters && group.Settings.Protocol.ReadLease > TimeSpan.Zero;
            group.MasterLease.Changed += () => CheckMaster(group.Settings.Group);
        }
    }

    // There can be two masters only from the moment at which one of them gets a lease.
    private void CheckMaster(string group)
    {
        if (IsAlive && EpochAt(this) is > 0 and var epoch)
            Cluster[group].Observer.IsMaster(Name, epoch, [.. World.Processes.Where(p => p != this && EpochAt(p) > 0).Select(p => p.Name)]);

        long EpochAt(SimulatedProcess process) => process.FindHeld(group)?.MasterLease.By(process.System.Scheduler).Epoch ?? 0;
    }

    public override RoleContext Adapt(string role, RoleContext context)
    {
        var (group, settings) = (Cluster[context.Group], World.Settings);
        return context with
        {
            StateMachine = () => settings.StateMachine is { } create
                ? group.Comparison.Wrap(Name, create) : World.NewStore(group.Name, Name),
            Seed = SeededChance.Seed(group.Seed(World.Seed), $"{role} of {Name}", Life.Number),
            ElectsAtStart = World.ElectsEarly && (context.ElectsAtStart || Life.Number == 1),
            ReusesChildren = World.ElectsEarly && settings.Roles.Values.All(type => type.Assembly == typeof(Leader).Assembly),
            LivePeers = HasMonitor ? LivePeers : null,
            CheckPeer = HasMonitor ? context.CheckPeer : null,
            Versions = settings.Versions,
        };
    }

    // An empty disk draws its id first, and then a number for its first start. Any other disk draws only a number for the next start.
    public override Func<ulong> DiskNumbers(string group)
    {
        var isId = false;
        return () =>
        {
            isId = Cluster[group].Observer.MemoryOf(Name).Own is null && !isId;
            return isId ? Cluster.Disk(Name).Value : SeededChance.Key(World.Seed, $"number {++_draws} of start {Life.Number} of {Name}");
        };
    }
}
