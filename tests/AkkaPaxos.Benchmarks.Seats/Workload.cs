using AkkaPaxos.Cli;
using Reservations;

namespace AkkaPaxos.Benchmarks;

/// <summary>The calls of the seat service that the workload uses.</summary>
internal interface ISeatService
{
    Task<Booking?> ReserveAsync(string seat, string who, TimeSpan hold, CancellationToken cancellationToken);

    Task<bool> CancelAsync(string seat, string who, CancellationToken cancellationToken);
}

/// <summary>Callers that each reserve and cancel their own seat in turn, so that every call is a write with a known result.</summary>
internal static class Workload
{
    private static readonly TimeSpan Hold = TimeSpan.FromMinutes(5);

    public static async Task<Figures> RunAsync(ISeatService service, Request.Load load)
    {
        Caller[] callers = [.. Enumerable.Range(0, load.Clients).Select(i => new Caller(service, $"seat-{i:00000}", $"customer-{i}"))];
        var outcome = await ClosedLoop.Run(
            load.Clients, keys: 1, load.Seconds, (i, _, stop) => callers[i].CallAsync(stop), CancellationToken.None);
        await Task.WhenAll(callers.Select(caller => caller.ReleaseAsync()));
        return Figures.Of(new Work(load.Contender, load.Clients, load.Seconds, WarmUp: 0, ValueSize: 0, load.Clients), outcome, null);
    }

    private sealed class Caller(ISeatService service, string seat, string who)
    {
        private bool _mayHold;
        private long _lastNumber;

        public async Task CallAsync(CancellationToken cancellationToken)
        {
            if (_mayHold)
            {
                var wasHeld = await service.CancelAsync(seat, who, cancellationToken);
                _mayHold = false;
                if (!wasHeld) throw new InvalidOperationException($"the booking of {seat} was lost");
                return;
            }
            _mayHold = true;
            var booking = await service.ReserveAsync(seat, who, Hold, cancellationToken);
            if (booking is not { HeldUntil: not null } || (booking.Seat, booking.Who) != (seat, who) || booking.Number <= _lastNumber)
                throw new InvalidOperationException($"reserving {seat} after number {_lastNumber} gave {booking?.ToString() ?? "null"}");
            _lastNumber = booking.Number;
        }

        // The next measurement starts with an empty hall.
        public Task ReleaseAsync() => _mayHold ? service.CancelAsync(seat, who, CancellationToken.None) : Task.CompletedTask;
    }
}
