using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>Makes numbered deposits into a few accounts, and checks that each acknowledged one took effect exactly once.</summary>
internal sealed class DepositLoad<T> where T : Account
{
    private const int Accounts = 24;
    private static readonly CommandOptions Options = new() { Timeout = PlacedCluster.Timeout };

    private readonly ConcurrentQueue<int> _acknowledged = [];
    private int _last;

    public int Count => _acknowledged.Count;

    /// <summary>Makes one deposit into every account.</summary>
    public Task Round(IHost host) => Task.WhenAll(Enumerable.Range(0, Accounts).Select(async _ =>
    {
        var number = Interlocked.Increment(ref _last);
        Assert.Equal(1, await AccountOf(host, number).SubmitAsync(new Deposit(number), Options));
        _acknowledged.Enqueue(number);
    }));

    /// <summary>Keeps depositing through a host while something happens.</summary>
    public async Task During(IHost host, Func<Task> change)
    {
        var changing = Task.Run(change);
        do
        {
            await Round(host);
            await Task.WhenAny(changing, Task.Delay(100));
        }
        while (!changing.IsCompleted);
        await changing;
    }

    public async Task Verify(IHost host)
    {
        var found = await Task.WhenAll(Enumerable.Range(0, Accounts)
            .Select(account => AccountOf(host, account).QueryAsync(new GetDeposits(), new() { Timeout = PlacedCluster.Timeout })));
        Assert.NotEmpty(_acknowledged);
        Assert.Equal(_acknowledged.Order(), found.SelectMany(numbers => numbers).Order());
    }

    public static IReplicated<T> AccountOf(IHost host, int number) =>
        host.Services.GetRequiredService<IReplicatedEntities<T>>()[$"account-{number % Accounts}"];
}
