using System.Collections.Concurrent;
using Akka.Actor;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>A web service with placed accounts and default settings, as a user would write it.</summary>
/// <remarks>The files of this directory are also compiled on their own against the packages, so they use only the public API.</remarks>
internal static class ServiceHost
{
    private const string Deposits = "/accounts/{id}/deposits";

    /// <summary>It also takes <c>--OnDisk=true</c>, <c>--Groups=N</c>, <c>--Replicas=N</c> and <c>--Postgres=CONNECTION</c>.</summary>
    public static Task RunAsync(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "));
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
        if (builder.Configuration["Postgres"] is { } connection) return RunOnPostgresAsync(builder.Build(), connection);
        return builder.Configuration.GetValue<bool>("OnDisk") ? RunAsync<OnDisk>(builder) : RunAsync<InMemory>(builder);
    }

    // What most teams would write instead.
    private static Task RunOnPostgresAsync(WebApplication app, string connection)
    {
        var database = NpgsqlDataSource.Create(connection);
        app.MapPost(Deposits, async (string id, long amount, CancellationToken aborted) =>
        {
            await using var update = database.CreateCommand("UPDATE accounts SET balance = balance + $1 WHERE id = $2 RETURNING balance");
            update.Parameters.Add(new NpgsqlParameter<long> { TypedValue = amount });
            update.Parameters.Add(new NpgsqlParameter<string> { TypedValue = id });
            return (long)(await update.ExecuteScalarAsync(aborted))!;
        });
        return app.RunAsync();
    }

    private static Task RunAsync<T>(WebApplicationBuilder builder) where T : Account<T>
    {
        builder.AddPaxos()
            .AddEntities<T>(options =>
            {
                options.Groups = builder.Configuration.GetValue("Groups", options.Groups);
                options.Replicas = builder.Configuration.GetValue("Replicas", options.Replicas);
            })
            .AddEffect<Mail, Mailer>();
        var app = builder.Build();
        ConcurrentDictionary<int, long> watched = [];

        app.Use(ReportExceptionAsync);
        app.MapPaxos();
        app.MapPost(Deposits, (IReplicatedEntities<T> all, string id, long amount, CancellationToken aborted) =>
            all[id].SubmitAsync(new Deposit(amount), aborted));
        app.MapPost("/load", (IReplicatedEntities<T> all, LoadPlan plan) => new LoadRun<T>(all, plan).RunAsync());
        app.MapPost("/watch", async (IReplicatedEntities<T> all, int accounts) =>
        {
            for (var number = watched.Count; number < accounts; number++)
            {
                watched[number] = 0;
                _ = WatchAsync(all, number, watched, app.Lifetime.ApplicationStopping);
                if (number % 200 == 0) await Task.Delay(20);
            }
        });
        app.MapGet("/watched", () => watched.Values.Sum());
        app.MapGet("/count", async (IReplicatedEntities<T> all) =>
        {
            var count = 0;
            await foreach (var _ in all.ListAsync()) count++;
            return count;
        });
        app.MapGet("/totals", async (IReplicatedEntities<T> all) =>
        {
            var sum = new Totals(0, 0, 0, 0);
            await foreach (var (_, totals) in all.QueryAllAsync(new GetTotals())) sum = sum.Add(totals);
            return sum;
        });
        app.MapGet("/healthy", async (ActorSystem system, int nodes) =>
            await PaxosPlacement.Get(system).GetStatusAsync() is { Groups.Count: > 1 } status
            && status.Nodes.Count(node => node.IsReachable) >= nodes
            && status.Groups.All(group => group.State == PlacedGroupState.Healthy));
        app.MapPost("/drain", (ActorSystem system, string node) => PaxosPlacement.Get(system).DrainAsync(node));
        app.MapPost("/backup", async (ActorSystem system, string path) => { await PaxosBackup.SaveToFileAsync(system, path); });
        app.MapGet("/heap", LiveHeap);
        return app.RunAsync();
    }

    private static async Task WatchAsync<T>(
        IReplicatedEntities<T> all, int number, ConcurrentDictionary<int, long> watched, CancellationToken stopping) where T : Account<T>
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await foreach (var commands in all[LoadRun<T>.Id(number)].WatchAsync(new GetCommands(), stopping))
                    watched[number] = commands;
            }
            catch (PaxosException)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), stopping);
            }
        }
    }

    private static async Task ReportExceptionAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        catch (PaxosException e) when (!context.Response.HasStarted)
        {
            context.Response.StatusCode = StatusCodes.Status500InternalServerError;
            await context.Response.WriteAsync(e.Message);
        }
    }

    private static long LiveHeap()
    {
        GC.Collect(2, GCCollectionMode.Forced, blocking: true);
        var info = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        return info.HeapSizeBytes - info.FragmentedBytes;
    }
}
