using System.Buffers.Binary;
using System.Runtime.InteropServices;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// A node of ours with one group whose state is a hash table in memory, so that it measures replication and little else. A write is 16
/// bytes: the key and the value have 8 each. The first node has the callers.
/// </summary>
internal sealed class TableNode : EmbeddedNode
{
    private const int EntryBytes = 2 * sizeof(long);

    private readonly Paxos _paxos;
    private readonly bool _isFirst;

    public sealed class Table : IStateMachine
    {
        private readonly Dictionary<long, long> _values = [];

        public ulong Checksum { get; private set; }

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
        {
            Set(operation.Span);
            return default;
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) =>
            BitConverter.GetBytes(_values.GetValueOrDefault(BinaryPrimitives.ReadInt64LittleEndian(query.Span)));

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
        {
            var entries = _values.ToArray();
            return () => entries.OrderBy(entry => entry.Key).Chunk(4096)
                .Select(part => new ReadOnlyMemory<byte>([.. part.SelectMany(entry => Encode(entry.Key, entry.Value))]));
        }

        public void Restore(ReadOnlyMemory<byte> part)
        {
            for (var at = 0; at < part.Length; at += EntryBytes) Set(part.Span[at..]);
        }

        private void Set(ReadOnlySpan<byte> entry)
        {
            var (key, value) = (BinaryPrimitives.ReadInt64LittleEndian(entry), BinaryPrimitives.ReadInt64LittleEndian(entry[8..]));
            ref var stored = ref CollectionsMarshal.GetValueRefOrAddDefault(_values, key, out _);
            Checksum = unchecked(Checksum + (ulong)((2 * key + 1) * (value - stored)));
            stored = value;
        }
    }

    /// <param name="ports">The ports of all nodes.</param>
    /// <param name="own">The place of this node's among them.</param>
    /// <param name="folder">The folder of all nodes.</param>
    public TableNode(int[] ports, int own, string folder)
    {
        var system = EntitiesNode.StartNode(ports, own, folder, $$"""
            state-machine = "{{typeof(Table).AssemblyQualifiedName}}"
            leader.priority = {{(own == 0 ? 2 : 1)}}
            """);
        (_paxos, _isFirst) = (Paxos.Get(system), own == 0);
    }

    /// <inheritdoc/>
    public override async Task<bool> Leads(CancellationToken cancel) =>
        _isFirst && (await _paxos.Status(cancel)).Leader == _paxos.Settings.NodeId;

    /// <inheritdoc/>
    protected override Task Put(string key, ReadOnlyMemory<byte> value, CancellationToken cancel) =>
        _paxos.Submit(Encode(NumberOf(key), BinaryPrimitives.ReadInt64LittleEndian(value.Span)), cancel);

    /// <inheritdoc/>
    protected override Task Get(string key, CancellationToken cancel) => _paxos.Query(Encode(NumberOf(key), 0), cancellation: cancel);

    private static byte[] Encode(long key, long value)
    {
        var entry = new byte[EntryBytes];
        BinaryPrimitives.WriteInt64LittleEndian(entry, key);
        BinaryPrimitives.WriteInt64LittleEndian(entry.AsSpan(8), value);
        return entry;
    }
}
