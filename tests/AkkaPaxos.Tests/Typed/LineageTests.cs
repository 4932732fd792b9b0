using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Typed;
using Google.Protobuf;

namespace AkkaPaxos.Tests.Typed;

public sealed class LineageTests
{
    // Nodes of all releases must derive the same ids.
    [Theory, InlineData(1), InlineData(300)]
    public void An_id_is_the_hash_of_its_parent_its_number_per_label_its_runner_and_its_label(int length)
    {
        var (a, b, c) = (new string('ä', length), "b", "c");
        var lineage = new Lineage(ByteString.CopyFromUtf8("parent"), "Wallet w");

        foreach (var (label, number) in new[] { (a, 1), (b, 1), (a, 2), (c, 1), (b, 2), (a, 3) })
            Assert.Equal(Lineage.Bytes(XxHash128.HashToUInt128(Encoding.UTF8.GetBytes($"parent{number} 8 Wallet w {label}"))),
                lineage.Next(label));
    }
}
