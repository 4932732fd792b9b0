using AkkaPaxos.Placement;
using AkkaPaxos.Typed.Proto;
using Change = AkkaPaxos.Placement.Proto.Regroup;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>An operator keeps regrouping the accounts, and canceling that. Each must end, and keep the order of calls.</summary>
internal sealed class Regroupings(SwarmRun run) : BankStep(run)
{
    private const int MaxGroups = 4, MaxPairs = 150;
    // Enough for a storm. Without a limit they would make a run with deployments several times as costly.
    private const int MaxRegroupings = 6;
    private static readonly TimeSpan PairInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan TimeToAsk = TimeSpan.FromSeconds(4); // the operator's last request may still be in flight
    private static readonly string[] Types = [Checking.Name, Savings.Name];

    private readonly HashSet<ulong> _ended = [], _reopened = [];
    private int _pairs;

    private IEnumerable<GroupSet> Running =>
        Types.Select(Map.Sets.GetValueOrDefault).OfType<GroupSet>().Where(set => set.Regrouping is not null);

    public override void Begin()
    {
        Run.Every(TimeSpan.FromSeconds(1.5), Random, () => Operate(Random.Pick(Types)));
        Watch();
    }

    public override void Check()
    {
        Run.RunFor(TimeToAsk);
        Run.Await("regrouping", () => Running.Select(set => $"{set} is not finished").FirstOrDefault());
    }

    private void Operate(string type)
    {
        if (Bank.AnyNodeWith(type) is not { } node) return;
        var running = Map.Sets[type].Regrouping;
        if (running is not null ? Random.Next(6) > 0 : _ended.Count >= MaxRegroupings && !Run.Has(Feature.LongLife)) return;
        var change = running is not null ? new Change { Id = running.Id, Cancel = "of the operator" }
            : new Change { Id = (ulong)Random.NextInt64(1, long.MaxValue), Begin = Random.Next(MaxGroups) + 1 };
        change.Set = type;
        Cluster.Note($"the operator asks for {change}");
        _ = node.RunAsync(() => node.ChangeAsync(new() { Regroup = change }));
    }

    // Groups stop refusing commands at the end of a regrouping, perhaps between two that are in flight.
    private void Watch()
    {
        foreach (var set in Running)
        {
            if (set.Regrouping is not { Stage: not RegroupingStage.Copying } ending) continue;
            if (_ended.Add(ending.Id))
                Cluster.Faults.Count(ending.Stage == RegroupingStage.Switched ? "regrouping" : "canceled regrouping");
            if (_pairs < MaxPairs && !_reopened.Contains(ending.Id) && Bank.AnyNodeWith(set.Name) is { } node)
                _ = node.RunAsync(() => SubmitPairAsync(node, set.Name, $"pair{_pairs++}", ending.Id));
        }
        Cluster.Faults.After(Running.Any() ? PairInterval : 10 * PairInterval, Watch);
    }

    private async Task SubmitPairAsync(BankNode node, string type, string entity, ulong regrouping)
    {
        var first = TakeNumberAsync();
        await node.Waiter.Delay(2 * PairInterval * Random.NextDouble(), CancellationToken.None).ConfigureAwait(false);
        var second = await TakeNumberAsync().ConfigureAwait(false);
        if (await first.ConfigureAwait(false) is not { } number || second is null) return;
        _reopened.Add(regrouping);
        Observer.Check("R6", number < second, () => $"{entity} of {type} executed its second command before its first");

        async Task<int?> TakeNumberAsync() =>
            await node.SubmitInOrderAsync(type, entity, new TakeNumber()).ConfigureAwait(false) is { Status: Status.Ok } reply
                ? node.Release.ClassOf(type).Codec.Result<int>(reply) : null;
    }
}
