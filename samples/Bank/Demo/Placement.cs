namespace Bank.Demo;

/// <summary>The parts of the answer to <c>GET /paxos/placement</c> that the demo reads.</summary>
internal sealed record Placement(Placement.Node[] Nodes, Placement.Group[] Groups)
{
    public sealed record Node(long Id, string Address, string State);

    public sealed record Group(string Name, string State, bool IsMoving, Replica[] Replicas);

    public sealed record Replica(long Node);

    public Node? Find(Instance instance) => Array.Find(Nodes, node => node.Address.EndsWith($"@{instance.Address}"));

    /// <summary>The groups of accounts of which an instance has data.</summary>
    public string[] GroupsOn(Instance instance) =>
    [
        .. from @group in Groups
           where @group.Name != "paxos-placement" && @group.Replicas.Any(replica => replica.Node == Find(instance)?.Id)
           select @group.Name,
    ];

    /// <summary>Whether every group is healthy on three of these instances, they hold similar numbers of groups, and none moves.</summary>
    public bool IsBalancedOn(IReadOnlyList<Instance> instances)
    {
        var nodes = instances.Select(Find).OfType<Node>().ToList();
        var counts = instances.Select(instance => GroupsOn(instance).Length).ToList();
        return nodes.Count == instances.Count && counts.Max() - counts.Min() <= 1
            && Groups.All(group => group is { State: "Healthy", IsMoving: false }
                && group.Replicas.Count(replica => nodes.Exists(node => node.Id == replica.Node)) == 3);
    }
}
