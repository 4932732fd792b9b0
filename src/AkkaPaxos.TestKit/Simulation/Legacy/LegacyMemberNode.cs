using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>A process with <see cref="SimulationWiring.Legacy"/>. Any change to it changes recorded seeds.</summary>
internal sealed class LegacyMemberNode(MemberCluster cluster, Incarnation life, List<PaxosSettings> groups)
    : MemberNode(cluster, life, groups)
{
    public override void Start()
    {
        StartBareGroups();
        CompeteForMaster();
    }

    protected override SimulatedGroupHost HostOf(GroupRuntime group) => new LegacyGroupHost(this, group, Adapt);

    private RoleContext Adapt(string role, RoleContext context) => context with
    {
        StateMachine = () => NewStateMachine(context.Group),
        Seed = SeededChance.Seed(Cluster[context.Group].Seed(World.Seed), $"{role} of {Name}", Life.Number),
        ElectsAtStart = World.ElectsEarly && (context.ElectsAtStart || Life.Number == 1),
        ReusesChildren = World.ElectsEarly && World.Settings.Roles.Values.All(type => type.Assembly == typeof(Leader).Assembly),
        Versions = World.Settings.Versions,
    };
}
