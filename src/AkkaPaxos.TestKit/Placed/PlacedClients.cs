using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Linearizability;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>Calls entities through the nodes' real sessions and routes, and checks the answers. An entity is one key of a group.</summary>
internal sealed class PlacedClients(PlacementObserver observer)
{
    private readonly Dictionary<string, ClientCounts> _histories = [];
    private readonly Dictionary<long, (PlacedNode Node, string Group)> _pending = [];
    private long _calls;

    /// <summary>The number of calls that have been answered.</summary>
    public long Answered { get; private set; }

    /// <summary>The calls without an answer whose nodes still run.</summary>
    public IEnumerable<(PlacedNode Node, string Group)> Pending => _pending.Values.Where(call => call.Node.IsAlive);

    public void Write(PlacedNode node, string group, int key, Action? done = null)
    {
        var operation = SimulatedCalls.EncodeWrite(SimulatedCalls.Entry(1, _calls + 1, isTransaction: false), key);
        var (entry, call) = SimulatedCalls.DecodeWrite(operation);
        HistoryOf(group).Entries.Add(call, entry);
        Call(node, group, call, operation, CallKind.Command, done, (executions, answer, floors) =>
        {
            var response = SimulatedStore.ReadAnswer(answer);
            executions.Written($"{node.Machine}", "a replica", entry, call, response, floors);
            return response.Result;
        });
    }

    public void Read(PlacedNode node, string group, int key)
    {
        var query = SimulatedCalls.EncodeRead(key);
        var call = SimulatedCalls.DecodeRead(query);
        Call(node, group, call, query, CallKind.Read, null, (executions, answer, floors) =>
        {
            var (state, value) = SimulatedStore.ReadValue(answer);
            HistoryOf(group).ReadAfter.Add(call, state.Length);
            executions.Read($"{node.Machine}", "a replica", call, state, floors);
            return value;
        });
    }

    /// <summary>Checks that each group's history is linearizable, and therefore each entity's.</summary>
    public void CheckHistories()
    {
        foreach (var (group, history) in _histories)
            if (observer.LogOf(group) is { } log) ClientHistory.Check(history, log);
    }

    private void Call(PlacedNode node, string group, KvCall call, byte[] bytes, CallKind kind, Action? done,
        Func<ExecutionObserver, ReadOnlyMemory<byte>, IReadOnlyList<long>, KvResult> check)
    {
        var (number, history, floors) = (++_calls, HistoryOf(group).History, observer.LogOf(group)?.Executions.Floors(call) ?? [0]);
        history.Invoke($"call {number}", call);
        _pending.Add(number, (node, group));
        node[group].Session.Send(bytes, kind, answer =>
        {
            _pending.Remove(number);
            if (!node.IsAlive) return;
            if (answer is null)
            {
                history.Info($"call {number}");
                var isExpected = kind == CallKind.Read
                    ? node.Cluster.Faults.Counts.Keys.Any(fault => fault is "threw-in-query" or "failed-query")
                    : node.Cluster.PoisonOf(group).Contains(HistoryOf(group).Entries[call]);
                if (!isExpected) observer.Violated("failure", $"a call of {node.Machine} to group {group} failed");
            }
            else if (observer.LogOf(group) is not { } log) observer.Violated("P1", $"group {group} answered before it was established");
            else history.Ok($"call {number}", check(log.Executions, answer.Value, floors));
            Answered++;
            done?.Invoke();
        });
    }

    private ClientCounts HistoryOf(string group) => _histories.GetValueOrDefault(group) ?? (_histories[group] = new ClientCounts());
}
