using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Submits a group's maintenance: the sweeps of its <see cref="DeletedRanges"/>, and its <see cref="MemoryAlarm"/>.</summary>
internal sealed class MaintenanceService(Paxos group, BackgroundLoops loops)
{
    private static readonly TimeSpan FollowerInterval = TimeSpan.FromSeconds(1);
    private static readonly byte[] Sweep = new Proto.Call { Maintenance = Proto.Maintenance.Sweep }.ToByteArray();
    private static readonly byte[] Alarm = new Proto.Call { Maintenance = Proto.Maintenance.MemoryAlarm }.ToByteArray();

    /// <param name="isInMemory">Whether this node keeps the group's state in memory.</param>
    public void Start(bool isInMemory)
    {
        loops.Repeat(SweepAsync);
        if (isInMemory) loops.Repeat(RaiseAlarmAsync);
    }

    // The subscription yields for as long as there is something to sweep, and ends whenever the replica replaces its state.
    private async Task SweepAsync()
    {
        await foreach (var _ in group.Subscribe(Sweep, loops.Stopping).ConfigureAwait(false))
            if (await loops.IsLeaderAsync().ConfigureAwait(false)) await SubmitAsync(Sweep).ConfigureAwait(false);
            else await Task.Delay(FollowerInterval, loops.Stopping).ConfigureAwait(false);
    }

    // Any member raises it, because the leader may have more memory.
    private async Task RaiseAlarmAsync()
    {
        await group.Runtime.Node.Memory.StateFull.WaitAsync(loops.Stopping).ConfigureAwait(false);
        if (group.Runtime.IsHeld && group.Runtime.Node.Memory.IsStateFull) await SubmitAsync(Alarm).ConfigureAwait(false);
        await Task.Delay(MemoryAlarm.Lifetime / 3, loops.Stopping).ConfigureAwait(false);
    }

    private Task SubmitAsync(byte[] operation) => group.Runtime.Session.SubmitInBackground(operation, loops.Stopping);
}
