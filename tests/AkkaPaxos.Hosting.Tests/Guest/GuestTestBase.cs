using Akka.Configuration;
using Akka.Hosting;
using AkkaPaxos.Hosting.Tests.Builder;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Applications whose own actors use Akka.Persistence.Sql.</summary>
public abstract class GuestTestBase : BuilderTestBase, IDisposable
{
    protected string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-guest-").FullName;

    protected string Database { get; set; } = "application.db";

    void IDisposable.Dispose() => Directory.Delete(Folder, recursive: true);

    protected string In(string directory) => $"AkkaPaxos:DataDirectory={Path.Combine(Folder, directory)}";

    protected string SqlJournal => Plugin("journal", "Journal.SqlWriteJournal");

    protected string SqlStores => SqlJournal + Plugin("snapshot-store", "Snapshot.SqlSnapshotStore");

    private string ConnectionString => $"Data Source={Path.Combine(Folder, Database)};Pooling=false";

    private string Plugin(string store, string name) => $$"""
        akka.persistence.{{store}} {
          plugin = "akka.persistence.{{store}}.sql"
          sql {
            class = "Akka.Persistence.Sql.{{name}}, Akka.Persistence.Sql"
            connection-string = {{ConnectionString.ToHocon()}}
            provider-name = "SQLite.MS"
            auto-initialize = true
            circuit-breaker.call-timeout = 60s
          }
        }

        """;

    protected List<string> Sql(string statement)
    {
        using var connection = new SqliteConnection(ConnectionString);
        connection.Open();
        using var rows = new SqliteCommand(statement, connection).ExecuteReader();
        List<string> values = [];
        while (rows.Read()) values.Add(rows.GetString(0));
        return values;
    }

    protected static HostApplicationBuilder Service(string name, string hocon, params string[] settings)
    {
        var builder = NewBuilder(settings);
        builder.Environment.ApplicationName = name;
        builder.Services.AddAkka("shop", akka => akka.AddHocon($"akka.loglevel = INFO\n{hocon}", HoconAddMode.Prepend));
        builder.AddPaxos().AddStateMachine<Tally>();
        return builder;
    }

    /// <summary>Starts a service, adds 1, stops it, and returns the total.</summary>
    protected async Task<int> CountAsync(HostApplicationBuilder service)
    {
        var host = await Start(service);
        var total = await AddAsync(host, 1);
        await host.StopAsync();
        return total;
    }

    protected static async Task<string> WhyRefusedAsync(HostApplicationBuilder service)
    {
        using var host = service.Build();
        return (await Assert.ThrowsAnyAsync<ConfigurationException>(() => host.StartAsync())).Message;
    }
}
