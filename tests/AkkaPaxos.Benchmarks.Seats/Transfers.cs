using System.Diagnostics;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>Wallets that start at zero and may be overdrawn, so that every transfer writes two of them.</summary>
internal interface IWallets
{
    Task OpenAsync(string id);

    /// <summary>Transfers one unit. The credit may follow later.</summary>
    Task TransferAsync(string from, string to, CancellationToken cancellationToken);

    /// <summary>Waits until every transfer is credited.</summary>
    Task SettleAsync();
}

/// <summary>Callers that transfer between random wallets. The measured time ends only when the last transfer is credited.</summary>
internal sealed class Transfers(IWallets wallets, bool isCaller) : INode
{
    public const string Name = "transfers", Messages = "messages", Transactions = "orleans-tx";
    public const int Wallets = 10_000;
    public static readonly string[] Contenders = [Messages, Transactions];

    private readonly string[] _ids = [.. Enumerable.Range(0, Wallets).Select(i => $"wallet-{i:00000}")];
    private Task? _opening;

    public async Task<object> AnswerAsync(Request request)
    {
        if (request is not Request.Load load) return isCaller;
        await (_opening ??= OpenAsync());
        var clock = Stopwatch.StartNew();
        var outcome = await ClosedLoop.Run(load.Clients, keys: 1, load.Seconds, (_, _, stop) =>
        {
            var sender = Random.Shared.Next(Wallets);
            return wallets.TransferAsync(_ids[sender], _ids[(sender + Random.Shared.Next(1, Wallets)) % Wallets], stop);
        }, CancellationToken.None);
        await wallets.SettleAsync();
        return Figures.Of(new Work(load.Contender, load.Clients, load.Seconds, WarmUp: 0, ValueSize: 0, Wallets),
            outcome with { Took = clock.Elapsed }, null);
    }

    // Keeps the activation of grains and the insertion of rows out of the measurements.
    private async Task OpenAsync()
    {
        foreach (var ids in _ids.Chunk(64)) await Task.WhenAll(ids.Select(wallets.OpenAsync));
    }
}
