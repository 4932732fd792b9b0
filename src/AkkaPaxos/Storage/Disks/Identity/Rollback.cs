using System.IO.Hashing;
using System.Text;

namespace AkkaPaxos.Node;

/// <summary>A loss of acknowledged writes in a node's external stores.</summary>
/// <param name="Evidence">What is missing.</param>
/// <param name="IsTolerated">Whether the node may restart without those writes, because its durability is relaxed.</param>
internal sealed record Rollback(string Evidence, bool IsTolerated = false)
{
    /// <summary>See <see cref="LossId"/>. The evidence has the time of the loss or of the generation, so each loss has its own.</summary>
    public uint Code => XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(Evidence));

    public string Problem => $"its database has gone back in time ({Evidence})";
}
