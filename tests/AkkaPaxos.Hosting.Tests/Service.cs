using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>
/// A service with nothing but the documentation's options, in a process of its own: for each number in its input it says the sum after that
/// was added. Its arguments are its number and the addresses of all.
/// </summary>
internal static class Service
{
    /// <summary>What a line with a sum begins with, among those of the log.</summary>
    public const string Sum = "sum ";

    private static Task Main(string[] arguments) => arguments switch
    {
        [LedgerService.Command, var settings] => LedgerService.RunAsync(settings),
        [Life.SeatService.Command, var release, .. var rest] => Life.SeatService.RunAsync(release, rest),
        [HeapChurn.Command, var address] => HeapChurn.RunAsync(address),
        _ => RunAsync(arguments),
    };

    private static async Task RunAsync(string[] arguments)
    {
        var options = new PaxosOptions { NodeId = int.Parse(arguments[0]), StateMachine = typeof(Counter) };
        for (var id = 1; id < arguments.Length; id++) options.Members[id] = arguments[id];
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("my-app", akka => akka.WithPaxos(options)).AddPaxos();
        using var host = builder.Build();
        await host.StartAsync();
        var paxos = host.Services.GetRequiredService<Paxos>();
        while (await Console.In.ReadLineAsync() is { } line)
            Console.WriteLine($"{Sum}{Counter.ToNumber(await paxos.Submit(Counter.ToBytes(long.Parse(line))))}");
    }
}
