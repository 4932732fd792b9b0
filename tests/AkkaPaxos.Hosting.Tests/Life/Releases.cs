namespace AkkaPaxos.Hosting.Tests.Life;

public sealed record Expire(string Seat) : ICommand;

/// <summary>What a client reads back: the sold seats with their numbers, and how often each hold has expired.</summary>
public sealed record Report(int Version, long LastNumber, Dictionary<string, long> Sold, Dictionary<string, int> Expiries, int Notes);

public sealed record GetReport : IQuery<Report>;

/// <summary>The first release of a seat service. No command is idempotent by itself, so a second execution is visible.</summary>
public sealed class Hall : ReplicatedStateMachine
{
    public sealed record Booking(long Number);

    public sealed record Book(string Seat, TimeSpan? Hold) : ICommand<Booking>;

    public Hall()
    {
        var seats = Map<string, Booking>("seats");
        var expiries = Map<string, int>("expiries");
        var lastNumber = Value<long>("last-number");
        Command<Book, Booking>((c, context) =>
        {
            if (c.Hold is { } hold) context.Schedule(c.Seat, hold, new Expire(c.Seat));
            return seats[c.Seat] = new Booking(++lastNumber.Value);
        });
        Command<Expire>((c, _) =>
        {
            seats.Remove(c.Seat);
            expiries[c.Seat] = expiries.GetValueOrDefault(c.Seat) + 1;
        });
        Query<GetReport, Report>((_, context) =>
            new(context.Version, lastNumber.Value, seats.ToDictionary(s => s.Key, s => s.Value.Number), expiries.ToDictionary(), 0));
    }
}

/// <summary>The second release renames the classes, and adds a property, a command and an upgrade step.</summary>
[WireName("Hall")]
public sealed class Venue : ReplicatedStateMachine
{
    public sealed record Ticket(long Number, [Since(2)] string? Note);

    [WireName("Book")]
    public sealed record Reserve(string Seat, TimeSpan? Hold, [Since(2)] string? Note) : ICommand<Ticket>;

    [Since(2)]
    public sealed record Ping : ICommand;

    public Venue() : base(version: 2)
    {
        var seats = Map<string, Ticket>("seats");
        var expiries = Map<string, int>("expiries");
        var lastNumber = Value<long>("last-number");
        OnUpgrade(2, _ =>
        {
            foreach (var (seat, ticket) in seats) seats[seat] = ticket with { Note = "migrated" };
        });
        Command<Reserve, Ticket>((c, context) =>
        {
            if (c.Hold is { } hold) context.Schedule(c.Seat, hold, new Expire(c.Seat));
            return seats[c.Seat] = new Ticket(++lastNumber.Value, c.Note ?? "new");
        });
        Command<Expire>((c, _) =>
        {
            seats.Remove(c.Seat);
            expiries[c.Seat] = expiries.GetValueOrDefault(c.Seat) + 1;
        });
        Command<Ping>((_, _) => { });
        Query<GetReport, Report>((_, context) => new(context.Version, lastNumber.Value, seats.ToDictionary(s => s.Key, s => s.Value.Number),
            expiries.ToDictionary(), seats.Values.Count(ticket => ticket.Note is not null)));
    }
}

/// <summary>A guest's bookings, as entities on disk.</summary>
public sealed class Guest : ReplicatedEntity, IStoredOnDisk
{
    public sealed record Remember(string Seat) : ICommand;

    public sealed record List : IQuery<string[]>;

    public Guest()
    {
        var seats = Queue<string>("seats");
        Command<Remember>((c, _) => seats.Enqueue(c.Seat));
        Query<List, string[]>(_ => [.. seats]);
    }
}
