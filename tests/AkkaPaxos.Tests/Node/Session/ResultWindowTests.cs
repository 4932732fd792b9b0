using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class ResultWindowTests
{
    private const int Limit = 2 << 20;

    private readonly ResultWindow _window = new();

    [Fact]
    public void Large_results_of_one_type_leave_the_window_to_other_types()
    {
        var large = Call(estimate: 400_000);
        for (var i = 0; i < 100; i++) _window.OnResult(large, 400_000);
        _window.OnSent(large);

        Assert.Equal(1000, Fill(Call(estimate: 10)));
        _window.KeepLatest(0);
        Assert.Equal(3, Fill(large));
    }

    [Fact]
    public void Results_without_an_estimate_shrink_the_window_and_so_do_commands_that_are_sent_back()
    {
        ClientCall call = new(default, CallKind.Command);
        for (var i = 0; i < 1000; i++) _window.OnResult(call, Limit / 32);
        Assert.Equal(16, Fill(call));

        _window.OnSentBack(Limit);
        _window.KeepLatest(0);
        Assert.Equal(8, Fill(call));
    }

    private static ClientCall Call(int estimate)
    {
        ResultEstimate known = new();
        known.Add(estimate);
        return new(default, CallKind.Command) { Estimate = known, IsExpensive = known.IsLarge };
    }

    private int Fill(ClientCall call)
    {
        var sent = 0;
        for (; sent < 1000 && _window.HasRoom(Limit); sent++) _window.OnSent(call);
        return sent;
    }
}
