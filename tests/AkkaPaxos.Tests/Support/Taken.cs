using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>A state as bytes: what a snapshot of it is.</summary>
/// <param name="SlotOut">Every slot below is executed in it.</param>
/// <param name="Bytes">The stream of its parts.</param>
public sealed record Taken(long SlotOut, byte[] Bytes)
{
    /// <summary>What the snapshotter says of it.</summary>
    public SnapshotOffer Offer => new(SlotOut, Bytes.Length);

    /// <summary>What a replica gave.</summary>
    internal static Taken Of(CapturedState captured) =>
        new(captured.SlotOut, [.. StateStream.Chunks(captured.Encode(), 100).SelectMany(c => c.ToArray())]);

    /// <summary>The chunk that begins there.</summary>
    internal SnapshotChunk Chunk(long offset, int size) =>
        new(SlotOut, offset, Bytes.Length, Bytes.AsMemory((int)offset, Math.Min(size, Bytes.Length - (int)offset)));
}

/// <summary>States as the parts that they are saved in.</summary>
public static class Parts
{
    /// <summary>The parts of a state.</summary>
    public static List<byte[]> Encoded(this ReplicatedState state) => [.. state.Snapshot()().Select(part => part.ToArray())];

    /// <summary>Restores all of them.</summary>
    public static void Restore(this ReplicatedState state, IEnumerable<byte[]> parts)
    {
        foreach (var part in parts)
        {
            state.Restore(part.AsMemory());
            part.AsSpan().Fill(0xEE); // nothing may stay of it
        }

        state.Restored();
    }
}
