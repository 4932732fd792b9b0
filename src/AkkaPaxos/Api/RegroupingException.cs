namespace AkkaPaxos.Node;

/// <summary>A call was not executed, because the entities of its group are moving, or have moved, to other groups.</summary>
internal sealed class RegroupingException(string group) : PaxosException($"group {group} is being regrouped; try again");
