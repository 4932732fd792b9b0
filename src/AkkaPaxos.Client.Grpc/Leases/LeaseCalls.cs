using System.Diagnostics;
using System.Security.Cryptography;
using AkkaPaxos.Kv.Services;
using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>The calls of the Lease service. All may be repeated, because the client chooses the ID.</summary>
internal static class LeaseCalls
{
    public static Task<LeaseTerm> GrantAsync(this Failover nodes, TimeSpan timeToLive, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        var id = (BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue) | 1;
        return nodes.RetryAsync("LeaseGrant", async attempt =>
        {
            try
            {
                var sentAt = Stopwatch.GetTimestamp();
                var granted = await new Lease.LeaseClient(attempt.Invoker)
                    .LeaseGrantAsync(new() { ID = id, TTL = (long)Math.Ceiling(timeToLive.TotalSeconds) }, attempt.Options)
                    .ConfigureAwait(false);
                var term = new LeaseTerm(id, granted.TTL, sentAt);
                if (term.UntilRenewal > TimeSpan.Zero) return term;
            }
            catch (RpcException e) when (e.Status.Detail == RpcErrors.LeaseExists)
            {
                // An earlier attempt granted it.
            }
            return await RenewAsync(attempt, id).ConfigureAwait(false);
        }, cancellationToken);
    }

    public static Task<LeaseTerm> RenewAsync(this Failover nodes, LeaseTerm term, CancellationToken cancellationToken)
    {
        // Several nodes must be tried before the lease is lost.
        var attemptTimeout = term.Length / 6 < Failover.AttemptTimeout ? term.Length / 6 : Failover.AttemptTimeout;
        return nodes.RetryAsync("LeaseKeepAlive", attempt => RenewAsync(attempt, term.Id), attemptTimeout, cancellationToken);
    }

    public static async Task RevokeAsync(this Failover nodes, long id, CancellationToken cancellationToken)
    {
        try
        {
            await nodes.RetryAsync("LeaseRevoke",
                attempt => new Lease.LeaseClient(attempt.Invoker).LeaseRevokeAsync(new() { ID = id }, attempt.Options).ResponseAsync,
                cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException e) when (e.StatusCode == StatusCode.NotFound)
        {
            // It has expired, or an earlier attempt revoked it.
        }
    }

    private static async Task<LeaseTerm> RenewAsync(Attempt attempt, long id)
    {
        var sentAt = Stopwatch.GetTimestamp();
        using var stream = new Lease.LeaseClient(attempt.Invoker).LeaseKeepAlive(attempt.Options);
        var renewed = await attempt.ExchangeAsync(stream, new() { ID = id }).ConfigureAwait(false);
        await stream.RequestStream.CompleteAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new(id, Math.Max(0, renewed.TTL), sentAt);
    }
}
