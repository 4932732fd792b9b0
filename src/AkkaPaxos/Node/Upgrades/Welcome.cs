using System.ComponentModel;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// The answer of release b0876f8 to a <see cref="Hello"/>. No node sends it: a node sees in <see cref="DiskClaim.Known"/> who welcomes it.
/// The type stays for programs that name it.
/// </summary>
/// <param name="From">The node that welcomes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Welcome(NodeId From) : IPaxosMessage;
