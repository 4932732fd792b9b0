using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

// This part has the nodes' background work. It awaits only a node's VirtualWaiter, so it stays on one thread and ends with a crash.
internal sealed partial class ApplicationRun
{
    private const int AttemptsPerFailure = 8;
    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxEffectDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxCaptureDelay = TimeSpan.FromMilliseconds(800);

    private readonly HashSet<(PlacedNode, ObservedGroup)> _served = [];
    private readonly Dictionary<PlacedNode, NodeEffects> _effects = [];
    private readonly List<(ObservedGroup Group, int Position)[]> _backups = [];
    private bool _firesTimers = true;
    private long _firedTimers;

    private void StartServices()
    {
        foreach (var node in Cluster.Running)
            foreach (var group in _groups)
                if (node.FindHeld(PlacedNameOf(group)) is not null && _served.Add((node, group))) Serve(node, group);
        Cluster.Faults.After(StartInterval, StartServices);
    }

    // As in production, a node acts while its own replica takes it for the leader. So two may act at once.
    private void Serve(PlacedNode node, ObservedGroup group)
    {
        var (host, runtime) = (HostOf(node, group), node[PlacedNameOf(group)]);
        if (!_effects.TryGetValue(node, out var effects))
            _effects[node] = effects = new(2 * (ulong)_effects.Count, _groups.Select(each => each.Contract),
                (effect, context, _) => PerformAsync(node, effect, context));
        new OutboxService(host, new(runtime, OnFailure)).Start(effects);
        new TimerService(host, new PausableLoops(runtime, OnFailure, () => _firesTimers)).Start();

        void OnFailure(Exception e) => Cluster.Observer.Violated("failure", $"{e}");
    }

    private async Task<ICommand?> PerformAsync(PlacedNode node, object effect, EffectContext context)
    {
        await TravelAsync().ConfigureAwait(false);
        var answer = await _ledger.PerformAsync(_application.Effects, effect, context).ConfigureAwait(false);
        await TravelAsync().ConfigureAwait(false);
        return answer;

        // The request to the outside system may be lost, and so may its response.
        async Task TravelAsync()
        {
            await node.Waiter.Delay(MaxEffectDelay * _random.NextDouble(), CancellationToken.None).ConfigureAwait(false);
            if (_random.Next(AttemptsPerFailure) > 0) return;
            Cluster.Faults.Count("failed-effect");
            throw new IOException("the simulation has dropped the connection");
        }
    }

    private async Task BackUpAsync(PlacedNode node, string id)
    {
        (ObservedGroup Group, int Position)[] captured = [];
        var senders = _groups.FindAll(group => group.Contract.Outbox.Messages.Count > 0).ConvertAll(group => HostOf(node, group));
        _callers.Add(node);
        try
        {
            await BackupCut.CaptureAsync(senders, id,
                async () => captured = await Task.WhenAll(_groups.Select(CaptureAsync)).ConfigureAwait(false)).ConfigureAwait(false);
            _backups.Add(captured);
        }
        catch (PaxosException)
        {
            Cluster.Faults.Count("failed-backup");
        }
        _callers.Remove(node);

        async Task<(ObservedGroup Group, int Position)> CaptureAsync(ObservedGroup group)
        {
            await node.Waiter.Delay(MaxCaptureDelay * _random.NextDouble(), CancellationToken.None).ConfigureAwait(false);
            await HostOf(node, group).QueryAsync(new OutboxQuery(), isLocal: false).ConfigureAwait(false);
            return (CopyOf(group), _ledger.Position);
        }
    }

    private void RestoreBackups()
    {
        foreach (var backup in _backups)
        {
            var ledger = _ledger.CutAt(backup.ToDictionary(part => part.Group.Name, part => part.Position));
            if (new RestoredBackup(_application, [.. backup.Select(part => part.Group)], ledger).Run() is { } problem)
                _problem = $"after the restore of a backup, {problem}";
            ThrowIfFailed();
        }
    }

    private ObservedGroup CopyOf(ObservedGroup group)
    {
        var copy = group.Copy();
        _machines.Add(copy.Replica);
        return copy;
    }

    private SimulatedOutboxHost HostOf(PlacedNode node, ObservedGroup group) => new(
        group, _groups, node.Waiter, () => node.Machine.Node.Clock, (target, call, kind) => CallAsync(node, target, call, kind))
    {
        EpochInMap = target => node.Map?.Groups.GetValueOrDefault(PlacedNameOf(target))?.Epoch ?? 0,
    };

    private async Task<Reply> CallAsync(PlacedNode node, ObservedGroup group, Call call, CallKind kind)
    {
        var answer = await ((VirtualWaiter)node.Waiter).Send(node[PlacedNameOf(group)].Session, call.ToByteArray(), kind, CallTimeout)
            .ConfigureAwait(false);
        return answer is { } bytes ? Reply.Parser.ParseFrom(bytes.Span)
            : throw new OutcomeUnknownException($"group {group.Name} did not answer");
    }

    private void Watch(Task work) => work.ContinueWith(task => Cluster.Observer.Violated("failure", $"{task.Exception}"), default,
        TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    private sealed class PausableLoops(GroupRuntime group, Action<Exception> failed, Func<bool> mayAct) : BackgroundLoops(group, failed)
    {
        public override Task<bool> IsLeaderAsync() => mayAct() ? base.IsLeaderAsync() : Task.FromResult(false);
    }
}
