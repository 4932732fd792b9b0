using AkkaPaxos;

namespace Reservations;

public sealed record Booking(string Seat, string Who, long Number, DateTimeOffset? HeldUntil);
public sealed record Reserve(string Seat, string Who, TimeSpan Hold) : ICommand<Booking?>;
public sealed record Confirm(string Seat, string Who) : ICommand<bool>;
public sealed record Cancel(string Seat, string Who) : ICommand<bool>;
public sealed record ListSeats : IQuery<Booking[]>;

public sealed class Seats : ReplicatedStateMachine
{
    public Seats(ILogger<Seats> log)
    {
        var seats = Map<string, Booking>("seats");
        var lastNumber = Value<long>("last-number");

        Command<Reserve, Booking?>((c, context) =>
        {
            if (seats.ContainsKey(c.Seat)) return null;
            context.Schedule(c.Seat, c.Hold, new Cancel(c.Seat, c.Who));
            return seats[c.Seat] = new Booking(c.Seat, c.Who, ++lastNumber.Value, context.Time + c.Hold);
        });
        Command<Confirm, bool>((c, context) =>
        {
            if (!seats.TryGetValue(c.Seat, out var booking) || booking.Who != c.Who) return false;
            seats[c.Seat] = booking with { HeldUntil = null };
            if (context.CancelTimer(c.Seat)) log.LogInformation("Seat {Seat} sold to {Who}", c.Seat, c.Who);
            return true;
        });
        Command<Cancel, bool>((c, context) =>
        {
            if (seats.GetValueOrDefault(c.Seat)?.Who != c.Who) return false;
            context.CancelTimer(c.Seat);
            return seats.Remove(c.Seat);
        });
        Query<ListSeats, Booking[]>(_ => [.. seats.Values]);
    }
}
