using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

/// <summary>Whose state is right where replicas differ: node 1 of three compares.</summary>
public sealed class ChecksumHistoryTests
{
    private static readonly NodeId One = new(1), Two = new(2), Three = new(3), Four = new(4);
    private readonly ChecksumHistory _one = new(One, (_, _) => []);

    public ChecksumHistoryTests()
    {
        for (var slot = 1; slot <= 2050; slot++) _one.Add(new StateChecksum(slot, (ulong)slot));
    }

    private void Says(NodeId node, long slot, ulong checksum, StateChecksum agreed = default) =>
        _one.Compare(new Progress(node, slot, 1, checksum, default, agreed), [One, Two, Three]);

    [Fact]
    public void One_that_differs_from_a_majority_stops_and_says_where()
    {
        Says(Two, 2050, 7); // node 3 will tell which of them is right
        var why = Assert.Throws<StateDivergedException>(() => Says(Three, 2050, 7));
        Assert.Equal("invariant R3 violated: before slot 2050 the state of node 1 has checksum 0000000000000802, and that of node 2 "
            + "0000000000000007, which a majority agrees with", why.Message);
    }

    [Fact]
    public void One_that_is_with_the_majority_goes_on_however_long_another_differs()
    {
        Says(Three, 2050, 2050);
        for (var i = 0; i < 1000; i++) Says(Two, 2050, 7);
        for (var i = 0; i < 1000; i++) Says(Four, 2050, 8); // it has no vote
    }

    [Fact]
    public void Under_load_the_agreed_slots_tell_as_no_two_are_at_the_same_one()
    {
        Assert.Equal(new StateChecksum(2048, 2048), _one.AtAgreedSlot);
        Says(Two, 2049, 7, new StateChecksum(2048, 9));
        Assert.Throws<StateDivergedException>(() => Says(Three, 2050, 7, new StateChecksum(2048, 9)));
    }

    [Fact]
    public void What_is_said_of_a_slot_that_it_has_not_reached_is_compared_when_it_has()
    {
        Says(Two, 2051, 7);
        Says(Three, 2051, 7);
        _one.Add(new StateChecksum(2051, 2051));
        Assert.Throws<StateDivergedException>(() => Says(Three, 2052, 7));
    }

    private void Reports(NodeId node, ulong answers, long from = 1) =>
        _one.Compare(new Progress(node, 2051, 1, 5) { Digest = new(5, answers, from) }, [One, Two, Three]);

    [Fact]
    public void Other_answers_are_a_difference_although_the_checksums_are_equal()
    {
        _one.Add(new StateChecksum(2051, 5) { Digest = new(5, 1, 1) });
        Reports(Two, answers: 2);
        Assert.Equal("before slot 2051 the state machine of node 1 returned different results than that of node 2", _one.Doubt);
        Assert.Throws<StateDivergedException>(() => Reports(Three, answers: 2));
    }

    [Fact]
    public void Upgraded_replicas_agree_with_each_other_and_with_a_replica_that_sends_no_digest()
    {
        _one.Add(new StateChecksum(2051, 5) { Digest = new(5, 1, 1) });
        Reports(Two, answers: 2, from: 2000);
        Assert.Null(_one.Doubt);
        _one.Add(new StateChecksum(2052, 6) { Digest = new(60, 1, 1) });
        Says(Three, 2052, 6);
        Assert.Null(_one.Doubt);
    }

    [Fact]
    public void Where_all_differ_none_is_right()
    {
        Says(Two, 2050, 7);
        var why = Assert.Throws<InvariantViolationException>(() => Says(Three, 2050, 8));
        Assert.Contains("and no majority agrees on a state", why.Message);
    }

    [Fact]
    public void While_the_third_is_silent_it_stays_in_doubt_and_continues_once_that_one_agrees()
    {
        for (var i = 0; i < 1000; i++) Says(Two, 2050, 7);
        Assert.NotNull(_one.Doubt);
        Says(Three, 2050, 2050);
        Assert.Null(_one.Doubt);
    }

    [Fact]
    public void One_that_was_wrong_once_and_is_right_again_stops_nobody()
    {
        Says(Three, 2049, 7);
        for (var i = 0; i < 1000; i++)
        {
            Says(Two, 2050, 2050);
            Says(Three, 2050, 2050);
        }
    }

    [Fact]
    public void A_state_that_was_replaced_is_not_compared_any_more()
    {
        Says(Two, 2050, 7);
        _one.StartFrom(new StateChecksum(2050, 7));
        Assert.Equal(default, _one.AtAgreedSlot);
        Says(Three, 2050, 7);
        Says(Two, 2049, 9); // from before
        Says(Three, 2049, 9);
    }
}
