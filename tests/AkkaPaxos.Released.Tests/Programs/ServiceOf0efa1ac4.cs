using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A web service of one node with parked work and replies. The setting <c>Database</c> names a SQLite file for the application's own
/// journal. <c>build-release</c> compiles this file against released commits, so it must use only the API of 0efa1ac4. Its stored types
/// must not change.
/// </summary>
public static class ServiceOf0efa1ac4
{
    /// <summary>Causes one item of each <see cref="ParkedKind"/>, and a <see cref="Gift"/>.</summary>
    public sealed record StartWork(int Number) : ICommand;

    /// <summary>Sends an <see cref="Order"/> that has a reply.</summary>
    public sealed record PlaceOrder(int Number) : ICommand;

    /// <summary>Until this command, its receiver throws instead of adding a <see cref="Note"/>, a reply or a failure.</summary>
    public sealed record Repair : ICommand;

    public sealed record Note(string Text) : ICommand;

    public sealed record Order(int Number) : ICommand<string>;

    public sealed record Ordered : ICommand;

    public sealed record Complaint(int Number) : ICommand;

    public sealed record Rejected : ICommand;

    /// <summary>The type that a recording pauses.</summary>
    public sealed record Gift(int Number) : ICommand;

    /// <summary>An effect that answers with a <see cref="Note"/>.</summary>
    public sealed record Notice(string Text, bool NeedsMail);

    public sealed record GetHistory : IQuery<string[]>;

    public sealed record Block(string Side) : IQuery<bool>;

    /// <summary>Appends everything that it executes to a queue, so that lost and repeated commands both show.</summary>
    public abstract class Customer : ReplicatedEntity
    {
        protected Customer(Gates gates)
        {
            var history = Queue<string>("history");
            var isRepaired = Value<bool>("is-repaired");
            Sends<Shop, Note>();
            Sends<Shop, Order>();
            Sends<Shop, Complaint>();
            Sends<Shop, Gift>();
            Emits<Notice>(new EffectPolicy { MaxAttempts = 1 });
            Command<StartWork>((work, context) =>
            {
                context.Send<Shop>(new Note($"message {work.Number}"));
                context.Send<Shop>(new Order(work.Number), onReply: new Ordered());
                context.Send<Shop>(new Complaint(work.Number), onFailure: new Rejected());
                context.Send<Shop>(new Gift(work.Number));
                context.Schedule($"{work.Number}", TimeSpan.Zero, new Note($"timer {work.Number}"));
                context.Emit(new Notice($"answer {work.Number}", NeedsMail: false));
                context.Emit(new Notice($"effect {work.Number}", NeedsMail: true));
            });
            Command<PlaceOrder>((order, context) => context.Send<Shop>(new Order(order.Number), onReply: new Ordered()));
            Command<Repair>((_, _) => isRepaired.Value = true);
            Command<Note>((note, _) => Add(note.Text));
            Command<Ordered>((_, context) => Add(context.GetReply<string>()));
            Command<Rejected>((_, context) => Add(context.Failure!.Message));
            Query<GetHistory, string[]>(_ => [.. history]);
            Query<Block, bool>(gates.Wait);

            void Add(string text) => history.Enqueue(isRepaired.Value ? text : throw new InvalidOperationException("out of order"));
        }
    }

    public sealed class MemoryCustomer(Gates gates) : Customer(gates);

    public sealed class DiskCustomer(Gates gates) : Customer(gates), IStoredOnDisk;

    public sealed class Shop : ReplicatedStateMachine
    {
        public Shop(Gates gates)
        {
            var history = Queue<string>("history");
            var isRepaired = Value<bool>("is-repaired");
            Command<Repair>((_, _) => isRepaired.Value = true);
            Command<Note>((note, context) =>
                Add(context, isRepaired.Value ? note.Text : throw new InvalidOperationException("out of order")));
            Command<Order, string>((order, context) =>
            {
                Add(context, $"order {order.Number}");
                return $"reply {order.Number}";
            });
            Command<Complaint>((complaint, _) => throw new InvalidOperationException($"failure {complaint.Number}"));
            Command<Gift>((gift, context) => Add(context, $"gift {gift.Number}"));
            Query<GetHistory, string[]>(_ => [.. history]);
            Query<Block, bool>(gates.Wait);

            void Add(CommandContext context, string text) => history.Enqueue($"{text} of {context.Sender!.Id}");
        }
    }

    public sealed class Mailer(IConfiguration configuration) : IEffectHandler<Notice>
    {
        public Task<ICommand?> HandleAsync(Notice effect, EffectContext context, CancellationToken cancellationToken) =>
            effect.NeedsMail && configuration["Mail"] == "down"
                ? throw new IOException("out of order") : Task.FromResult<ICommand?>(new Note(effect.Text));
    }

    /// <summary>Blocks replicas in a query, which leaves no trace in their data. That keeps replies pending for a recording.</summary>
    public sealed class Gates
    {
        private readonly ConcurrentDictionary<string, TaskCompletionSource> _gates = [];

        public int Count => _gates.Count;

        public bool Wait(Block block) => _gates.GetOrAdd(block.Side, _ => new()).Task.Wait(Timeout.Infinite);

        public void Open(string side) => _gates[side].SetResult();
    }

    public static WebApplication Build(string[] arguments, Action<ILoggingBuilder>? logging = null)
    {
        var builder = WebApplication.CreateSlimBuilder(["--AkkaPaxos:JournalLog:SegmentBytes=64KiB", .. arguments]);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        logging?.Invoke(builder.Logging);
        if (builder.Configuration["Database"] is { } database)
            builder.Services.AddAkka("shop", akka => akka
                .AddHocon(SqlPlugin("journal", "Journal.SqlWriteJournal", database), HoconAddMode.Prepend)
                .AddHocon(SqlPlugin("snapshot-store", "Snapshot.SqlSnapshotStore", database), HoconAddMode.Prepend));
        builder.Services.AddSingleton<Gates>();
        builder.AddPaxos().AddEffect<Notice, Mailer>()
            .AddEntities<MemoryCustomer>("memory", 1).AddEntities<DiskCustomer>("disk", 1).AddStateMachine<Shop>("shop");

        var app = builder.Build();
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        MapCalls(app, "memory", () => app.Services.GetRequiredService<IReplicatedEntities<MemoryCustomer>>()["memory"]);
        MapCalls(app, "disk", () => app.Services.GetRequiredService<IReplicatedEntities<DiskCustomer>>()["disk"]);
        MapCalls(app, "shop", app.Services.GetRequiredService<IReplicated<Shop>>);
        MapOperations(app);
        return app;
    }

    private static void MapCalls<T>(WebApplication app, string side, Func<IReplicated<T>> target) where T : ReplicatedStateMachine
    {
        var routes = app.MapGroup(side);
        routes.MapGet("/history", () => target().QueryAsync(new GetHistory()));
        routes.MapPost("/work/{number}", (int number) => target().SubmitAsync(new StartWork(number)));
        routes.MapPost("/work/{number}/{key}", async (int number, string key) =>
        {
            await target().SubmitAsync(new StartWork(number), new CommandOptions { IdempotencyKey = key });
            return true;
        });
        routes.MapPost("/orders/{number}", (int number) => target().SubmitAsync(new PlaceOrder(number)));
        routes.MapPost("/repair", async () =>
        {
            await target().SubmitAsync(new Repair());
            return true;
        });
        routes.MapPost("/block", void () => _ = target().QueryAsync(new Block(side)));
        routes.MapPost("/unblock", (Gates gates) => gates.Open(side));
        routes.MapPost("/snapshot", (ActorSystem system) =>
            Paxos.GetAll(system).Single(group => group.Settings.Group.StartsWith(side, StringComparison.Ordinal)).SaveSnapshotAsync());
    }

    private static void MapOperations(WebApplication app)
    {
        app.MapGet("/blocked", (Gates gates) => gates.Count);
        app.MapGet("/parked", (PaxosOutbox outbox) => outbox.ListParkedAsync());
        app.MapPost("/pause", (PaxosOutbox outbox) => outbox.PauseAsync(nameof(Gift)));
        app.MapPost("/retry", async (PaxosOutbox outbox) =>
        {
            await outbox.ResumeAsync(nameof(Gift));
            await foreach (var item in outbox.ListParkedAsync()) await outbox.RetryAsync(item);
            return true;
        });
    }

    private static string SqlPlugin(string store, string type, string database) => $$"""
        akka.persistence.{{store}} {
          plugin = "akka.persistence.{{store}}.sql"
          sql {
            class = "Akka.Persistence.Sql.{{type}}, Akka.Persistence.Sql"
            connection-string = {{$"Data Source={database};Pooling=false".ToHocon()}}
            provider-name = "SQLite.MS"
            auto-initialize = true
            circuit-breaker.call-timeout = 60s
          }
        }
        """;
}
