using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>Turns failed calls to replicated state into HTTP responses.</summary>
public static class PaxosExceptionHandler
{
    /// <summary>
    /// Answers a request whose handler throws a <see cref="PaxosException"/> with problem details (RFC 9457). The status is 422 for a
    /// <see cref="HandlerException"/>, 409 for a refused command, and 503 if a retry through another node may succeed. The member
    /// <c>outcomeUnknown</c> is <see cref="PaxosException.IsOutcomeUnknown"/>. An overloaded group adds <c>Retry-After</c>.
    /// Other exceptions pass through.
    /// </summary>
    /// <remarks>
    /// Call it after <c>UseExceptionHandler</c>, if you use that. The exception is logged. Its message may name nodes and data, so the
    /// response has it only in the Development environment, as <c>reason</c>.
    /// </remarks>
    /// <param name="app">The application.</param>
    public static IApplicationBuilder UsePaxosExceptionHandler(this IApplicationBuilder app)
    {
        var log = app.ApplicationServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(PaxosExceptionHandler));
        var showsReason = app.ApplicationServices.GetService<IHostEnvironment>()?.IsDevelopment() == true;
        var quietUntil = 0L; // an overloaded group refuses thousands of requests a second
        return app.Use(async (context, next) =>
        {
            try
            {
                await next(context);
            }
            catch (PaxosException e) when (!context.Response.HasStarted)
            {
                var isRepeated = e is OverloadedException && Environment.TickCount64 < Volatile.Read(ref quietUntil);
                if (e is OverloadedException && !isRepeated) Volatile.Write(ref quietUntil, Environment.TickCount64 + 1000);
                log.Log(isRepeated ? LogLevel.Debug : LogLevel.Warning, "{Method} {Path} failed with {Exception}: {Reason}",
                    context.Request.Method, context.Request.Path, e.GetType().Name, e.Message);
                context.Response.Clear();
                if (e is OverloadedException) context.Response.Headers.RetryAfter = "1";
                context.Response.Headers.CacheControl = "no-store";
                await Problem(e, showsReason).ExecuteAsync(context);
            }
        });
    }

    private static IResult Problem(PaxosException failure, bool showsReason)
    {
        Dictionary<string, object?> members = new() { ["outcomeUnknown"] = failure.IsOutcomeUnknown };
        if (showsReason) members["reason"] = failure.Message;
        var status = failure switch
        {
            HandlerException => StatusCodes.Status422UnprocessableEntity,
            CommandRefusedException { IsTemporary: false } => StatusCodes.Status409Conflict,
            _ => StatusCodes.Status503ServiceUnavailable,
        };
        // The handler may have made other calls before, so the text speaks only of the one that failed.
        return Results.Problem(statusCode: status, extensions: members, detail: failure switch
        {
            { IsOutcomeUnknown: true } => "The operation may or may not have been executed. Retry it only if it is idempotent.",
            CommandRefusedException { IsKeyReused: true } => "An earlier, different operation had this idempotency key.",
            _ => "The operation was not executed.",
        });
    }
}
