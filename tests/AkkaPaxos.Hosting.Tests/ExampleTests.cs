using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>
/// The example of a service in the documentation, three times; it keeps nothing here. <see cref="DurableTests"/> has it as it stands there.
/// </summary>
public sealed class ExampleTests : HostTestBase
{
    /// <summary>Counts the starts of all services together.</summary>
    public sealed class Starts(Paxos paxos, ILogger<Starts> log) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stop)
        {
            var sum = await paxos.Submit(Counter.ToBytes(1), stop); // executed once, on every node
            log.LogInformation("start number {Number}", Counter.ToNumber(sum));
        }
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Three_services_count_their_starts()
    {
        var addresses = Ports.Free(3).Select(Address).ToArray();
        var hosts = await Task.WhenAll(Enumerable.Range(1, 3).Select(number =>
        {
            var builder = Host.CreateApplicationBuilder();
            builder.Services.AddAkka("my-app", akka => akka
                .WithPaxos(new PaxosOptions
                {
                    NodeId = number,
                    Members = { [1] = addresses[0], [2] = addresses[1], [3] = addresses[2] },
                    StateMachine = typeof(Counter),
                    InMemory = true,
                }));
            builder.Services.AddPaxos(); // for constructors that take a Paxos
            builder.Services.AddHostedService<Starts>();
            return Start(builder);
        }));

        await Eventually.Holds(() => Task.FromResult(Log.Count == 3));
        Assert.Equal(["Information: start number 1", "Information: start number 2", "Information: start number 3"], Log.Order());
        using var patience = new CancellationTokenSource(InTime);
        Assert.Equal(3, Counter.ToNumber(await PaxosOf(hosts[1]).Query(default, cancellation: patience.Token)));
    }
}
