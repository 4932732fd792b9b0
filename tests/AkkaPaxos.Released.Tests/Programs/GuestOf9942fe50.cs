using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A web service whose application has its own journal, in the SQLite file that the setting <c>Database</c> names. With
/// <c>Snapshots=sql</c> it also has a snapshot store there. <c>build-release</c> compiles this file against released commits, so it must
/// use only the API of 9942fe50. Its stored types must not change.
/// </summary>
public static class GuestOf9942fe50
{
    /// <summary>Returns the number of orders.</summary>
    public sealed record AddOrder(int Number) : ICommand<int>;

    public sealed record GetOrders : IQuery<int[]>;

    public sealed class Orders : ReplicatedStateMachine
    {
        public Orders()
        {
            var orders = Value<int[]>("orders");
            Command<AddOrder, int>((order, _) => (orders.Value = [.. (orders.Value ?? []).Union([order.Number])]).Length);
            Query<GetOrders, int[]>(_ => orders.Value ?? []);
        }
    }

    public static WebApplication Build(string[] arguments)
    {
        var builder = WebApplication.CreateSlimBuilder(["--AkkaPaxos:JournalLog:SegmentBytes=64KiB", .. arguments]);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        var database = builder.Configuration["Database"]!;
        var plugins = SqlPlugin("journal", "Journal.SqlWriteJournal", database);
        if (builder.Configuration["Snapshots"] == "sql") plugins += SqlPlugin("snapshot-store", "Snapshot.SqlSnapshotStore", database);
        builder.Services.AddAkka("shop", akka => akka.AddHocon(plugins, HoconAddMode.Prepend));
        builder.AddPaxos().AddStateMachine<Orders>();

        var app = builder.Build();
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        app.MapGet("/orders", (IReplicated<Orders> orders) => orders.QueryAsync(new GetOrders()));
        app.MapPost("/orders/{number}", (IReplicated<Orders> orders, int number) => orders.SubmitAsync(new AddOrder(number)));
        app.MapPost("/snapshot", (ActorSystem system) => Paxos.GetAll(system).Single().SaveSnapshotAsync());
        return app;
    }

    private static string SqlPlugin(string store, string type, string database) => $$"""
        akka.persistence.{{store}} {
          plugin = "akka.persistence.{{store}}.sql"
          sql {
            class = "Akka.Persistence.Sql.{{type}}, Akka.Persistence.Sql"
            connection-string = {{$"Data Source={database};Pooling=false".ToHocon()}}
            provider-name = "SQLite.MS"
            auto-initialize = true
            circuit-breaker.call-timeout = 60s
          }
        }

        """;
}
