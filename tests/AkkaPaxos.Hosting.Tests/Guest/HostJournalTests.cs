using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Where a node stores its data if the application has a journal.</summary>
[Trait("Cost", "slow")]
public sealed class HostJournalTests : GuestTestBase
{
    private const string OnHost = "AkkaPaxos:Storage=Host", OnOwn = "AkkaPaxos:Storage=Own";

    private HostApplicationBuilder Orders(params string[] settings) => Service("orders", SqlStores, [In("orders"), .. settings]);

    private void LoseDirectory() => Directory.Delete(Path.Combine(Folder, "orders"), recursive: true);

    // An earlier release has no claim, and writes nothing to the data directory.
    private async Task RunEarlierReleaseAsync(HostApplicationBuilder service)
    {
        Assert.Equal(1, await CountAsync(service));
        Sql("DELETE FROM journal WHERE persistence_id LIKE '%-owner'");
        LoseDirectory();
    }

    [Fact]
    public async Task An_existing_node_stays_in_the_journal_and_no_other_service_gets_its_data()
    {
        await RunEarlierReleaseAsync(Orders(OnHost));
        Assert.Equal(2, await CountAsync(Orders()));
        LoseDirectory();

        Assert.Contains("belongs to orders/Production", await WhyRefusedAsync(Service("billing", SqlStores, In("orders"))));
        Assert.Equal(1, await CountAsync(Service("billing", SqlStores, In("billing"), OnOwn)));
        Assert.Equal(3, await CountAsync(Orders()));
        Assert.False(Directory.Exists(Path.Combine(Folder, "orders", "log")));
        Database = "wrong.db";
        Assert.Contains("check the connection string", await WhyRefusedAsync(Orders()));
        Assert.Equal(1, await CountAsync(Service("orders", SqlStores, In("staging"), OnHost)));
        Assert.Contains("the data of another installation", await WhyRefusedAsync(Orders()));
    }

    [Fact]
    public async Task A_new_container_stops_the_old_one_and_has_all_of_its_writes()
    {
        Sql("PRAGMA journal_mode = WAL");
        // Not started, because its failure would set the exit code of this process.
        using var old = Orders(OnHost, MayBootstrap).Build();
        var acknowledged = await AddAsync(old, 1);
        LoseDirectory();

        var starting = Task.Run(() => Start(Orders(OnHost)));
        await Assert.ThrowsAnyAsync<PaxosException>(async () =>
        {
            for (var end = DateTime.UtcNow + InTime; DateTime.UtcNow < end; await Task.Delay(100)) acknowledged = await AddAsync(old, 1);
        });

        Assert.Contains("another process has started as this node", (await PaxosOf(old).Failed.WaitAsync(InTime)).Message);
        Assert.InRange(await AddAsync(await starting, 0), acknowledged, acknowledged + 1);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_renamed_service_is_recognized_by_its_directory_or_takes_over()
    {
        var running = await Start(Orders(OnHost));
        Assert.Equal(1, await AddAsync(running, 1));
        Assert.Contains("is in use by process", await WhyRefusedAsync(Orders()));
        Assert.Contains("belongs to orders/Production", await WhyRefusedAsync(Service("orders", SqlStores, In("other"), OnHost)));
        await running.StopAsync();

        Assert.Equal(2, await CountAsync(Service("renamed", SqlStores, In("orders"))));
        Assert.Equal(3, await CountAsync(Service("moved", SqlStores, In("moved"), "AkkaPaxos:Storage=TakeOver")));
        Assert.Contains("belongs to moved/Production", await WhyRefusedAsync(Service("renamed", SqlStores, In("orders"))));
    }

    [Fact]
    public async Task A_node_keeps_its_directory_when_the_application_gets_a_journal()
    {
        Assert.Equal(1, await CountAsync(Service("orders", "", In("orders"))));
        Assert.Contains("set own", await WhyRefusedAsync(Orders(OnHost)));
        Assert.Equal(2, await CountAsync(Orders()));
        Assert.Empty(Sql("SELECT persistence_id FROM journal WHERE persistence_id NOT LIKE '%-storage-records'"));
        Database = "missing/application.db";
        Assert.Equal(3, await CountAsync(Orders()));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_node_neither_leaves_its_data_behind_nor_guesses_where_it_is()
    {
        await RunEarlierReleaseAsync(Orders(OnHost));
        Assert.Equal(1, await CountAsync(Service("orders", "", In("orders"))));
        Assert.Contains("have data of node 1; set host if", await WhyRefusedAsync(Orders()));
        LoseDirectory();
        Assert.Equal(2, await CountAsync(Orders()));
        Assert.Contains("is in the application's Akka.Persistence journal", await WhyRefusedAsync(Orders(OnOwn)));
        Assert.Contains("is in the application's Akka.Persistence journal", await WhyRefusedAsync(Service("orders", "", In("orders"))));
    }

    [Fact]
    public async Task A_node_with_only_a_journal_keeps_its_snapshots_there_even_if_it_gets_a_snapshot_store()
    {
        Assert.Equal(1, await CountAsync(Service("orders", SqlJournal, In("orders"), OnHost)));
        Assert.Equal(2, await CountAsync(Orders()));
    }

    [Fact]
    public async Task A_node_that_has_lost_the_directory_that_it_chose_does_not_start_empty()
    {
        Assert.Equal(1, await CountAsync(Orders()));
        LoseDirectory();

        foreach (var service in new[] { Orders(), Orders(), Orders(OnHost) })
            Assert.Contains("has stored its data in a data directory", await WhyRefusedAsync(service));
        Assert.Equal(1, await CountAsync(Service("billing", SqlStores, In("billing"))));
    }

    [Fact]
    public async Task Another_program_with_the_same_name_may_choose_its_own_directory()
    {
        Assert.Equal(1, await CountAsync(Orders()));
        Assert.Contains("has stored its data in a data directory", await WhyRefusedAsync(Service("orders", SqlStores, In("next"))));

        Sql("UPDATE journal SET message = CAST(replace(CAST(message AS TEXT), 'own 0 ', 'own 0 Other') AS BLOB) "
            + "WHERE persistence_id LIKE '%-storage-records'");

        Assert.Equal(1, await CountAsync(Service("orders", SqlStores, In("other"))));
        LoseDirectory();
        Assert.Contains("has stored its data in a data directory", await WhyRefusedAsync(Orders()));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_node_may_return_to_an_earlier_directory_after_it_has_truncated_its_journal()
    {
        foreach (var (count, directory) in new[] { "blue", "green", "blue" }.Index())
        {
            var host = await Start(Service("orders", SqlStores + "akkapaxos.snapshot.slots = 2", In(directory), OnHost));
            for (var i = 1; i <= 5; i++) Assert.Equal((5 * count) + i, await AddAsync(host, 1));
            await Eventually.Holds(() => Sql($"SELECT '' FROM journal WHERE persistence_id LIKE '%-acceptor' AND deleted "
                + $"AND sequence_number > {7 * count}").Count > 0);
            await host.StopAsync();
        }
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_database_that_went_back_between_two_starts_is_refused_even_after_the_directory_is_lost()
    {
        Assert.Equal(1, await CountAsync(Orders(OnHost)));
        Sql($"VACUUM INTO '{Path.Combine(Folder, "standby.db")}'");
        Assert.Equal(2, await CountAsync(Orders(OnHost)));

        Database = "standby.db";
        await AssertStaleAsync();
        Database = "application.db";
        Assert.Equal(3, await CountAsync(Orders(OnHost)));
        Database = "standby.db";
        LoseDirectory();
        await AssertStaleAsync();

        async Task AssertStaleAsync()
        {
            var host = await Start(Orders(OnHost));
            await Eventually.Holds(async () => (await PaxosOf(host).Status()).Problem?.Contains("accept-data-loss") == true);
            await Eventually.Holds(() => Sql("SELECT '' FROM journal WHERE persistence_id LIKE '%-storage-records'").Count > 0);
            await host.StopAsync();
        }
    }

    [Fact]
    public async Task The_failed_calls_of_a_node_do_not_open_the_circuit_breaker_of_the_application()
    {
        const string Breaker = "akka.persistence.journal.sql.circuit-breaker { max-failures = 1, reset-timeout = 1h }";
        var host = await Start(Service("orders", SqlStores + Breaker, In("orders"), OnHost));
        Assert.Equal(1, await AddAsync(host, 1));

        Sql("ALTER TABLE journal RENAME TO away");
        var adding = AddAsync(host, 1);
        await Eventually.Holds(async () => (await PaxosOf(host).Status()).Problem?.Contains("no such table") == true);
        Sql("ALTER TABLE away RENAME TO journal");

        Assert.Equal(2, await adding);
        var health = await Persistence.Instance.Apply(host.Services.GetRequiredService<ActorSystem>()).CheckJournalHealthAsync("");
        Assert.Equal(PersistenceHealthStatus.Healthy, health.Status);
    }

    [Theory]
    [InlineData(OnOwn, OnOwn)]
    [InlineData(OnHost, OnHost)]
    [InlineData(OnHost, OnOwn)]
    [Trait("Cost", "full")]
    public async Task A_backup_is_restored_to_the_kind_of_storage_that_it_came_from_unless_another_is_set(string before, string after)
    {
        var (host, file) = (await Start(Orders(before)), Path.Combine(Folder, "backup"));
        await AddAsync(host, 5);
        await PaxosBackup.SaveToFileAsync(host.Services.GetRequiredService<ActorSystem>(), file);
        await host.StopAsync();
        if (before == after)
        {
            LoseDirectory();
            Database = "new.db";
        }

        using var restoring = (before == after ? Orders() : Orders(after)).Build();
        using var output = new StringWriter();
        Assert.True(await PaxosCommands.RunAsync(restoring.Services, ["restore", file], output, output, default) == 0, $"{output}");

        Assert.Equal(6, await CountAsync(Orders()));
        Assert.Equal(after == OnOwn, Directory.Exists(Path.Combine(Folder, "orders", "log")));
    }

    [Fact]
    public async Task Plugins_in_memory_are_used_unless_the_configured_directory_has_data()
    {
        const string Memory = """
            akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            """;
        Assert.Equal(1, await CountAsync(Service("orders", Memory, In("orders"))));
        Assert.Equal(1, await CountAsync(Service("orders", "", In("orders"))));
        Assert.Equal(2, await CountAsync(Service("orders", Memory, In("orders"))));
    }

    [Fact]
    public void An_unavailable_journal_is_not_taken_for_an_empty_one()
    {
        Database = "missing/application.db";
        using var host = Orders().Build();
        var (config, factory) = HostedNode.Describe(host.Services);
        var (system, node) = (host.Services.GetRequiredService<ActorSystem>(), new NodeSettings(PaxosSettings.OfGroups(config, factory)));
        var journal = new JournalAccess((ExtendedActorSystem)system, node, _ => { }, default);
        var claim = new JournalClaim(journal with { Timeout = TimeSpan.FromSeconds(1) }, "orders");
        Assert.Contains("cannot check the application's journal", Assert.ThrowsAny<ConfigurationException>(() => claim.Read()).Message);

        using var stopping = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        claim = new JournalClaim(journal with { Stopping = stopping.Token }, "orders");
        Assert.ThrowsAny<OperationCanceledException>(() => claim.Read());
    }

    [Theory]
    [InlineData("Host", "AkkaPaxos:Storage: the application has no journal")]
    [InlineData("disk", "auto, own, host or take-over")]
    public async Task A_setting_that_cannot_be_followed_is_refused(string value, string message) =>
        Assert.Contains(message, await WhyRefusedAsync(Service("orders", "", In("orders"), $"AkkaPaxos:Storage={value}")));
}
