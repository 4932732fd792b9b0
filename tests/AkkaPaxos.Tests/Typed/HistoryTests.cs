using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using static AkkaPaxos.Tests.Typed.Shop;

namespace AkkaPaxos.Tests.Typed;

public sealed class HistoryTests
{
    private const long Old = 1;
    private static readonly long New = NewCluster.Above(Ballot.OfEpoch(Old), new()).Epoch;

    private readonly Shop _shop = new();

    [Theory]
    [InlineData(false, false, true, 0), InlineData(false, true, true, 0), InlineData(true, true, false, 0), InlineData(true, true, true, 1)]
    public async Task A_message_does_not_cross_a_roll_back(bool isSenderNew, bool isMapNew, bool isReceiverNew, int executed)
    {
        _shop.Call(context => context.Send<Right>(new Step("credit")));
        SetEpoch(_shop.A, isSenderNew ? New : Old);
        SetEpoch(_shop.B, isReceiverNew ? New : Old);
        _shop.A.StaleMap = isMapNew ? (New, New) : (Old, Old);
        await _shop.A.DeliverAsync();
        Assert.Equal((executed, 1 - executed), (_shop.Count("credit"), _shop.A.Backlog));
    }

    [Fact]
    public async Task Neither_elections_nor_the_recovery_of_one_side_stop_messages()
    {
        _shop.Call(context => context.Send<Right>(new Step("credit")));
        SetEpoch(_shop.A, new Ballot(50_000, new(2)).Epoch);
        SetEpoch(_shop.B, New);
        _shop.A.StaleMap = (Old, New);
        await _shop.A.DeliverAsync();
        Assert.Equal(1, _shop.Count("credit"));
    }

    [Fact]
    public async Task An_answer_does_not_complete_the_effect_that_has_its_number_after_a_roll_back()
    {
        var backup = _shop.A.Driver.RestoredInto<ReplicatedStateMachine>(new Left(_shop));
        _shop.Call(context => context.Emit(new Mail(1)));
        await _shop.RunEffectsAsync((effect, _) =>
        {
            if (effect is not Mail(1)) return Task.FromResult<ICommand?>(new Then("new"));
            _shop.A.Driver = backup;
            SetEpoch(_shop.A, New);
            _shop.Call(context => context.Emit(new Mail(2)));
            return Task.FromResult<ICommand?>(new Then("old"));
        });
        Assert.Equal((0, 1), (_shop.Count("old"), _shop.Count("new")));
    }

    private static void SetEpoch(LocalOutbox group, long epoch) => group.Driver.At = group.Driver.At with { Epoch = epoch };
}
