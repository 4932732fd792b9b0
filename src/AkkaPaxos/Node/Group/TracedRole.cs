using Akka.Actor;

namespace AkkaPaxos.Node;

/// <summary>An actor as a trace shows it. A child counts as its role, unless it is named as a scout or commander.</summary>
internal sealed record TracedRole(string Group, string Name)
{
    private static readonly string[] Children = ["scout", "commander"];

    /// <summary>The role of a path such as <c>/user/paxos/default/leader-1/commander-2-17</c>; null if it belongs to none.</summary>
    public static TracedRole? Of(ActorPath actor)
    {
        if (actor.Elements is not ["user", "paxos", var group, var role, ..]) return null;
        if (role.AsSpan().TrimEnd("0123456789") is not [.. var name, '-']) return null;
        var child = actor.Depth > 4 ? Array.Find(Children, kind => actor.Name.StartsWith(kind, StringComparison.Ordinal)) : null;
        return new TracedRole(group, child ?? name.ToString());
    }
}
