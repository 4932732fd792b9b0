using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Booking = Reservations.Booking;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// The seat service on the byte API, with the same results as the sample, an incremental checksum, snapshots that do not block, and an
/// index of the holds by expiry. It serializes a booking once, for both its result and its hash.
/// </summary>
internal sealed class ByteSeats : IStateMachine
{
    [JsonDerivedType(typeof(Reserve), "reserve"), JsonDerivedType(typeof(Confirm), "confirm")]
    [JsonDerivedType(typeof(Cancel), "cancel"), JsonDerivedType(typeof(Sweep), "sweep")]
    public abstract record Command;

    public sealed record Reserve(string Seat, string Who, TimeSpan Hold) : Command;

    public sealed record Confirm(string Seat, string Who) : Command;

    public sealed record Cancel(string Seat, string Who) : Command;

    public sealed record Sweep : Command;

    private sealed record Entry(Booking Booking, ulong Hash);

    /// <summary>The query for the earliest expiry. Any other query lists the bookings.</summary>
    public static readonly ReadOnlyMemory<byte> NextExpiry = "next-expiry"u8.ToArray();

    private static readonly byte[] Null = Json<object?>(null), True = Json(true), False = Json(false);

    // Booking numbers are unique, so the order does not depend on the culture's comparison of seats.
    private readonly SortedSet<(DateTimeOffset Until, long Number, string Seat)> _holds = [];
    private ImmutableSortedDictionary<string, Entry> _seats = ImmutableSortedDictionary.Create<string, Entry>(StringComparer.Ordinal);
    private long _lastNumber;
    private ulong _hashes;
    private bool _isNumberRestored;

    public ulong Checksum => _hashes + (ulong)_lastNumber;

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        switch (Parse(operation.Span))
        {
            case Reserve { Seat: not null, Who: not null } c:
                return _seats.ContainsKey(c.Seat) ? Null : Add(new Booking(c.Seat, c.Who, ++_lastNumber, at.Time + c.Hold));
            case Confirm { Seat: not null } c when _seats.TryGetValue(c.Seat, out var entry) && entry.Booking.Who == c.Who:
                Remove(entry);
                Add(entry.Booking with { HeldUntil = null });
                return True;
            case Cancel { Seat: not null } c when _seats.TryGetValue(c.Seat, out var entry) && entry.Booking.Who == c.Who:
                Remove(entry);
                return True;
            case Sweep:
                while (_holds.Count > 0 && _holds.Min.Until <= at.Time) Remove(_seats[_holds.Min.Seat]);
                return True;
            default:
                return False;
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => query.Span.SequenceEqual(NextExpiry.Span)
        ? Json(_holds.Count > 0 ? _holds.Min.Until : DateTimeOffset.MaxValue)
        : Json(_seats.Values.Select(entry => entry.Booking));

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var (seats, lastNumber) = (_seats, _lastNumber);
        return () => seats.Values.Select(entry => (ReadOnlyMemory<byte>)Json(entry.Booking)).Prepend(Json(lastNumber));
    }

    public void Restore(ReadOnlyMemory<byte> part)
    {
        if (_isNumberRestored) Add(JsonSerializer.Deserialize<Booking>(part.Span)!);
        else (_lastNumber, _isNumberRestored) = (JsonSerializer.Deserialize<long>(part.Span), true);
    }

    private static byte[] Json<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value);

    private static Command? Parse(ReadOnlySpan<byte> operation)
    {
        try
        {
            return JsonSerializer.Deserialize<Command>(operation);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            return null;
        }
    }

    private byte[] Add(Booking booking)
    {
        var json = Json(booking);
        var entry = new Entry(booking, XxHash3.HashToUInt64(json));
        _seats = _seats.Add(booking.Seat, entry);
        _hashes ^= entry.Hash;
        if (booking.HeldUntil is { } until) _holds.Add((until, booking.Number, booking.Seat));
        return json;
    }

    private void Remove(Entry entry)
    {
        _seats = _seats.Remove(entry.Booking.Seat);
        _hashes ^= entry.Hash;
        if (entry.Booking.HeldUntil is { } until) _holds.Remove((until, entry.Booking.Number, entry.Booking.Seat));
    }
}

/// <summary>Calls <see cref="ByteSeats"/> with a deadline, and cancels expired holds.</summary>
internal sealed class ByteService : ISeatService
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(500);

    private readonly Paxos _paxos;

    private ByteService(Paxos paxos) => _paxos = paxos;

    public static ByteService Start(Paxos paxos)
    {
        var service = new ByteService(paxos);
        _ = service.SweepAsync();
        return service;
    }

    public Task<Booking?> ReserveAsync(string seat, string who, TimeSpan hold, CancellationToken cancellationToken) =>
        SendAsync<Booking?>(new ByteSeats.Reserve(seat, who, hold), cancellationToken);

    public Task<bool> CancelAsync(string seat, string who, CancellationToken cancellationToken) =>
        SendAsync<bool>(new ByteSeats.Cancel(seat, who), cancellationToken);

    private async Task<T?> SendAsync<T>(ByteSeats.Command command, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Deadline);
        return JsonSerializer.Deserialize<T>((await _paxos.Submit(JsonSerializer.SerializeToUtf8Bytes(command), deadline.Token)).Span);
    }

    // Sweeping twice is harmless, so every node checks its local state and no master is needed.
    private async Task SweepAsync()
    {
        using var timer = new PeriodicTimer(SweepInterval);
        while (await timer.WaitForNextTickAsync())
        {
            var next = JsonSerializer.Deserialize<DateTimeOffset>((await _paxos.Query(ByteSeats.NextExpiry, serializable: true)).Span);
            if (next <= DateTimeOffset.UtcNow) await SendAsync<bool>(new ByteSeats.Sweep(), CancellationToken.None);
        }
    }
}
