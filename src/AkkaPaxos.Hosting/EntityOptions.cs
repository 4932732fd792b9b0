namespace AkkaPaxos.Hosting;

/// <summary>How entities are spread over a cluster. Every instance must use the same values. The name cannot change later.</summary>
public sealed class EntityOptions
{
    /// <summary>
    /// The name under which the data is stored, of letters, digits, <c>-</c> and <c>_</c>. The default is the entity's wire name, which is
    /// its class name unless it has a <see cref="WireNameAttribute"/>.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// The initial number of groups, from 1 to 1024. With the default of 0, existing entities keep their number, and a new type gets 12.
    /// To change the number later, leave this as it is, and call <see cref="PaxosPlacement.RegroupAsync"/>.
    /// </summary>
    public int Groups { get; set; }

    /// <summary>The number of nodes that hold each group. The default is 3, which tolerates one failure.</summary>
    public int Replicas { get; set; } = 3;
}
