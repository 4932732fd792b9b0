using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>Waiting for a node to come to be as a test wants it.</summary>
internal static class PaxosWaits
{
    private static readonly TimeSpan InTime = TimeSpan.FromSeconds(30);

    /// <summary>Waits until a node's status is so, and returns it.</summary>
    public static async Task<NodeStatus> Until(this Paxos paxos, Func<NodeStatus, bool> condition)
    {
        var end = DateTime.UtcNow + InTime;
        for (; ; )
        {
            var status = await paxos.Status();
            if (condition(status)) return status;
            Assert.True(DateTime.UtcNow < end, $"not in time; the last status: {status}; {string.Join(", ", status.Roles)}");
            await Task.Delay(50);
        }
    }

    /// <summary>
    /// Makes each group of a node run more periodic checks than a decision needs, and waits until the node has acted on them. A test calls
    /// it before it asserts that a disk was not replaced, or that a role was not restarted.
    /// </summary>
    public static async Task RunChecks(this ActorSystem node)
    {
        for (var check = 0; check <= GroupState.ChecksUntilConfirmed; check++)
            foreach (var group in Paxos.GetAll(node))
            {
                var supervisor = await node.ActorSelection($"/user/paxos/{group.Settings.Group}").ResolveOne(InTime);
                supervisor.Tell(Tick.Instance);
                await supervisor.Ask<RolesStatus>(new GetRoles(), InTime);
            }
        // The node's supervisor takes no message while it replaces the disk.
        await node.ActorSelection("/user/paxos").ResolveOne(InTime);
    }
}
