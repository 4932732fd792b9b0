using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Coordination;

namespace AkkaPaxos.Coordination.Tests;

/// <summary>
/// Akka.Cluster's own users of a lease: what must not be there twice is there once, also where a cluster has fallen apart.
/// </summary>
public sealed class AkkaClusterTests : LeaseKeeper
{
    private sealed class Running(Action<int> count) : UntypedActor
    {
        protected override void PreStart() => count(1);

        protected override void PostStop() => count(-1);

        protected override void OnReceive(object message)
        {
        }
    }

    private (ActorSystem System, Cluster Cluster) Member(string more = "")
    {
        var system = Program($$"""
            akka {
              actor.provider = cluster
              cluster {
                downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
                split-brain-resolver {
                  active-strategy = lease-majority
                  stable-after = 2s
                  lease-majority { lease-implementation = "akka.coordination.lease.paxos", lease-name = "who-stays" }
                }
                run-coordinated-shutdown-when-down = off
                failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 2s }
                singleton { use-lease = "akka.coordination.lease.paxos", lease-retry-interval = 500ms }
              }
              coordinated-shutdown.run-by-actor-system-terminate = off
            }
            {{more}}
            """);
        return (system, Cluster.Get(system));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Two_halves_that_do_not_know_of_each_other_have_one_singleton()
    {
        var counts = new int[2];
        var halves = new ActorSystem[2];
        for (var half = 0; half < 2; half++)
        {
            var (i, (system, cluster)) = (half, Member());
            await cluster.JoinAsync(cluster.SelfAddress);
            var settings = ClusterSingletonManagerSettings.Create(system);
            system.ActorOf(ClusterSingletonManager.Props(Props.Create(() => new Running(by => Interlocked.Add(ref counts[i], by))),
                PoisonPill.Instance, settings), "only-one");
            halves[i] = system;
            if (i == 0) await Eventually.Holds(() => counts[0] == 1);
        }
        for (var end = DateTime.UtcNow.AddSeconds(3); DateTime.UtcNow < end; await Task.Delay(50)) Assert.Equal([1, 0], counts);
        await halves[0].Terminate();
        await Eventually.Holds(() => counts[1] == 1);
        Assert.Equal(0, counts[0]);
    }

    [Theory]
    [InlineData(true)]
    [FullData(false)]
    [Trait("Cost", "slow")]
    public async Task Of_two_nodes_that_lose_each_other_the_one_with_the_lease_stays(bool isFree)
    {
        var (first, firstCluster) = Member();
        var (second, secondCluster) = Member();
        await firstCluster.JoinAsync(firstCluster.SelfAddress);
        await secondCluster.JoinAsync(firstCluster.SelfAddress);
        await Eventually.Holds(() => firstCluster.State.Members.Count(m => m.Status == MemberStatus.Up) == 2);
        if (!isFree)
            Assert.True(await LeaseProvider.Get(Program()).GetLease("who-stays", PaxosLease.ConfigPath, "the other half").Acquire());

        await second.Terminate(); // without a word
        if (isFree)
        {
            await Eventually.Holds(() => firstCluster.State.Members.Count == 1);
            Assert.False(firstCluster.IsTerminated);
        }
        else
        {
            await Eventually.Holds(() => firstCluster.IsTerminated);
        }
    }
}
