using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests.Life;

/// <summary>A web service as a user would write it, in either of its two releases.</summary>
internal static class SeatService
{
    /// <summary>The first argument of this service's process. The second is the release, and the rest are the service's own.</summary>
    public const string Command = "seats";

    public static async Task RunAsync(string release, string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning)
            .AddSimpleConsole(format => (format.SingleLine, format.TimestampFormat) = (true, "HH:mm:ss.fff "));
        var paxos = builder.AddPaxos().AddEntities<Guest>("guests", groups: 2);
        if (release == "1") paxos.AddStateMachine<Hall>();
        else paxos.AddStateMachine<Venue>();

        var app = builder.Build();
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        if (release == "1")
        {
            app.MapPost("/seats/{seat}", async (IReplicated<Hall> hall, string seat, TimeSpan? hold) =>
                (await hall.SubmitAsync(new Hall.Book(seat, hold), new() { IdempotencyKey = seat })).Number);
            app.MapGet("/report", (IReplicated<Hall> hall) => hall.QueryAsync(new GetReport()));
        }
        else
        {
            app.MapPost("/seats/{seat}", async (IReplicated<Venue> venue, string seat, TimeSpan? hold) =>
                (await venue.SubmitAsync(new Venue.Reserve(seat, hold, Note: null), new() { IdempotencyKey = seat })).Number);
            app.MapGet("/report", (IReplicated<Venue> venue) => venue.QueryAsync(new GetReport()));
            app.MapPost("/ping", (IReplicated<Venue> venue) => venue.SubmitAsync(new Venue.Ping()));
        }
        app.MapPost("/guests/{id}/{seat}", (IReplicatedEntities<Guest> guests, string id, string seat) =>
            guests[id].SubmitAsync(new Guest.Remember(seat), new() { IdempotencyKey = seat }));
        app.MapGet("/guests/{id}", (IReplicatedEntities<Guest> guests, string id) => guests[id].QueryAsync(new Guest.List()));
        Environment.ExitCode = await app.RunWithPaxosCommandsAsync(args);
    }
}
