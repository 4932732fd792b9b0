using System.Diagnostics;
using AkkaPaxos.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Benchmarks;

/// <summary>Placed entities that credit each other by messages, on a durable node with default settings.</summary>
internal sealed class EntityWallets(IReplicatedEntities<EntityWallets.Wallet> wallets) : IWallets
{
    /// <summary>Four per node, as the manual advises.</summary>
    public const int Groups = 12;

    public sealed record Transfer(string To, long Amount) : ICommand;

    public sealed record Credit(long Amount) : ICommand;

    public sealed record GetBalance : IQuery<long>;

    public sealed class Wallet : ReplicatedEntity
    {
        public Wallet()
        {
            var balance = Value<long>("balance");
            Sends<Wallet, Credit>();
            // Without a refund, a credit that fails shows in the sum, and cannot be counted as a transfer.
            Command<Transfer>((c, context) =>
            {
                balance.Value -= c.Amount;
                context.Send<Wallet>(c.To, new Credit(c.Amount));
            });
            Command<Credit>((c, _) => balance.Value += c.Amount);
            Query<GetBalance, long>(_ => balance.Value);
        }
    }

    public static async Task<INode> StartAsync(Request.Start start)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddSimpleConsole(console => console.SingleLine = true).SetMinimumLevel(LogLevel.Warning);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Akka:Remote:DotNetty:Tcp:Hostname"] = "127.0.0.1",
            ["Akka:Remote:DotNetty:Tcp:Port"] = $"{start.Ports[start.Id - 1]}",
            ["Akka:Cluster:SeedNodes:0"] = $"akka.tcp://akkapaxos@127.0.0.1:{start.Ports[0]}",
            ["AkkaPaxos:DataDirectory"] = start.Store,
            ["AkkaPaxos:Placement:Bootstrap"] = "true",
        });
        builder.AddPaxos().AddEntities<Wallet>(options => options.Groups = Groups);
        var host = builder.Build();
        await host.StartAsync();
        var service = new EntityWallets(host.Services.GetRequiredService<IReplicatedEntities<Wallet>>());
        while (true)
        {
            try
            {
                await service.SumAsync();
                return new Transfers(service, start.Id == 1);
            }
            catch (PaxosException)
            {
                await Task.Delay(100); // the cluster is bootstrapping, and the parent process has the deadline
            }
        }
    }

    public Task OpenAsync(string id) => wallets[id].SubmitAsync(new Credit(0));

    public Task TransferAsync(string from, string to, CancellationToken cancellationToken) =>
        wallets[from].SubmitAsync(new Transfer(to, 1), cancellationToken);

    // The debits have ended, so the sum only rises, and reaches zero with the last credit.
    public async Task SettleAsync()
    {
        var waited = Stopwatch.StartNew();
        while (await SumAsync() is var sum and not 0)
        {
            if (sum > 0 || waited.Elapsed > TimeSpan.FromMinutes(5))
                throw new InvalidOperationException($"the wallets sum to {sum} instead of 0; credits were repeated, lost or are stalled");
            await Task.Delay(100);
        }
    }

    private async Task<long> SumAsync()
    {
        var sum = 0L;
        await foreach (var (_, balance) in wallets.QueryAllAsync(new GetBalance())) sum += balance;
        return sum;
    }
}
