using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaPaxos.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Cli.Tests;

public sealed class OutboxCommandTests
{
    public sealed record Invite(string Friend) : ICommand;

    public sealed record Decline : ICommand;

    public sealed record Letter(string To);

    public sealed class Guest : ReplicatedEntity
    {
        public Guest()
        {
            Sends<Guest, Decline>();
            Emits<Letter>();
            Command<Invite>((invite, context) =>
            {
                context.Send<Guest>(invite.Friend, new Decline());
                context.Emit(new Letter(invite.Friend));
            });
            Command<Decline>((_, _) => throw new InvalidOperationException("busy"));
        }
    }

    public sealed class ClosedOffice : IEffectHandler<Letter>
    {
        public Task<ICommand?> HandleAsync(Letter effect, EffectContext context, CancellationToken cancellationToken) =>
            throw new IOException("the office is closed");
    }

    [Fact, Trait("Cost", "slow")]
    public async Task An_operator_sees_failures_and_manages_effects_and_parked_work()
    {
        var builder = WebApplication.CreateSlimBuilder(
            ["AkkaPaxos:Durability=Memory", "AkkaPaxos:CallTimeout=60s", "urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.AddPaxos().AddEntities<Guest>("guests", 2).AddEffect<Letter, ClosedOffice>();
        await using var app = builder.Build();
        app.MapPaxos();
        await app.StartAsync();
        var endpoint = $"{app.Urls.Single()}/paxos";
        var guests = app.Services.GetRequiredService<IReplicatedEntities<Guest>>();
        foreach (var guest in (string[])["ann", "bob"]) await guests[guest].SubmitAsync(new Invite("eve"));

        const string Totals = "messages: 0 pending, 2 failed; effects: 2 pending, 2 failing";
        await Eventually.Holds(async () => (await Cli("outbox status")).Output.Contains(Totals));
        await Eventually.Holds(async () => (await Cli("status")).Output.Contains(Totals));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        // Metrics are cached for a second.
        await Eventually.Holds(async () =>
            Regex.IsMatch(await http.GetStringAsync($"{endpoint}/metrics"), "akkapaxos_effects_failing.group=.guests-[^ ]* [12]"));
        Assert.Matches("Letter of entity .ann. in group guests-.*: IOException: the office is", (await Cli("outbox effects")).Output);
        var first = await Cli("outbox effects --limit 1 --json");
        Assert.Contains("raise --limit", first.Error);
        var id = (string?)Assert.Single(JsonNode.Parse(first.Output)!["effects"]!.AsArray())!["id"];

        Assert.StartsWith("2 effects are due now", (await Cli("outbox retry all")).Output);
        Assert.StartsWith("1 effect is due now", (await Cli($"outbox retry {id}")).Output);
        Assert.Equal(1, (int)JsonNode.Parse((await Cli($"outbox retry {id} -w json")).Output)!["count"]!);
        Assert.StartsWith("1 effect is discarded", (await Cli($"outbox discard {id}")).Output);
        Assert.Contains("no failing effect has the id", (await Cli($"outbox discard {id}")).Error);
        Assert.Contains("give the id of one effect", (await Cli("outbox discard all")).Error);
        Assert.Equal(2, (await Cli("outbox effects --limit 0")).Code);
        Assert.Contains("effects: 1 pending, 1 failing", (await Cli("outbox status")).Output);

        Assert.Contains("2 parked", (await Cli("outbox status")).Output);
        Assert.Matches("message Decline of entity .ann. in .* to Guest .eve., .*: System.InvalidOperationException: busy",
            (await Cli("outbox parked --type Decline")).Output);
        Assert.StartsWith("nothing is parked", (await Cli("outbox parked --type Letter")).Output);
        Assert.Contains("no class has", (await Cli("outbox retry --type decline")).Error);
        Assert.Equal(0, (await Cli("outbox running")).Code);
        Assert.Contains("no class has", (await Cli("outbox pause Typo")).Error);
        Assert.StartsWith("2 parked items are retried", (await Cli("outbox retry --type Decline")).Output);
        await Eventually.Holds(async () => (await Cli("outbox status")).Output.Contains("0 pending, 4 failed"));
        Assert.StartsWith("Decline is paused", (await Cli("outbox pause Decline")).Output);
        Assert.Contains("Decline is paused; first run", (await Cli("outbox retry --type Decline")).Error);
        await guests["cid"].SubmitAsync(new Invite("eve"));
        await Eventually.Holds(async () => (await Cli("outbox status")).Output.Contains("3 parked; paused: Decline"));
        Assert.StartsWith("Decline is resumed, and 1 parked item is retried", (await Cli("outbox resume Decline")).Output);
        await Eventually.Holds(async () => (await Cli("outbox status")).Output.Contains("0 pending, 5 failed"));
        var parked = JsonNode.Parse((await Cli("outbox parked --json")).Output)!["items"]![0]!;
        Assert.Equal(("Message", "{}"), ((string?)parked["kind"], (string?)parked["content"]));
        Assert.StartsWith("1 parked item is discarded", (await Cli($"outbox discard {parked["id"]}")).Output);
        Assert.Equal(2, (await Cli("outbox discard")).Code);
        Assert.StartsWith("2 parked items are discarded", (await Cli("outbox discard --type Decline")).Output);

        await Assert.ThrowsAsync<ArgumentException>(() => guests["a\ud83d"].SubmitAsync(new Invite("eve")));
        await Assert.ThrowsAsync<ArgumentException>(() => guests["a"].SubmitAsync(new Invite("eve"), new() { IdempotencyKey = "\ude00" }));
        await app.StopAsync();

        Task<CommandLine.Outcome> Cli(string command) =>
            CommandLine.Run([.. command.Split(' '), "--endpoints", endpoint, "--command-timeout", "60s"]);
    }
}
