using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Takes the place of a role that is set to <c>none</c>, so that messages to that role are not dead letters.</summary>
internal sealed class AbsentRole : UntypedActor
{
    /// <summary>The value of <c>akkapaxos.role.NAME</c> that leaves a role out.</summary>
    public const string Setting = "none";

    public AbsentRole(RoleContext context) => ArgumentNullException.ThrowIfNull(context);

    protected override void OnReceive(object message)
    {
        if (message is GetOthersProgress) Sender.Tell(new OthersProgress([]), Self); // the node's status waits for this
    }
}
