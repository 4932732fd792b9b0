using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Tests;

public sealed class CommandCostTests
{
    private readonly CommandCost _cost = new();

    private void Execute(int client, int commands, double millisecondsEach)
    {
        for (var i = 0; i < commands; i++) _cost.Count(client);
        _cost.Add(TimeSpan.FromMilliseconds(commands * millisecondsEach));
    }

    [Fact]
    public void Window_follows_the_execution_time()
    {
        Execute(1, 10, 0);
        Assert.Equal(0, _cost.Window);
        Execute(1, 1000, 0.01);
        Assert.True(_cost.Window > 1024);
        Execute(1, 500, 2);
        Assert.InRange(_cost.Window, 150, 180);
        Execute(1, 10, 1000);
        Assert.Equal(4, _cost.Window);
        for (var i = 0; i < 4; i++) Execute(1, 1000, 0.01);
        Assert.True(_cost.Window > 1024);
    }

    [Fact]
    public void Busy_sessions_share_the_window_and_light_ones_do_not_count()
    {
        for (var round = 0; round < 30; round++) Execute(1 + (round % 3), _cost.Window is > 0 and var window ? window : 10, 2);
        Assert.InRange(_cost.Window, 45, 60);
        for (var round = 0; round < 30; round++)
        {
            Execute(1, 100, 2);
            for (var light = 10; light < 20; light++) Execute(light, 1, 2);
        }
        Assert.InRange(_cost.Window, 110, 150);
    }
}
