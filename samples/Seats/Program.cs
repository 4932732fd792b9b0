using AkkaPaxos;
using AkkaPaxos.Hosting;
using Microsoft.AspNetCore.Mvc;
using Reservations;

var builder = WebApplication.CreateBuilder(args);
builder.AddPaxos().AddStateMachine<Seats>();
var hold = builder.Configuration.GetValue("Seats:Hold", TimeSpan.FromMinutes(5));

var app = builder.Build();
app.UsePaxosExceptionHandler();
app.MapPaxos();
app.MapPost("/seats/{seat}/reserve", async (IReplicated<Seats> seats, string seat, string who,
    [FromHeader(Name = "Idempotency-Key")] string? key, CancellationToken aborted) =>
    await seats.SubmitAsync(new Reserve(seat, who, hold),
        new() { IdempotencyKey = key is null or "" ? null : $"{Uri.EscapeDataString(who)}/{key}" }, aborted)
        is { } booking ? Results.Ok(booking) : Results.Conflict("taken"));
app.MapPost("/seats/{seat}/confirm", (IReplicated<Seats> seats, string seat, string who, CancellationToken aborted) =>
    seats.SubmitAsync(new Confirm(seat, who), aborted));
app.MapPost("/seats/{seat}/cancel", (IReplicated<Seats> seats, string seat, string who, CancellationToken aborted) =>
    seats.SubmitAsync(new Cancel(seat, who), aborted));
app.MapGet("/seats", (IReplicated<Seats> seats, CancellationToken aborted) => seats.QueryAsync(new ListSeats(), aborted));
return await app.RunWithPaxosCommandsAsync(args);
