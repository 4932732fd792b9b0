using System.Diagnostics;
using AkkaPaxos.Node;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Carries out a <see cref="LoadPlan"/>.</summary>
internal sealed class LoadRun<T>(IReplicatedEntities<T> accounts, LoadPlan plan) where T : ReplicatedEntity
{
    private const int Offsets = 4096;
    private const int MaxLatencyMs = 60_000;
    // Keys and timers are state. They must expire within a run, or the state would grow with the number of commands.
    private static readonly TimeSpan KeyLifetime = TimeSpan.FromMinutes(1), RetryFor = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan ShortTimer = TimeSpan.FromSeconds(2);

    private readonly string _letters = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz", plan.Bytes + Offsets);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly int[] _acknowledgedByMs = new int[MaxLatencyMs + 1];
    private int _started;
    private int _refused;
    private int _failed;

    private bool HasTime => _clock.Elapsed.TotalSeconds < plan.Seconds;

    /// <summary>Like many real ids, these are not created in the order of their keys.</summary>
    public static string Id(int number) => $"a{(uint)(number * 2654435761L):x8}";

    /// <exception cref="PaxosException">A closed-loop caller's command has failed for 45 s.</exception>
    public async Task<LoadResult> RunAsync()
    {
        await (plan.Rate > 0 ? OfferAsync() : Task.WhenAll(Enumerable.Range(0, plan.Callers).Select(_ => Task.Run(CallInTurnAsync))));
        var acknowledged = _acknowledgedByMs.Sum();
        var (p99, faster) = (0, _acknowledgedByMs[0]);
        while (faster < 0.99 * acknowledged) faster += _acknowledgedByMs[++p99];
        var max = Array.FindLastIndex(_acknowledgedByMs, count => count > 0);
        return new LoadResult(acknowledged, _refused, _failed, _clock.Elapsed.TotalSeconds, p99, max);
    }

    private async Task CallInTurnAsync()
    {
        while (HasTime && Interlocked.Increment(ref _started) is var count && count <= plan.Count) await SubmitAsync(plan.From + count - 1);
    }

    private async Task OfferAsync()
    {
        Queue<Task> pending = [];
        for (; HasTime && _started < plan.Count; await Task.Delay(2))
        {
            while (pending.TryPeek(out var oldest) && oldest.IsCompletedSuccessfully) await pending.Dequeue();
            while (_started < Math.Min(plan.Count, _clock.Elapsed.TotalSeconds * plan.Rate))
                pending.Enqueue(SubmitAsync(plan.From + _started++));
        }
        await Task.WhenAll(pending);
    }

    private async Task SubmitAsync(int number)
    {
        var (account, command, began) = (accounts[plan.Accounts > 0 ? RandomId() : Id(number)], CommandFor(number), _clock.Elapsed);
        var options = plan.Operation is Operation.Mixed or Operation.KeyedSave
            ? new CommandOptions { IdempotencyKey = $"{Guid.NewGuid()}", IdempotencyKeyLifetime = KeyLifetime }
            : new CommandOptions();
        while (true)
        {
            try
            {
                if (plan.Operation == Operation.Report) await account.QueryAsync(new GetReport(plan.Milliseconds));
                else if (command is Render render) await account.SubmitAsync(render, options);
                else await account.SubmitAsync(command, options);
                Interlocked.Increment(ref _acknowledgedByMs[(int)Math.Min((_clock.Elapsed - began).TotalMilliseconds, MaxLatencyMs)]);
                return;
            }
            catch (PaxosException e) when (_clock.Elapsed - began < RetryFor)
            {
                Interlocked.Increment(ref e is OverloadedException ? ref _refused : ref _failed);
                if (plan.Rate > 0) return;
                await Task.Delay(200);
            }
        }
    }

    private Operation OperationFor(int number) => (plan.Operation, number % 12) switch
    {
        (Operation.Mixed, 3) => Operation.Transfer,
        (Operation.Mixed, 7) => Operation.Notify,
        (Operation.Mixed, 11) => Operation.RemindSoon,
        _ => plan.Operation,
    };

    private ICommand CommandFor(int number) => OperationFor(number) switch
    {
        Operation.Transfer => new Transfer(RandomId()),
        Operation.Notify => new Notify(),
        Operation.RemindSoon => new Remind($"{number}", ShortTimer),
        Operation.Render => new Render(plan.Bytes),
        Operation.AddRows => new SetRows((long)number * LoadPlan.RowsPerCommand, LoadPlan.RowsPerCommand, RandomText()),
        Operation.SetRow => new SetRows(Random.Shared.Next(plan.Rows), 1, RandomText()),
        Operation.Remind => new Remind($"{number}", TimeSpan.FromDays(1)),
        Operation.Compute => new Compute(plan.Milliseconds),
        Operation.Delete => new Delete(),
        _ => new Save(RandomText()),
    };

    private string RandomId() => Id(Random.Shared.Next(plan.Accounts));

    private string RandomText() => _letters.Substring(Random.Shared.Next(Offsets), plan.Bytes);
}
