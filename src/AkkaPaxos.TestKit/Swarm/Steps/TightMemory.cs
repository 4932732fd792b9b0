using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The nodes have so little memory that it decides when their logs are truncated, and they must stay within it (B1).</summary>
internal sealed class TightMemory(SwarmRun run) : BankStep(run)
{
    public const long Budget = 512 << 10;

    // The slots in flight when a log becomes full, and those that each group may always keep.
    private const long OvershootPerGroup = 16 * RoleMemory.SlotOverhead;

    public override void Begin() => Run.Every(TimeSpan.FromMilliseconds(200), Random, () =>
    {
        foreach (var node in Cluster.Running)
            Observer.Check("B1", node.Memory.LogBytes <= node.Memory.LogCapacity + (node.Groups.Count * OvershootPerGroup),
                () => $"the logs of {node.Machine} take {node.Memory.LogBytes} bytes, and their capacity is {node.Memory.LogCapacity}");
    });

    // What is left after all calls were answered has leaked.
    public override void Check() => Run.Await("B1", () => Cluster.Running
        .Where(node => node.Memory.Requests.Used + node.Memory.Answers.Used > 0)
        .Select(node => $"{node.Machine} still counts memory for requests or answers").FirstOrDefault());
}
