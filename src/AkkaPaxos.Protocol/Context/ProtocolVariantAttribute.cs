namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Marks a custom role whose data other protocols would misinterpret, for example because it chooses values with other quorums. Its node
/// records the name on its disk, and from then on refuses to start unless its roles have the same name.
/// </summary>
/// <remarks>A variant may continue from the standard protocol's data, unless its replica is an <see cref="ISlotlessReplica"/>.</remarks>
/// <param name="name">The variant's name. It is stored, so do not change it.</param>
[AttributeUsage(AttributeTargets.Class)]
public sealed class ProtocolVariantAttribute(string name) : Attribute
{
    /// <summary>The variant's name.</summary>
    public string Name { get; } = name;
}
