using System.Diagnostics;
using System.Runtime.CompilerServices;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Client;

/// <summary>Grants, renews and revokes leases, and uses the local clock to detect that one may have expired.</summary>
internal sealed class ClientLeases(AuthenticatedCalls calls)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan UnknownLeaseTimeout = TimeSpan.FromSeconds(30);

    private readonly LeaseTerms _terms = new();

    public async Task<LeaseGrantResponse> Grant(LeaseGrantRequest grant, CancellationToken cancel)
    {
        var sentAt = Stopwatch.GetTimestamp();
        var granted = await calls.Ask<LeaseGrantResponse>(new Operation { LeaseGrant = grant.Clone() }, cancel).ConfigureAwait(false);
        var term = new LeaseTerm(granted.ID, granted.TTL, sentAt);
        _terms.Record(term);
        // A slow grant, such as a client's first call, would leave too little time for the first renewal.
        if (term.UntilRenewal == TimeSpan.Zero) await Renew(new() { ID = granted.ID }, cancel).ConfigureAwait(false);
        return granted;
    }

    public Task<LeaseRevokeResponse> Revoke(LeaseRevokeRequest revocation, CancellationToken cancel)
    {
        _terms.Forget(revocation.ID);
        return calls.Ask<LeaseRevokeResponse>(new Operation { LeaseRevoke = revocation }, cancel);
    }

    public async IAsyncEnumerable<LeaseKeepAliveResponse> KeepAlive(LeaseKeepAliveRequest renewal,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        for (var term = _terms.Find(renewal.ID); ;)
        {
            var sentAt = Stopwatch.GetTimestamp();
            var renewed = await RenewWithin(term, renewal, cancel).ConfigureAwait(false);
            var next = new LeaseTerm(renewal.ID, renewed.TTL, sentAt);
            if (term is null && renewed.TTL > 0 && next.UntilRenewal == TimeSpan.Zero)
            {
                // The first response was too slow to rely on. The caller has been promised nothing yet, so the client tries again.
                term = next with { SentAt = Stopwatch.GetTimestamp() };
                continue;
            }
            yield return renewed;
            if (renewed.TTL <= 0) yield break;
            term = next;
            await Task.Delay(term.UntilRenewal, cancel).ConfigureAwait(false);
        }
    }

    private async Task<LeaseKeepAliveResponse> RenewWithin(LeaseTerm? term, LeaseKeepAliveRequest renewal, CancellationToken cancel)
    {
        using var limit = new CancellationTokenSource(term?.UntilLoss ?? UnknownLeaseTimeout);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancel);
        try
        {
            either.Token.ThrowIfCancellationRequested();
            return await Renew(renewal, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested)
        {
            cancel.ThrowIfCancellationRequested();
            var time = term is null ? $"{UnknownLeaseTimeout.TotalSeconds:0} s" : $"90 % of its TTL of {term.Seconds} s";
            throw new LeaseLostException($"lease {renewal.ID:x} may expire, because the cluster acknowledged no renewal within {time}: "
                + "stop using its locks and keys, and grant a new lease");
        }
    }

    public async Task<LeaseKeepAliveResponse> Renew(LeaseKeepAliveRequest renewal, CancellationToken cancel)
    {
        await AuthorizeRenewal(renewal, cancel).ConfigureAwait(false);
        var sentAt = Stopwatch.GetTimestamp();
        var renewed = await calls.Ask<LeaseKeepAliveResponse>(new Operation { LeaseKeepAlive = renewal }, cancel).ConfigureAwait(false);
        _terms.Record(new(renewal.ID, renewed.TTL, sentAt));
        return renewed;
    }

    // A node refuses reads while it is overloaded or its disk is not admitted yet. That must not cost the caller its lease.
    private async Task AuthorizeRenewal(LeaseKeepAliveRequest renewal, CancellationToken cancel)
    {
        while (true)
        {
            try
            {
                await calls.Ask<AuthorizationResponse>(new Operation { Authorization = new() { Renewal = renewal } }, cancel)
                    .ConfigureAwait(false);
                return;
            }
            catch (OverloadedException)
            {
                await Task.Delay(RetryInterval, cancel).ConfigureAwait(false);
            }
        }
    }
}
