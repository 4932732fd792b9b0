using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Typed;

/// <summary>Runs the <see cref="Regrouper"/> of a real node, for each of its typed entities that is being regrouped.</summary>
internal sealed class NodeRegrouping : IRegroupingHost
{
    // A slow disk may take longer for an import than a caller would wait.
    private static readonly TimeSpan MinTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeExtension _extension;
    private readonly Regrouper _regrouper;
    private readonly Dictionary<string, Task> _running = [];
    private readonly CancellationToken _stopping;

    private NodeRegrouping(NodeExtension extension, CancellationToken stopping) =>
        (_extension, _stopping, _regrouper) = (extension, stopping, new(this));

    public NodeId Self => Node.Settings.NodeId;

    public Waiter Waiter => Waiter.RealTime;

    public ILoggingAdapter Log => Node.Logger;

    public AgentState? Placement => Node.Placement?.State;

    private PaxosNode Node => _extension.Node;

    public static Regrouper Start(NodeExtension extension)
    {
        var stop = new CancellationTokenSource();
        extension.Node.System.RegisterOnTermination(stop.Cancel);
        var host = new NodeRegrouping(extension, stop.Token);
        extension.Node.PlacementPublished += host.StartLoops;
        return host._regrouper;
    }

    public PaxosSettings SettingsOf(string group) => Node[group].Settings;

    public Task<ReadOnlyMemory<byte>> CallAsync(string group, byte[] call, CallKind kind)
    {
        var target = Node[group];
        var timeout = target.Settings.CallTimeout > MinTimeout ? target.Settings.CallTimeout : MinTimeout;
        return Deadline.RunAsync(deadline => target.Session.Execute(new ClientCall(call, kind) { IsBackground = true }, deadline), timeout,
            () => throw new DeadlineExceededException($"group {group} did not answer within {timeout.TotalSeconds:0.###} s; see "
                + "`akkapaxos status`", isOutcomeUnknown: kind == CallKind.Command), _stopping);
    }

    public async Task<bool> AreReplicatedAsync(IReadOnlyDictionary<string, long> slots) =>
        _extension.Placement is { } placement && (await placement.GetStatusAsync(_stopping).ConfigureAwait(false)).Groups.Count(group =>
            slots.TryGetValue(group.Name, out var slot) && group.State == PlacedGroupState.Healthy
            && group.Replicas.All(replica => replica.Role != PlacedReplicaRole.Voter || replica.SlotOut > slot)) == slots.Count;

    // It runs in the agent's turn, which comes several times a second during a regrouping.
    private void StartLoops(AgentState state)
    {
        foreach (var set in state.Map?.Sets.Values.Where(set => set.Regrouping is not null) ?? [])
            if (_extension.Entities.GetValueOrDefault(set.Name)?.Groups[0].Upkeep is GroupServices
                && _running.GetValueOrDefault(set.Name) is not { IsCompleted: false } && _regrouper.IsInChargeOf(set.Name))
                _running[set.Name] = Waiter.Run(() => RunAsync(set.Name));
    }

    private async Task RunAsync(string set)
    {
        try
        {
            await _regrouper.RunAsync(set, _stopping).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.Error(e, "the regrouping of {0} has failed on this node, and is resumed", set);
        }
    }
}
