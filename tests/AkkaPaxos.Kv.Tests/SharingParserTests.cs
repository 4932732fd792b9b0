using Google.Protobuf;
using static AkkaPaxos.Kv.Tests.Store;

namespace AkkaPaxos.Kv.Tests;

public sealed class SharingParserTests
{
    private static byte[] Encoded(bool isTxn, int size)
    {
        var put = new PutRequest { Key = Bytes("key"), Value = Bytes(new string('v', size)), Lease = -7 };
        var txn = new TxnRequest { Compare = { new Compare { Key = put.Key } }, Success = { Op(put) }, Failure = { Get("key") } };
        return KvOperations.Encode(isTxn ? Op(txn) : Op(put)).ToArray();
    }

    [Theory]
    [InlineData(false, 128)]
    [InlineData(false, 3_000_000)]
    [InlineData(true, 128)]
    [InlineData(true, 16_380)]
    public void The_value_is_not_copied(bool isTxn, int size)
    {
        var bytes = Encoded(isTxn, size);

        var decoded = SharingParser.TryDecode(bytes)!;

        Assert.Equal(Operation.Parser.ParseFrom(bytes), decoded);
        Assert.True((decoded.Put ?? decoded.Txn.Success[0].RequestPut).Value.Span.Overlaps(bytes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Changed_truncated_and_merged_operations_are_decoded_as_by_protobuf_or_not_at_all(bool isTxn)
    {
        var bytes = Encoded(isTxn, 140);
        byte[][] others = [Encoded(false, 0), Encoded(false, 1), Encoded(true, 1), KvOperations.Encode(Get("key")).ToArray()];
        List<byte[]> inputs = [.. others.SelectMany(other => (byte[][])[[.. bytes, .. other], [.. other, .. bytes]])];
        for (var at = 0; at < bytes.Length; at++)
        {
            inputs.Add(bytes[..at]);
            for (var value = 0; value < 256 && bytes[at] != 'v'; value++) inputs.Add([.. bytes[..at], (byte)value, .. bytes[(at + 1)..]]);
        }

        var decoded = inputs.Select(input => (Input: input, Op: SharingParser.TryDecode(input))).Where(d => d.Op is not null).ToList();

        Assert.InRange(decoded.Count, 1000, inputs.Count - 1000);
        Assert.All(decoded, d => Assert.Equal(Operation.Parser.ParseFrom(d.Input).ToByteString(), d.Op.ToByteString()));
    }
}
