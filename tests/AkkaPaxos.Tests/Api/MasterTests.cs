using System.Collections.Concurrent;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>A master as a program sees it. That there are never two is for the simulation to show (E3).</summary>
public sealed class MasterTests : GroupsTestBase
{
    private const string Jobs = $"jobs {{ {Machine}, leader {{ priority = 1, timeout = 1s }} }}";

    private static async Task<(Paxos Node, long Epoch)> MasterOf(IEnumerable<Paxos> nodes, long after = 0)
    {
        (Paxos Node, long Epoch) found = default;
        await Eventually.Holds(() => (found = nodes.Select(n => (n, n.Master.Epoch)).MaxBy(n => n.Epoch)).Epoch > after);
        return found;
    }

    [Fact]
    public async Task A_master_that_drops_out_is_fenced_and_one_without_a_majority_loses_its_lease()
    {
        var systems = Enumerable.Range(1, 3).Select(n => Start(n, 3, Jobs)).ToList();
        var nodes = systems.ConvertAll(s => Paxos.Get(s, "jobs"));
        var (first, epoch) = await MasterOf(nodes);
        await Eventually.Holds(async () => await nodes[0].Master.Who(Soon) == (await MasterOf(nodes)).Node.Settings.NodeId);

        await first.Master.DropMaster(Soon);
        Assert.NotEqual(epoch, first.Master.Epoch);
        await MasterOf(nodes, after: epoch);
        await Assert.ThrowsAsync<EpochOverException>(() => first.Submit("late"u8.ToArray(), epoch, Soon));

        // A slow successor makes the former master ask a second one too, so the master may change once more.
        var epochs = new ConcurrentDictionary<Paxos, long>();
        var subscriptions = nodes.ConvertAll(node => node.Master.Subscribe(gained => epochs[node] = gained, _ => epochs[node] = 0));
        Paxos? second = null;
        await Eventually.Holds(() => (second = nodes.Find(node => epochs.GetValueOrDefault(node) > epoch)) is not null);
        await Task.WhenAll(systems.Where((_, i) => nodes[i] != second).Select(s => s.Terminate()));
        await Eventually.Holds(() => epochs[second!] == 0 && !second!.Master.IsMaster);
        subscriptions.ForEach(subscription => subscription.Dispose());
    }

    [Fact]
    public async Task A_lone_node_is_its_own_master_and_a_callback_that_throws_is_still_told_of_the_end()
    {
        var paxos = Paxos.Get(Start(1, 1, Jobs), "jobs");
        var calls = new ConcurrentQueue<long>();
        var subscription = paxos.Master.Subscribe(gained =>
        {
            calls.Enqueue(gained);
            throw new InvalidOperationException("asked to throw");
        }, lost => calls.Enqueue(-lost));
        await Eventually.Holds(() => !calls.IsEmpty);
        var epoch = calls.First();
        Assert.Equal("1"u8.ToArray(), (await paxos.Submit("job"u8.ToArray(), epoch, Soon)).ToArray());
        Assert.Equal("node 1 remains the master of group jobs: no other node that can lead is reachable",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => paxos.Master.DropMaster(Soon))).Message);
        subscription.Dispose();
        await Eventually.Holds(() => calls.Sum() == 0);
        Assert.Equal([epoch, -epoch], calls.Take(2));
    }

    [Fact]
    public void A_lease_that_ends_between_two_heartbeats_is_refused() => Assert.StartsWith(
        "akkapaxos.groups.jobs.leader.read-lease is too short for a master's lease", Assert.ThrowsAny<ConfigurationException>(() =>
            Paxos.Get(Start(1, 1, $"jobs {{ {Machine}, leader.read-lease = 1ms }}"), "jobs").Master).Message);
}
