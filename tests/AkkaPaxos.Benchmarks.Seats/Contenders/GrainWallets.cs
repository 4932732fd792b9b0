using Orleans.Concurrency;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace AkkaPaxos.Benchmarks;

/// <summary>Grains that are debited and credited in one Orleans transaction.</summary>
internal sealed class GrainWallets(IGrainFactory grains, ITransactionClient transactions) : IWallets
{
    public Task OpenAsync(string id) => CommitAsync([(id, 0)], CancellationToken.None);

    // Locking in the order of ids avoids deadlocks, which Orleans resolves by timeouts.
    public Task TransferAsync(string from, string to, CancellationToken cancellationToken) =>
        CommitAsync(string.CompareOrdinal(from, to) < 0 ? [(from, -1), (to, 1)] : [(to, 1), (from, -1)], cancellationToken);

    public Task SettleAsync() => Task.CompletedTask;

    private async Task CommitAsync((string Id, int Amount)[] changes, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await transactions.RunTransaction(TransactionOption.Create, async () =>
                {
                    foreach (var (id, amount) in changes) await grains.GetGrain<IWalletGrain>(id).AddAsync(amount);
                });
                return;
            }
            catch (OrleansTransactionAbortedException) when (attempt < 10 && !cancellationToken.IsCancellationRequested)
            {
                // An aborted transaction has no effect, so it is retried.
            }
        }
    }
}

internal interface IWalletGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task AddAsync(long amount);
}

[GenerateSerializer]
internal sealed class GrainBalance
{
    [Id(0)]
    public long Amount { get; set; }
}

[Reentrant]
internal sealed class WalletGrain([TransactionalState("balance")] ITransactionalState<GrainBalance> balance) : Grain, IWalletGrain
{
    public Task AddAsync(long amount) => balance.PerformUpdate(state => state.Amount += amount);
}
