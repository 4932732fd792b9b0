using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Mutants;

/// <summary>This commander asks the founders of the cluster to accept, whoever votes now (M1).</summary>
internal sealed class CommandsFounders(RoleContext context, IActorRef leader, PValue pvalue)
    : Commander(context.OfFounders(), leader, pvalue);

/// <summary>This scout asks the founders of the cluster to promise, whoever votes now (M1).</summary>
internal sealed class ScoutsFounders(RoleContext context, IActorRef leader, Ballot ballot, long fromSlot)
    : Scout(context.OfFounders(), leader, ballot, fromSlot);

/// <summary>This scout asks only the voters of its first slot to promise, and not those of later slots (M1).</summary>
internal sealed class ScoutsFirstConfiguration(RoleContext context, IActorRef leader, Ballot ballot, long fromSlot)
    : Scout(context.Of(context.Membership.At(fromSlot)), leader, ballot, fromSlot);

/// <summary>This commander asks the voters of the latest slots to accept, whichever its own slot is (M1).</summary>
internal sealed class CommandsLatest(RoleContext context, IActorRef leader, PValue pvalue)
    : Commander(context.Of(context.Membership.Latest), leader, pvalue);

/// <summary>This scout asks only the voters of the latest slots to promise, and not those of the slots before (M1).</summary>
internal sealed class ScoutsLatest(RoleContext context, IActorRef leader, Ballot ballot, long fromSlot)
    : Scout(context.Of(context.Membership.Latest), leader, ballot, fromSlot);

/// <summary>This commander lets a configuration govern from one slot too late, so a removed member votes once more (M1).</summary>
internal sealed class CommandsOneSlotLate(RoleContext context, IActorRef leader, PValue pvalue)
    : Commander(context.Of(context.Membership.At(pvalue.Slot - 1)), leader, pvalue);

/// <summary>This commander asks learners to accept as well, and counts them (M1).</summary>
internal sealed class CommandsLearners(RoleContext context, IActorRef leader, PValue pvalue)
    : Commander(context.WhereAllVote(), leader, pvalue);

/// <summary>This scout asks learners to promise as well, and counts them (M1).</summary>
internal sealed class ScoutsLearners(RoleContext context, IActorRef leader, Ballot ballot, long fromSlot)
    : Scout(context.WhereAllVote(), leader, ballot, fromSlot);

/// <summary>This confirmer asks the founders of the cluster whether its leader still leads, whoever votes now (linearizability).</summary>
internal sealed class ConfirmsByFounders(RoleContext context, IActorRef leader, Ballot ballot, long id, long slot)
    : Confirmer(context.OfFounders(), leader, ballot, id, slot);

/// <summary>This snapshotter truncates the slots that the founders of the cluster have in snapshots, whoever votes now (A3).</summary>
internal sealed class TruncatesByFounders(RoleContext context) : Snapshotter(context.OfFounders());

/// <summary>
/// This snapshotter truncates the slots that a majority of the latest voters has in snapshots, though others vote on earlier slots (A3).
/// </summary>
internal sealed class TruncatesByLatest(RoleContext context) : Snapshotter(context)
{
    private readonly RoleContext _context = context;
    private readonly SortedDictionary<NodeId, long> _snapshots = []; // by node, the slot up to which its snapshots on disk reach
    private long _executed = 1;

    protected override void OnCommand(object message)
    {
        base.OnCommand(message);
        if (message is ReplicaStatus replica) _executed = replica.SlotOut;
        if (message is not Progress progress) return;
        _snapshots[progress.From] = progress.SnapshotSlot;
        var covered = _snapshots.Values.Where(slot => slot <= _executed
            && _context.Membership.Latest.Phase1.IsMetBy(_snapshots.Where(s => s.Value >= slot).Select(s => s.Key).ToHashSet()));
        if (covered.DefaultIfEmpty(1).Max() is > 1 and var below) _context.Peers.Acceptor(_context.Self).Tell(new Truncate(below), Self);
    }
}

/// <summary>This leader goes on under its ballot in slots of new voters, whose promises it does not have (M1).</summary>
internal sealed class LeadsWhoeverVotes(RoleContext context) : Leader(context)
{
    protected override bool EndBallotIfReconfigured() => false;
}

/// <summary>This leader starts commanders also for slots whose configuration it cannot know yet (M1).</summary>
internal sealed class CommandsBeyondWindow(RoleContext context) : Leader(context)
{
    private protected override bool KnowsWhoGoverns(long slot) => true;
}

/// <summary>
/// This replica does not fill the window behind a change with no-ops, so the change waits for the commands of clients (liveness).
/// </summary>
internal sealed class LeavesWindowOpen(RoleContext context) : Replica(context)
{
    private protected override void FillWindow()
    {
    }
}

/// <summary>
/// This replica changes who votes before a majority of the present voters has on disk what was decided before they voted (M3).
/// </summary>
internal sealed class ChangesVotesTooEarly(RoleContext context) : Replica(context)
{
    private protected override Reconfigurations NewReconfigurations(RoleContext context, DecisionLog log) =>
        new Hasty(context, log);

    private sealed class Hasty(RoleContext context, DecisionLog log) : Reconfigurations(context, log)
    {
        protected override bool IsOnDisk() => true;
    }
}

/// <summary>This commander counts an acceptor also where its answer comes from a disk that the log does not know (M2).</summary>
internal sealed class CountsAnyDisk(RoleContext context, IActorRef leader, PValue pvalue) : Commander(context, leader, pvalue)
{
    private readonly Configuration _governing = context.Membership.At(pvalue.Slot);

    protected override void OnReceive(object message) =>
        base.OnReceive(message is Accepted answer && _governing.Find(answer.From) is { } member
            ? answer with { Disk = member.Disk } : message);
}

/// <summary>This scout counts a promise also where it comes from a disk that the log does not know (M2).</summary>
internal sealed class CountsPromisesOfAnyDisk(RoleContext context, IActorRef leader, Ballot ballot, long fromSlot)
    : Scout(context, leader, ballot, fromSlot)
{
    private readonly Configuration _governing = context.Membership.At(fromSlot);

    protected override void OnReceive(object message) =>
        base.OnReceive(message is Promise answer && _governing.Find(answer.From) is { } member
            ? answer with { Disk = member.Disk } : message);
}

/// <summary>This replica is right, except for the effect that it gives to a decided configuration.</summary>
internal abstract class MisreadsConfigurations(RoleContext context) : Replica(context)
{
    private protected override ReplicatedState NewState(IStateMachine application, int sessions, ConfigurationHistory founding) =>
        new State(application, sessions, founding, Decided);

    protected abstract ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration);

    private sealed class State(
        IStateMachine application, int sessions, ConfigurationHistory founding,
        Func<ConfigurationHistory, long, Configuration, ConfigurationHistory> decided)
        : ReplicatedState(application, sessions, founding)
    {
        protected override ConfigurationHistory Reconfigure(long slot, Configuration configuration) =>
            decided(Configurations, slot, configuration);
    }
}

/// <summary>This replica lets a decided configuration govern from the next slot on, and not only after the window (M1).</summary>
internal sealed class GovernsAtOnce(RoleContext context) : MisreadsConfigurations(context)
{
    protected override ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration) =>
        slot + 1 > before.LatestFrom ? before.Decided(slot + 1 - configuration.Window, configuration) : before.Decided(slot, configuration);
}

/// <summary>This replica lets a configuration govern also where it was made from an earlier one than the latest (M1).</summary>
internal sealed class ChangesOutOfTurn(RoleContext context) : MisreadsConfigurations(context)
{
    protected override ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration) =>
        before.Decided(slot, before.Latest.Next(configuration.Members));
}

/// <summary>This replica lets a node vote with a new disk as soon as the disk is admitted (M1).</summary>
internal sealed class ReadmitsAsVoter(RoleContext context) : MisreadsConfigurations(context)
{
    protected override ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration) => before.Decided(
        slot, new Configuration(configuration.Members.Select(m => m.Returns ? m with { Votes = true, Returns = false } : m),
            configuration.Version, configuration.Window));
}

/// <summary>This replica lets every learner vote as soon as it is added (M1).</summary>
internal sealed class AddsAsVoter(RoleContext context) : MisreadsConfigurations(context)
{
    protected override ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration) => before.Decided(
        slot, new Configuration(configuration.Members.Select(m => m with { Votes = true }), configuration.Version, configuration.Window));
}

/// <summary>This replica forgets at a change which disks the members have, so that any disk counts (M2).</summary>
internal sealed class ForgetsDisks(RoleContext context) : MisreadsConfigurations(context)
{
    protected override ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration) => before.Decided(
        slot, new Configuration(configuration.Members.Select(m => m with { Disk = DiskId.None }), configuration.Version,
            configuration.Window));
}

/// <summary>This replica ignores every change, so that the founders of the cluster govern for ever (M1).</summary>
internal sealed class IgnoresConfigurations(RoleContext context) : MisreadsConfigurations(context)
{
    protected override ConfigurationHistory Decided(ConfigurationHistory before, long slot, Configuration configuration) => before;
}

/// <summary>Gives mutants a wrong idea of the members.</summary>
internal static class WrongMembers
{
    /// <summary>The context of a node that believes that the members never change.</summary>
    public static RoleContext OfFounders(this RoleContext context) =>
        context with { Membership = new Membership(context.Membership.Founding) };

    /// <summary>The context of a node that believes that one configuration governs every slot.</summary>
    public static RoleContext Of(this RoleContext context, Configuration configuration) =>
        context with { Membership = new Membership(configuration) };

    /// <summary>The context of a node that believes that learners vote.</summary>
    public static RoleContext WhereAllVote(this RoleContext context) => context with
    {
        Membership = new Membership(ConfigurationHistory.Of(context.Membership.History.Entries.Select(e => e with
        {
            Configuration = new Configuration(e.Configuration.Members.Select(m => m with { Votes = true }),
                e.Configuration.Version, e.Configuration.Window),
        }))),
    };
}
