using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>Stops the host when its node can no longer participate.</summary>
internal static class FailureWatch
{
    /// <summary>One group's failure must not take the others down, unless only a new actor system can cure it.</summary>
    public static async Task StopHostWithNodeAsync(PaxosNode node, IServiceProvider services)
    {
        var groups = node.AllGroups;
        var (host, log) = (services.GetRequiredService<IHostApplicationLifetime>(), services.GetRequiredService<ILogger<Paxos>>());
        var (running, hasFailed) = (groups.ToDictionary(group => group.Ended), false);
        foreach (var group in groups) _ = LogReplicaFailureAsync(group, log);
        node.GroupOpened += group => _ = WatchAddedAsync(group, host, log);
        await foreach (var failed in Task.WhenEach(running.Keys.ToList()).ConfigureAwait(false))
        {
            if (host.ApplicationStopping.IsCancellationRequested) return;
            var (settings, why) = (running[failed].Settings, await failed.ConfigureAwait(false));
            running.Remove(failed);
            hasFailed |= !why.IsRemoved;
            if (running.Count > 0 && !why.StartAgain && !node.Stopped.IsCompleted)
            {
                log.Log(why.IsRemoved ? LogLevel.Information : LogLevel.Error,
                    "node {Node} can no longer participate in group {Group}: {Reason}", settings.NodeId, settings.Group, why.Message);
                continue;
            }
            log.Log(hasFailed ? LogLevel.Critical : LogLevel.Information,
                "the host is stopping, because node {Node} can no longer participate{Where}: {Reason}", settings.NodeId,
                groups.Count == 1 || node.Stopped.IsCompleted ? "" : $" in group {settings.Group}", why.Message);
            if (hasFailed) Environment.ExitCode = 1; // so that a service manager starts it again
            host.StopApplication();
            return;
        }
    }

    // A regrouping has added the group. If the whole node stops, the others report that.
    private static async Task WatchAddedAsync(GroupRuntime group, IHostApplicationLifetime host, ILogger log)
    {
        _ = LogReplicaFailureAsync(group, log);
        var why = await group.Ended.ConfigureAwait(false);
        if (host.ApplicationStopping.IsCancellationRequested || group.Node.Stopped.IsCompleted) return;
        log.Log(why.StartAgain ? LogLevel.Critical : LogLevel.Error, "node {Node} can no longer participate in group {Group}: {Reason}",
            group.Settings.NodeId, group.Settings.Group, why.Message);
        if (!why.StartAgain) return;
        Environment.ExitCode = 1;
        host.StopApplication();
    }

    // A restart would not cure a stopped replica, and the node's acceptor still votes.
    private static async Task LogReplicaFailureAsync(GroupRuntime group, ILogger log)
    {
        if (await group.Failed.ConfigureAwait(false) is { ReplicaFailure: not null } why)
            log.LogError("node {Node} can no longer participate in group {Group}: {Reason}", group.Settings.NodeId, group.Settings.Group,
                why.Message);
    }
}
