using Orleans.Placement;

namespace AkkaPaxos.Benchmarks;

[GenerateSerializer, Immutable]
internal sealed record GrainBooking(string Seat, string Who, long Number, DateTimeOffset? HeldUntil);

internal interface IBookings : IGrainWithStringKey
{
    Task<GrainBooking?> ReserveAsync(string seat, string who, TimeSpan hold);

    Task<bool> CancelAsync(string seat, string who);
}

internal interface IHallGrain : IBookings;

internal interface ISeatGrain : IBookings;

/// <summary>All seats in one grain, which gives the same consistency as one replicated state machine.</summary>
[PreferLocalPlacement]
internal sealed class HallGrain([PersistentState("hall")] IPersistentState<HallGrain.Hall> hall) : Grain, IHallGrain
{
    public sealed class Hall
    {
        public Dictionary<string, GrainBooking> Seats { get; set; } = [];

        public long LastNumber { get; set; }
    }

    public async Task<GrainBooking?> ReserveAsync(string seat, string who, TimeSpan hold)
    {
        var now = DateTimeOffset.UtcNow;
        if (hall.State.Seats.TryGetValue(seat, out var held) && !(held.HeldUntil <= now)) return null;
        var booking = hall.State.Seats[seat] = new GrainBooking(seat, who, ++hall.State.LastNumber, now + hold);
        await hall.WriteStateAsync();
        return booking;
    }

    public async Task<bool> CancelAsync(string seat, string who)
    {
        if (hall.State.Seats.GetValueOrDefault(seat)?.Who != who) return false;
        hall.State.Seats.Remove(seat);
        await hall.WriteStateAsync();
        return true;
    }
}

/// <summary>One grain per seat, so that writes run in parallel. Each seat numbers its own bookings.</summary>
[PreferLocalPlacement]
internal sealed class SeatGrain([PersistentState("seat")] IPersistentState<SeatGrain.Seat> stored) : Grain, ISeatGrain
{
    public sealed class Seat
    {
        public GrainBooking? Booking { get; set; }

        public long LastNumber { get; set; }
    }

    public async Task<GrainBooking?> ReserveAsync(string seat, string who, TimeSpan hold)
    {
        var now = DateTimeOffset.UtcNow;
        if (stored.State.Booking is { } held && !(held.HeldUntil <= now)) return null;
        var booking = stored.State.Booking = new GrainBooking(seat, who, ++stored.State.LastNumber, now + hold);
        await stored.WriteStateAsync();
        return booking;
    }

    public async Task<bool> CancelAsync(string seat, string who)
    {
        if (stored.State.Booking?.Who != who) return false;
        stored.State.Booking = null;
        await stored.WriteStateAsync();
        return true;
    }
}
