using Akka.Coordination;

namespace AkkaPaxos.Coordination;

/// <summary>A lease that every owner gets. Akka.Hosting's options can name another lease than the default one, but not none.</summary>
internal sealed class NoLease(LeaseSettings settings) : Lease(settings)
{
    public const string ConfigPath = "akka.coordination.lease.paxos-none";

    public override Task<bool> Acquire() => Task.FromResult(true);

    public override Task<bool> Acquire(Action<Exception?> leaseLostCallback) => Acquire();

    public override Task<bool> Release() => Task.FromResult(true);

    public override bool CheckLease() => true;
}
