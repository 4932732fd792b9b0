using static AkkaPaxos.Released.Tests.ServiceOf6e401e89;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// The data that <c>record-typed</c> wrote with a release opens whole. Each test restarts its nodes once, so that it also reads what the
/// current code has made of that data.
/// </summary>
public sealed class TypedServiceDataTests
{
    [Theory]
    [InlineData("6e401e89")]
    [FullData("9942fe50")]
    [FullData("0efa1ac4")]
    [FullData("9bb421a8")]
    [FullData("03dd34c0")]
    [FullData("a4c8fc2d")]
    public async Task A_typed_machine_keeps_its_state_version_timers_and_idempotency_keys(string release)
    {
        await using var nodes = new ServiceNodes();
        await Releases.Unpack($"{release}-typed", nodes.Folder);
        var expected = Enumerable.Range(1, 10).ToDictionary(seat => $"old-{seat}", seat => new Booking(seat, "migrated"));
        expected["held-for-years"] = new(11, "migrated");
        for (var seat = 1; seat <= 5; seat++) expected[$"new-{seat}"] = new(12 + seat, null);

        for (var start = 1; start <= 2; start++)
        {
            await nodes.Start(1, "--Service=hall-2");
            await Eventually.Holds(async () => (await nodes.Get<Report>(1, "/report")).Expired.Length >= 2);
            foreach (var (seat, booking) in expected)
            {
                var hold = seat == "held-for-years" ? "?hold=36500.00:00:00" : ""; // a retry must repeat its command
                Assert.Equal(booking.Number, await nodes.Post<long>(1, $"/seats/{seat}{hold}"));
            }
            Assert.Equal(18 + start, await nodes.Post<long>(1, $"/seats/today-{start}"));
            expected[$"today-{start}"] = new(18 + start, null);

            var report = await nodes.Get<Report>(1, "/report");
            Assert.Equal(2, report.Version);
            Assert.Equal(expected, report.Seats);
            Assert.Equal(["held-in-snapshot", "held-in-log"], report.Expired);
            if (start == 2) Assert.True(await nodes.Post<bool>(1, "/seats/held-for-years/confirm"), "the timer was lost");
            await nodes.Stop(1);
        }
    }

    [Theory]
    [InlineData("6e401e89")]
    [FullData("9942fe50")]
    [FullData("0efa1ac4")]
    [FullData("9bb421a8")]
    [FullData("03dd34c0")]
    [FullData("a4c8fc2d")]
    [Trait("Cost", "slow")]
    public async Task Placed_entities_keep_their_state_and_idempotency_keys(string release)
    {
        using var reservation = await Releases.Reserve("placed");
        await using var nodes = new ServiceNodes();
        await Releases.Unpack($"{release}-placed", nodes.Folder);
        int[] all = [1, 2, 3, 4], ports = [18521, 18522, 18523, 18524];

        // Account N has the deposits whose number is N modulo 20.
        for (var deposits = 3; deposits <= 4; deposits++)
        {
            await Task.WhenAll(all.Select(node => nodes.Start(node, ServiceNodes.Bank(node, ports))));
            await Task.WhenAll(Enumerable.Range(1, 20).Select(async first =>
            {
                var (node, account) = (1 + first % 4, $"/accounts/{first % 20}");
                int[] numbers = [.. Enumerable.Range(0, deposits + 1).Select(index => first + 20 * index)];
                Assert.Equal(numbers[..^1], await nodes.Get<int[]>(node, account));
                // Only the last one is new. The others get their first answer again.
                foreach (var (index, number) in numbers.Index())
                    Assert.Equal(index + 1, await nodes.Post<int>(node, $"{account}/{number}"));
                Assert.Equal(numbers, await nodes.Get<int[]>(node, account));
            }));
            await Task.WhenAll(all.Select(nodes.Stop));
        }
    }
}
