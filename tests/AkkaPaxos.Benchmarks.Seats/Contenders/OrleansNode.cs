using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Reservations;

namespace AkkaPaxos.Benchmarks;

/// <summary>An Orleans silo with default settings, and with membership and grain state in PostgreSQL.</summary>
internal sealed class OrleansNode(IGrainFactory grains, bool isCaller) : INode
{
    public const string Kind = "orleans";

    public static async Task<INode> StartAsync(Request.Start start)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddSimpleConsole(console => console.SingleLine = true).SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo => (start.Kind == Transfers.Transactions ? silo.UseTransactions() : silo)
            .ConfigureEndpoints(IPAddress.Loopback, start.Ports[start.Id - 1], gatewayPort: 0)
            .UseAdoNetClustering(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", start.Store))
            .AddAdoNetGrainStorageAsDefault(ado => (ado.Invariant, ado.ConnectionString) = ("Npgsql", start.Store)));
        var host = builder.Build();
        await host.StartAsync();
        var membership = host.Services.GetRequiredService<IClusterMembershipService>();
        while (membership.CurrentSnapshot.Members.Values.Count(member => member.Status == SiloStatus.Active) < start.Ports.Length)
            await Task.Delay(100);
        if (start.Kind == Transfers.Transactions)
            return new Transfers(ActivatorUtilities.CreateInstance<GrainWallets>(host.Services), start.Id == 1);
        return new OrleansNode(host.Services.GetRequiredService<IGrainFactory>(), start.Id == 1);
    }

    public async Task<object> AnswerAsync(Request request)
    {
        if (request is not Request.Load load) return isCaller;
        var hall = grains.GetGrain<IHallGrain>("hall");
        return await Workload.RunAsync(
            new Service(load.Contender == Throughput.OrleansHall ? _ => hall : seat => grains.GetGrain<ISeatGrain>(seat)), load);
    }

    // Orleans has its own deadline for a call.
    private sealed class Service(Func<string, IBookings> grainOf) : ISeatService
    {
        public async Task<Booking?> ReserveAsync(string seat, string who, TimeSpan hold, CancellationToken cancellationToken) =>
            await grainOf(seat).ReserveAsync(seat, who, hold) is { } b ? new Booking(b.Seat, b.Who, b.Number, b.HeldUntil) : null;

        public Task<bool> CancelAsync(string seat, string who, CancellationToken cancellationToken) => grainOf(seat).CancelAsync(seat, who);
    }
}
