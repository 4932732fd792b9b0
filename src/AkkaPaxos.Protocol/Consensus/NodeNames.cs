namespace AkkaPaxos.Consensus;

/// <summary>Names nodes in messages.</summary>
internal static class NodeNames
{
    /// <summary><c>node 1</c>, or <c>nodes 1, 2</c>.</summary>
    public static string Of<T>(IReadOnlyCollection<T> nodes) => $"node{(nodes.Count > 1 ? "s" : "")} {string.Join(", ", nodes)}";
}
