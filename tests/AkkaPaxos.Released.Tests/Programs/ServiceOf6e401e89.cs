using Akka.Actor;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A web service with typed state. The setting <c>Service</c> selects a release of a seat service, <c>hall-1</c> or <c>hall-2</c>, or
/// <c>bank</c>, whose entities are placed. <c>build-release</c> compiles this file against released commits, so it must use only the API
/// of 6e401e89. Its stored types must not change.
/// </summary>
public static class ServiceOf6e401e89
{
    public sealed record Booking(long Number, string? Note);

    public sealed record Book(string Seat, TimeSpan? Hold) : ICommand<long>;

    public sealed record Expire(string Seat) : ICommand;

    /// <summary>Cancels a seat's timer, and returns whether it was pending.</summary>
    public sealed record Confirm(string Seat) : ICommand<bool>;

    public sealed record Report(int Version, Dictionary<string, Booking> Seats, string[] Expired);

    public sealed record GetReport : IQuery<Report>;

    /// <summary>No command is idempotent by itself, so a second execution is visible.</summary>
    public abstract class Hall : ReplicatedStateMachine
    {
        protected Hall(int version) : base(version: version)
        {
            var seats = Map<string, Booking>("seats");
            var expired = Queue<string>("expired");
            var lastNumber = Value<long>("last-number");
            if (version > 1)
                OnUpgrade(2, _ =>
                {
                    foreach (var (seat, booking) in seats) seats[seat] = booking with { Note = $"{booking.Note}migrated" };
                });
            Command<Book, long>((book, context) =>
            {
                if (book.Hold is { } hold) context.Schedule(book.Seat, hold, new Expire(book.Seat));
                return (seats[book.Seat] = new Booking(++lastNumber.Value, null)).Number;
            });
            Command<Expire>((expire, _) =>
            {
                seats.Remove(expire.Seat);
                expired.Enqueue(expire.Seat);
            });
            Command<Confirm, bool>((confirm, context) => context.CancelTimer(confirm.Seat));
            Query<GetReport, Report>((_, context) => new(context.Version, seats.ToDictionary(), [.. expired]));
        }
    }

    [WireName("Hall")]
    public sealed class Hall1() : Hall(1);

    [WireName("Hall")]
    public sealed class Hall2() : Hall(2);

    public sealed record Deposit(int Number) : ICommand<int>;

    public sealed record GetDeposits : IQuery<int[]>;

    /// <summary>Keeps every deposit, so that lost and repeated ones both show.</summary>
    public abstract class Account : ReplicatedEntity
    {
        protected Account()
        {
            var deposits = Queue<int>("deposits");
            Command<Deposit, int>((deposit, _) =>
            {
                deposits.Enqueue(deposit.Number);
                return deposits.Count;
            });
            Query<GetDeposits, int[]>(_ => [.. deposits]);
        }
    }

    public sealed class InMemory : Account;

    public sealed class OnDisk : Account, IStoredOnDisk;

    public sealed class Added : Account;

    public static WebApplication Build(string[] arguments, Action<ILoggingBuilder>? logging = null)
    {
        var builder = WebApplication.CreateSlimBuilder(["--AkkaPaxos:JournalLog:SegmentBytes=64KiB", .. arguments]);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning)
            .AddSimpleConsole(format => (format.SingleLine, format.TimestampFormat) = (true, "HH:mm:ss.fff "));
        logging?.Invoke(builder.Logging);
        var app = builder.Configuration["Service"] switch
        {
            "hall-1" => SeatService<Hall1>(builder),
            "hall-2" => SeatService<Hall2>(builder),
            _ => Bank(builder),
        };
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        app.MapPost("/snapshot", () => Task.WhenAll(Groups(app).Select(group => group.SaveSnapshotAsync())));
        return app;
    }

    private static WebApplication SeatService<T>(WebApplicationBuilder builder) where T : Hall
    {
        builder.AddPaxos().AddStateMachine<T>();
        var app = builder.Build();
        app.MapPost("/seats/{seat}", (IReplicated<T> hall, string seat, TimeSpan? hold) =>
            hall.SubmitAsync(new Book(seat, hold), Once(seat)));
        app.MapPost("/seats/{seat}/confirm", (IReplicated<T> hall, string seat) => hall.SubmitAsync(new Confirm(seat)));
        app.MapGet("/report", (IReplicated<T> hall) => hall.QueryAsync(new GetReport()));
        return app;
    }

    // Accounts with even ids are in memory, and those with odd ids on disk.
    private static WebApplication Bank(WebApplicationBuilder builder)
    {
        builder.Configuration.AddCommandLine(
        [
            "Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", "Akka:Cluster:SeedNodeTimeout=1s", "Akka:Cluster:GossipInterval=200ms",
            "Akka:Cluster:LeaderActionsInterval=200ms",
        ]);
        var paxos = builder.AddPaxos()
            .AddEntities<InMemory>(options =>
            {
                options.Name = "accounts";
                if (builder.Configuration["DefaultGroups"] != "True") options.Groups = 4;
            })
            .AddEntities<OnDisk>(options => (options.Name, options.Groups) = ("vaults", 4));
        if (builder.Configuration["AddsType"] == "True") paxos.AddEntities<Added>(options => options.Replicas = 1);
        var app = builder.Build();
        app.MapPost("/accounts/{id}/{number}",
            (IReplicatedEntities<InMemory> even, IReplicatedEntities<OnDisk> odd, int id, int number) => id % 2 == 0
                ? even[$"{id}"].SubmitAsync(new Deposit(number), Once($"{number}"))
                : odd[$"{id}"].SubmitAsync(new Deposit(number), Once($"{number}")));
        app.MapGet("/accounts/{id}", (IReplicatedEntities<InMemory> even, IReplicatedEntities<OnDisk> odd, int id) =>
            id % 2 == 0 ? even[$"{id}"].QueryAsync(new GetDeposits()) : odd[$"{id}"].QueryAsync(new GetDeposits()));
        app.MapGet("/held", () => Groups(app).Count(group => group.Settings.Group != "paxos-placement"));
        return app;
    }

    private static IReadOnlyList<Paxos> Groups(WebApplication app) => Paxos.GetAll(app.Services.GetRequiredService<ActorSystem>());

    // The keys in recorded data must outlive the tests that read them.
    private static CommandOptions Once(string key) => new() { IdempotencyKey = key, IdempotencyKeyLifetime = TimeSpan.FromDays(36500) };
}
