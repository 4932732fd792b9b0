using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Compartmentalized;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Experiments.Mutants;

/// <summary>Hands each slot to one proxy leader, whatever becomes of it (liveness).</summary>
public sealed class HandsOverOnce(RoleContext context) : SequencingLeader(context)
{
    /// <inheritdoc/>
    protected override Props NewCommander(RoleContext context, PValue pvalue, IReadOnlyList<NodeId> avoid) =>
        Props.Create(typeof(Wrong), context, Self, pvalue, avoid);

    private sealed class Wrong(RoleContext context, IActorRef leader, PValue pvalue, IReadOnlyList<NodeId> avoid)
        : Delegation(context, leader, pvalue, avoid)
    {
        protected override void OnReceive(object message)
        {
            if (message is not Resend) base.OnReceive(message);
        }
    }
}

/// <summary>Its proxy leaders command every slot with the voters of the one that their replica executes next (M1).</summary>
public sealed class ProxiesGuessWhoVotes(RoleContext context) : SequencingLeader(context)
{
    /// <inheritdoc/>
    protected override Props NewProxy(RoleContext context) => Props.Create(typeof(Wrong), context);

    private sealed class Wrong(RoleContext context) : ProxyLeader(context)
    {
        private long _executed = 1;

        protected override void OnReceive(object message)
        {
            if (message is Executed executed) _executed = Math.Max(_executed, executed.SlotOut);
            base.OnReceive(message);
        }

        protected override bool KnowsWhoGoverns(long slot) => true;

        // The node itself may know of later voters from its peers' hellos, which would hide the flaw.
        protected override Props NewCommander(RoleContext context, PValue pvalue, IReadOnlyList<NodeId> avoid) =>
            base.NewCommander(context with { Membership = new Membership(context.Membership.At(_executed)) }, pvalue, avoid);
    }
}

/// <summary>Answers reads as if its commanders told it of decisions before anybody else (linearizability).</summary>
public sealed class TakesItselfForTold(RoleContext context) : SequencingLeader(context)
{
    /// <inheritdoc/>
    protected override bool HearsFirst => true;
}
