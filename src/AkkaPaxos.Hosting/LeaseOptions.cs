namespace AkkaPaxos.Hosting;

/// <summary>The singletons and shards that <see cref="PaxosBuilder.AddLeases(Action{LeaseOptions})"/> gives a lease.</summary>
public enum LeaseScope
{
    /// <summary>All that name no other lease, and not <see cref="PaxosLeaseOption.None"/>.</summary>
    All,

    /// <summary>Only those that name <see cref="PaxosLeaseOption.Embedded"/>.</summary>
    Chosen,
}

/// <summary>The leases that a cluster stores itself.</summary>
public sealed class LeaseOptions
{
    /// <summary>The number of nodes that store them, from 1 to 9. The default is 3, which tolerates one failure.</summary>
    public int Replicas { get; set; } = 3;

    /// <summary>The default is <see cref="LeaseScope.All"/>.</summary>
    public LeaseScope Scope { get; set; }
}
