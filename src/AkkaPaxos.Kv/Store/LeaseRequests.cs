namespace AkkaPaxos.Kv;

/// <summary>Executes the requests that grant, renew, end and list leases.</summary>
internal sealed class LeaseRequests(LeaseTable leases, Keyspace keys, StoreHistory history)
{
    public Result Grant(LeaseGrantRequest grant)
    {
        if (grant.ID == 0) return new() { Error = KvErrors.LeaseNotFound() };
        if (grant.TTL > KvRules.MaxLeaseTtl) return new() { Error = KvErrors.LeaseTtlTooLarge() };
        if (leases.Find(grant.ID) is not null) return new() { Error = KvErrors.LeaseExists() };
        var ttl = Math.Max(grant.TTL, KvRules.MinLeaseTtl);
        leases.Renew(grant.ID, ttl);
        return new() { LeaseGrant = new() { Header = history.Header(), ID = grant.ID, TTL = ttl } };
    }

    public Result KeepAlive(LeaseKeepAliveRequest renewal)
    {
        var lease = leases.Find(renewal.ID);
        if (lease is not null)
        {
            leases.Renew(lease.ID, lease.TTL);
            leases.Checkpoint(new() { ID = lease.ID, Change = leases.Changes, Remaining = renewal.Remaining });
        }
        return new() { LeaseKeepAlive = new() { Header = history.Header(), ID = renewal.ID, TTL = lease?.TTL ?? 0 } };
    }

    public Result Checkpoint(LeaseCheckpoints checkpoints)
    {
        foreach (var lease in checkpoints.Leases) leases.Checkpoint(lease);
        return new() { LeaseCheckpoints = new() { Header = history.Header() } };
    }

    /// <summary>Ends a lease that <see cref="Upkeep.LeaseExpirer"/> has found expired, unless it was renewed since.</summary>
    public Result Expire(LeaseExpiry expiry) =>
        leases.Find(expiry.ID)?.Change == expiry.Change ? Revoke(expiry.ID) : new() { Error = KvErrors.LeaseNotFound() };

    /// <summary>Ends a lease, and deletes its keys in one revision.</summary>
    public Result Revoke(long id)
    {
        if (leases.Find(id) is null) return new() { Error = KvErrors.LeaseNotFound() };
        foreach (var key in leases.DetachKeys(id)) history.HasWritten |= keys.Delete(key, history.Revision + 1) is not null;
        leases.Remove(id);
        return new() { LeaseRevoke = new() { Header = history.Header() } };
    }

    public Result TimeToLive(LeaseTimeToLiveRequest asked)
    {
        var response = new LeaseTimeToLiveResponse { Header = history.Header(), ID = asked.ID, TTL = -1 };
        if (leases.Find(asked.ID) is { } lease)
        {
            (response.TTL, response.GrantedTTL, response.Change) = (lease.TTL, lease.TTL, lease.Change);
            if (asked.Keys) response.Keys.Add(leases.KeysOf(lease.ID));
        }
        return new() { LeaseTimeToLive = response };
    }

    public Result Leases() =>
        new() { Leases = new() { Header = history.Header(), Leases = { leases.All.Select(lease => new LeaseStatus { ID = lease.ID }) } } };

    public Result LeaseChanges(LeaseChangesRequest asked) => new()
    {
        LeaseChanges = new()
        {
            Leases = { leases.After(asked.After) },
            Gone = { asked.IDs.Where(id => leases.Find(id) is null) },
            Count = leases.Count
        },
    };
}
