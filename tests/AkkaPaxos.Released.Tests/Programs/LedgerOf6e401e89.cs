using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A state machine whose stored rows depend on the typed revision, as a web service and as a simulation. <c>build-release</c> compiles this
/// file against released commits, so it must use only the API of 6e401e89. Its stored types must not change.
/// </summary>
public static class LedgerOf6e401e89
{
    /// <summary>The id is drawn from the command's bytes and its place in the log.</summary>
    public sealed record Entry(int Number, long Slot, DateTimeOffset Time, Guid Id);

    public sealed record Add(int Number) : ICommand<Entry>;

    /// <summary>A timer's command, which throws.</summary>
    public sealed record Audit : ICommand;

    public sealed record GetEntries : IQuery<Entry[]>;

    public sealed class Ledger : ReplicatedStateMachine
    {
        public Ledger()
        {
            var entries = Queue<Entry>("entries");
            var recent = Map<int, int>("recent");
            Command<Add, Entry>((add, context) =>
            {
                var entry = new Entry(add.Number, context.Slot, context.Time, context.NewGuid());
                entries.Enqueue(entry);
                if (add.Number % 4 == 0)
                {
                    recent.Clear();
                    context.Schedule($"audit {add.Number}", TimeSpan.Zero, new Audit());
                }
                recent[add.Number] = context.Random.Next(1000);
                return entry;
            });
            Command<Audit>((_, _) => throw new InvalidOperationException("the auditor is away"));
            Query<GetEntries, Entry[]>(_ => [.. entries]);
        }
    }

    /// <summary>Saves the log of a simulation that adds the numbers 1 to 12.</summary>
    public static void SaveLog(string path)
    {
        var number = 0;
        Simulator.Run(() => new Ledger(), _ => new Add(++number), new SimulatorOptions { Runs = 1, Commands = 12 }).Save(path);
    }

    public static WebApplication Build(string[] arguments, Action<ILoggingBuilder>? logging = null)
    {
        var builder = WebApplication.CreateSlimBuilder(["--AkkaPaxos:JournalLog:SegmentBytes=64KiB", .. arguments]);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        logging?.Invoke(builder.Logging);
        builder.AddPaxos().AddStateMachine<Ledger>();

        var app = builder.Build();
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        // All commands of a request are in flight at once.
        app.MapPost("/entries/{first}", (IReplicated<Ledger> ledger, int first, int? count) =>
            Task.WhenAll(Enumerable.Range(first, count ?? 1).Select(number => ledger.SubmitAsync(new Add(number), Once(number)))));
        app.MapGet("/entries", (IReplicated<Ledger> ledger) => ledger.QueryAsync(new GetEntries()));
        app.MapGet("/projection/{count}", Project);
        app.MapPost("/snapshot", (Paxos paxos) => paxos.SaveSnapshotAsync());
        return app;
    }

    /// <summary>Reads the first entries from the log, which does not have their ids.</summary>
    private static async Task<List<Entry>> Project(IReplicated<Ledger> ledger, int count, CancellationToken cancellationToken)
    {
        List<Entry> entries = [];
        await foreach (var logged in ledger.ReadLogAsync(fromSlot: 1, cancellationToken))
        {
            if (logged.Command is Add add) entries.Add(new(add.Number, logged.At.Slot, logged.At.Time, Guid.Empty));
            if (entries.Count == count) break;
        }
        return entries;
    }

    // The keys in recorded data must outlive the tests that read them.
    private static CommandOptions Once(int number) =>
        new() { IdempotencyKey = $"{number}", IdempotencyKeyLifetime = TimeSpan.FromDays(36500) };
}
