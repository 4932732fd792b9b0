using Akka.Actor;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A web service whose entities are placed on its only node, and can be regrouped. <c>build-release</c> compiles this file against released
/// commits, so it must use only the API of 9bb421a8. Its stored types must not change.
/// </summary>
public static class ServiceOf9bb421a8
{
    /// <summary>The number of accounts of each type.</summary>
    public const int Accounts = 12;

    /// <summary>Sends a <see cref="Copy"/> to the other type's account with the same id, and sets a timer. Returns its position.</summary>
    public sealed record Deposit(int Number) : ICommand<int>;

    /// <summary>The type that a recording pauses.</summary>
    public sealed record Copy(int Number) : ICommand;

    public sealed record Expire : ICommand;

    /// <summary>Returns whether the timer of a deposit was pending.</summary>
    public sealed record CancelTimer(int Number) : ICommand<bool>;

    /// <summary>Makes the state large enough that a recording can interrupt its copy.</summary>
    public sealed record Pad(int Pages) : ICommand;

    public sealed record Statement(int[] Deposits, int[] Copies, int IntactPages);

    public sealed record GetStatement : IQuery<Statement>;

    /// <summary>Appends everything that it executes to a queue, so that lost and repeated commands both show.</summary>
    public abstract class Account<TOther> : ReplicatedEntity where TOther : ReplicatedEntity
    {
        private static readonly string Page = new('x', 32 << 10);

        protected Account()
        {
            var deposits = Queue<int>("deposits");
            var copies = Queue<int>("copies");
            var pages = Queue<string>("pages");
            Sends<TOther, Copy>();
            Command<Deposit, int>((deposit, context) =>
            {
                deposits.Enqueue(deposit.Number);
                context.Send<TOther>(context.EntityId, new Copy(deposit.Number));
                context.Schedule($"{deposit.Number}", TimeSpan.FromDays(36500), new Expire());
                return deposits.Count;
            });
            Command<Copy>((copy, _) => copies.Enqueue(copy.Number));
            Command<Expire>((_, _) => deposits.Enqueue(-1));
            Command<CancelTimer, bool>((timer, context) => context.CancelTimer($"{timer.Number}"));
            Command<Pad>((pad, _) =>
            {
                for (var count = 0; count < pad.Pages; count++) pages.Enqueue(Page);
            });
            Query<GetStatement, Statement>(_ => new([.. deposits], [.. copies], pages.Count(page => page == Page)));
        }
    }

    public sealed class MemoryAccount : Account<DiskAccount>;

    public sealed class DiskAccount : Account<MemoryAccount>, IStoredOnDisk;

    public static WebApplication Build(string[] arguments, Action<ILoggingBuilder>? logging = null)
    {
        var builder = WebApplication.CreateSlimBuilder(
        [
            "--AkkaPaxos:JournalLog:SegmentBytes=64KiB", "--AkkaPaxos:Placement:Replicas=1",
            "--Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", "--Akka:Remote:DotNetty:Tcp:Port=18592",
            "--Akka:Cluster:SeedNodes:0=akka.tcp://akkapaxos@127.0.0.1:18592", .. arguments,
        ]);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        logging?.Invoke(builder.Logging);
        builder.AddPaxos()
            .AddEntities<MemoryAccount>(options => (options.Name, options.Groups, options.Replicas) = ("memory", 2, 1))
            .AddEntities<DiskAccount>(options => (options.Name, options.Groups, options.Replicas) = ("disk", 3, 1));

        var app = builder.Build();
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        MapCalls<MemoryAccount>(app, "memory");
        MapCalls<DiskAccount>(app, "disk");
        app.MapPost("/pause", (PaxosOutbox outbox) => outbox.PauseAsync(nameof(Copy)));
        app.MapPost("/retry", async (PaxosOutbox outbox) =>
        {
            await outbox.ResumeAsync(nameof(Copy));
            await foreach (var item in outbox.ListParkedAsync()) await outbox.RetryAsync(item);
            return true;
        });
        app.MapGet("/parked", async (PaxosOutbox outbox) =>
        {
            var count = 0;
            await foreach (var _ in outbox.ListParkedAsync()) count++;
            return count;
        });
        return app;
    }

    private static void MapCalls<T>(WebApplication app, string type) where T : ReplicatedEntity
    {
        var routes = app.MapGroup(type);
        routes.MapGet("/{id:int}", (int id) => Entity(id).QueryAsync(new GetStatement()));
        routes.MapPost("/{id}/deposits/{number}", (int id, int number) => Entity(id).SubmitAsync(new Deposit(number),
            new() { IdempotencyKey = $"{number}", IdempotencyKeyLifetime = TimeSpan.FromDays(36500) }));
        routes.MapPost("/{id}/timers/{number}/cancel", (int id, int number) => Entity(id).SubmitAsync(new CancelTimer(number)));
        routes.MapPost("/{id}/pad/{pages}", (int id, int pages) => Entity(id).SubmitAsync(new Pad(pages)));
        routes.MapGet("/regrouping", (PaxosPlacement placement) => placement.GetRegroupingAsync(type));
        routes.MapPost("/regroup/{groups}", void (PaxosPlacement placement, int groups) => _ = placement.RegroupAsync(type, groups));
        routes.MapPost("/snapshot", (ActorSystem system) => Task.WhenAll(Paxos.GetAll(system)
            .Where(group => group.Settings.Group.StartsWith(type, StringComparison.Ordinal)).Select(group => group.SaveSnapshotAsync())));

        IReplicated<T> Entity(int id) => app.Services.GetRequiredService<IReplicatedEntities<T>>()[$"{id}"];
    }
}
