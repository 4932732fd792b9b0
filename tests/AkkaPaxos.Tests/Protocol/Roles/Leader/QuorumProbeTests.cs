using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>A leader's quorum probes, without actors.</summary>
public class QuorumProbeTests
{
    private const long Slot = 7;
    private static readonly Ballot Own = new(1, new NodeId(1));
    private static readonly LeaderRead Read = new(ActorRefs.Nobody, 42);
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(10);

    private sealed class Clock : ITimeProvider
    {
        public DateTimeOffset Now => default;
        public TimeSpan MonotonicClock => HighResMonotonicClock;
        public TimeSpan HighResMonotonicClock { get; set; }
    }

    private readonly Clock _clock = new();
    private readonly List<(long Id, long Slot)> _spawned = [];
    private QuorumProbe _probes;

    public QuorumProbeTests() => _probes = NewProbes(readLease: Lease);

    private QuorumProbe NewProbes(TimeSpan readLease)
    {
        var settings = new ProtocolSettings(PaxosSettings.DefaultConfig().GetConfig("akkapaxos")) { ReadLease = readLease };
        var context = new RoleContext(Own.Leader, "default", new Membership([new Member(Own.Leader, "akka.tcp://akkapaxos@10.0.0.1:4053")]),
            null!, settings, () => null!, 1);
        return new QuorumProbe(context, _clock, () => Slot, (_, id, slot) =>
        {
            _spawned.Add((id, slot));
            return new LeaderChild(null!, ActorRefs.Nobody, 0);
        }, _ => { });
    }

    [Fact]
    public void Each_read_has_its_own_probe_and_all_other_reasons_share_one()
    {
        Assert.Null(_probes.ConfirmRead(Read, Own, Slot));
        _probes.Start(ProbeReason.MasterLease, Own);
        _probes.Start(ProbeReason.CheckQuorum, Own);
        Assert.Null(_probes.ConfirmRead(Read, Own, Slot));
        Assert.Equal([(1, Slot + 1), (2, Slot + 1), (3, Slot + 1)], _spawned);

        Assert.Equal(new ProbeResult(ProbeReason.MasterLease, Own, Slot, null), _probes.Complete(new BallotConfirmed(2)));
        Assert.Equal(new ProbeResult(ProbeReason.Read, Own, Slot, Read), _probes.Complete(new BallotConfirmed(1)));
        _probes.Start(ProbeReason.CheckQuorum, Own);
        Assert.Equal(4, _spawned.Count);
    }

    [Fact]
    public void Lease_confirms_reads_without_a_probe_and_counts_from_the_start_of_the_probe()
    {
        _probes.Start(ProbeReason.MasterLease, Own);
        _clock.HighResMonotonicClock = Lease / 2;
        _probes.Complete(new BallotConfirmed(1, Lease));
        Assert.Equal(new ProbeResult(ProbeReason.Read, Own, Slot, Read), _probes.ConfirmRead(Read, Own, Slot));
        _clock.HighResMonotonicClock = Lease;
        Assert.Null(_probes.ConfirmRead(Read, Own, Slot));
    }

    [Fact]
    public void Lease_of_a_master_confirms_no_read_unless_read_leases_are_on()
    {
        _probes = NewProbes(readLease: TimeSpan.Zero);
        _probes.Start(ProbeReason.MasterLease, Own);
        _probes.Complete(new BallotConfirmed(1, Lease));
        Assert.Null(_probes.ConfirmRead(Read, Own, Slot));
    }

    [Fact]
    public void Cancelling_ends_the_lease_and_a_late_reply_does_not_restore_it()
    {
        _probes.ConfirmRead(Read, Own, Slot);
        _probes.Start(ProbeReason.MasterLease, Own);
        _probes.Complete(new BallotConfirmed(2, Lease));
        _probes.Start(ProbeReason.MasterLease, Own);

        Assert.Equal([Read, null], _probes.CancelAll().Select(c => c.Read));
        Assert.Null(_probes.Complete(new BallotConfirmed(3, Lease)));
        Assert.Null(_probes.ConfirmRead(Read, Own, Slot));
    }
}
