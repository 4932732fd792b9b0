using AkkaPaxos.Node.ActivityProto;
using Kind = AkkaPaxos.Node.ActivityProto.ErasureStep.Types.Kind;

namespace AkkaPaxos.Node;

/// <summary>Lets one erasure run at a time, by a lease from every node that answers (<see cref="TurnKeeper"/>).</summary>
/// <remarks>Erasures that overlap lose no data, but pause several nodes at once and take each other's snapshots for problems.</remarks>
internal sealed class ErasureTurn(PaxosNode node, CancellationToken cancellationToken)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly ulong _id = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <param name="erase">Runs once it is its turn.</param>
    /// <param name="waiting">Is called first if another erasure is running.</param>
    public async Task<T> RunAsync<T>(Func<Task<T>> erase, Action waiting)
    {
        try
        {
            if (!await TryTakeAsync().ConfigureAwait(false))
            {
                waiting();
                do await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
                while (!await TryTakeAsync().ConfigureAwait(false));
            }
            var erasure = erase();
            while (await Task.WhenAny(erasure, Task.Delay(PollInterval, CancellationToken.None)).ConfigureAwait(false) != erasure)
                await NotifyAllAsync(Kind.TakeTurn).ConfigureAwait(false);
            return await erasure.ConfigureAwait(false);
        }
        finally
        {
            await NotifyAllAsync(Kind.EndTurn).ConfigureAwait(false);
        }
    }

    // All erasures ask in the same order, so none waits for one that waits for it.
    private async Task<bool> TryTakeAsync()
    {
        foreach (var keeper in KnownNode.AllOf(node).OrderBy(known => known.Id))
            if (await keeper.AskAsync(node, RequestOf(Kind.TakeTurn), cancellationToken).ConfigureAwait(false) is { Erasure.IsTaken: true })
                return false;
        return true;
    }

    private Task NotifyAllAsync(Kind kind) =>
        Task.WhenAll(KnownNode.AllOf(node).Select(keeper => keeper.AskAsync(node, RequestOf(kind), CancellationToken.None)));

    private ActivityProto.Request RequestOf(Kind kind) => new() { Erasure = new() { Id = _id, Kind = kind } };
}

/// <summary>Knows which erasure's turn it is. One thread at a time may use it.</summary>
internal sealed class TurnKeeper
{
    /// <summary>A turn ends unless it is renewed within this time, because its node may have failed.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(15);

    private ulong _holder;
    private TimeSpan _endsAt;

    public ErasureProgress Answer(ErasureStep request, TimeSpan now)
    {
        if (_holder != request.Id && now < _endsAt) return new() { IsTaken = true };
        _holder = request.Id;
        _endsAt = request.Kind == Kind.TakeTurn ? now + Lease : now;
        return new();
    }
}
