using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using static AkkaPaxos.Cli.Tests.EntityCommandTests;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How <c>entity export</c> shares a node with commands and backups.</summary>
public sealed class ExportDownloadTests : IAsyncLifetime
{
    private readonly Service _service = new();
    private readonly string _file = Path.GetTempFileName();

    private string Endpoint => $"{_service.App.Urls.Single()}/paxos";

    public Task InitializeAsync() => _service.InitializeAsync();

    public Task DisposeAsync()
    {
        File.Delete(_file);
        return _service.DisposeAsync();
    }

    [Fact]
    public async Task The_download_does_not_exceed_its_rate()
    {
        await Store(megabytes: 2);
        var unlimited = await Cli("entity", "export", "--rate", "10000");
        Assert.Equal("exported 2 lines\n", unlimited.Error);

        var clock = Stopwatch.StartNew();
        Assert.Equal(unlimited, await Cli("entity", "export", "--rate", "1"));
        Assert.InRange(clock.Elapsed.TotalSeconds, 1.5, double.MaxValue); // a slow machine cannot break a lower bound
    }

    [Fact]
    public async Task A_rate_is_refused_for_a_file()
    {
        var outcome = await CommandLine.Run("entity", "export", "--backup", _file, "--rate", "16");
        Assert.Equal(2, outcome.Code);
        Assert.Contains("remove --rate", outcome.Error);
    }

    [Fact, Trait("Cost", "slow")]
    public async Task An_export_blocks_another_export_but_not_a_backup()
    {
        await Store(megabytes: 24); // more than the sockets buffer
        using var http = new HttpClient(new AdminTokenHandler(new SocketsHttpHandler { UseProxy = false }));

        using var export = await Stall("/backup?export=true");
        const string Sending = "sending an export to a holder of the admin token at 127.0.0.1";
        Assert.Matches($@"the request failed: .* already {Sending} \(started at .*Z\); wait", (await Cli("entity", "export")).Error);
        await Eventually.Holds(() => _service.Log.Any(line => line.Contains($"is {Sending}")));
        Assert.Equal(0, (await Cli("snapshot", "save", _file)).Code);
        var saved = await CommandLine.Run("entity", "export", "--backup", _file);
        Assert.Equal("exported 24 lines\n", saved.Error);

        using var backup = await Stall("/backup");
        await File.WriteAllBytesAsync(_file, await export.Content.ReadAsByteArrayAsync());
        Assert.Equal(saved, await CommandLine.Run("entity", "export", "--backup", _file));
        Assert.Equal(saved, await Cli("entity", "export", "--rate", "10000"));
        Assert.Contains("already sending a backup to ", (await Cli("snapshot", "save", _file)).Error);

        async Task<HttpResponseMessage> Stall(string path) =>
            (await http.GetAsync(Endpoint + path, HttpCompletionOption.ResponseHeadersRead)).EnsureSuccessStatusCode();
    }

    [Fact]
    public async Task A_connection_that_is_reset_during_the_download_is_reported_with_its_endpoint()
    {
        await using var node = WebApplication.CreateSlimBuilder(["urls=http://127.0.0.1:0", "Logging:LogLevel:Default=None"]).Build();
        node.MapGet("/backup", async (HttpContext context) =>
        {
            await context.Response.Body.WriteAsync(new byte[24 << 20]); // more than the sockets buffer
            context.Abort();
        });
        await node.StartAsync();

        var outcome = await CommandLine.Run("entity", "export", "--rate", "10000", "--endpoints", node.Urls.Single());
        Assert.Equal((1, ""), (outcome.Code, outcome.Output));
        Assert.Contains($"{new Uri(node.Urls.Single()).Port}: the download was interrupted", outcome.Error);
    }

    private async Task Store(int megabytes)
    {
        var guests = _service.App.Services.GetRequiredService<IReplicatedEntities<Guest>>();
        for (var id = 0; id < megabytes; id++) await guests[$"{id}"].SubmitAsync(new Note(new string('x', 1_000_000)));
    }

    private Task<CommandLine.Outcome> Cli(params string[] words) =>
        CommandLine.Run([.. words, "--endpoints", Endpoint, "--command-timeout", "60s"]);
}
