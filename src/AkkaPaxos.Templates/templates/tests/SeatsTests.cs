using AkkaPaxos.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Reservations.Tests;

public class SeatsTests
{
    private static readonly TimeSpan Hold = TimeSpan.FromMinutes(5);

    private static Seats Create() => new(NullLogger<Seats>.Instance);

    [Fact]
    public async Task A_hold_survives_a_crash_of_the_leader_and_then_expires()
    {
        await using var cluster = await TestCluster.StartAsync(Create);
        var leader = await cluster.GetLeaderAsync();
        var seats = cluster.Nodes.First(node => node != leader).StateMachine;
        Assert.NotNull(await seats.SubmitAsync(new Reserve("12A", "ann", Hold)));

        await leader.CrashAsync();
        Assert.Null(await seats.SubmitAsync(new Reserve("12A", "bob", Hold)));

        await cluster.AdvanceTimeAsync(Hold);
        Assert.Empty(await seats.QueryAsync(new ListSeats()));
    }

    [Fact]
    public void Booking_numbers_stay_unique_under_faults() => Simulator.Run(
        Create,
        random => new Reserve($"seat {random.Next(10)}", $"guest {random.Next(3)}", Hold),
        new SimulatorOptions { Invariant = state => state.Query(new ListSeats()).CountBy(b => b.Number).All(same => same.Value == 1) });
}
