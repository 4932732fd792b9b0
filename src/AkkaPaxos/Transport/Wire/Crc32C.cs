using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace AkkaPaxos.Wire;

/// <summary>CRC-32C without its initial and final inversion.</summary>
/// <remarks>
/// The CPU's instruction takes three cycles, but a new one can start in each. So long inputs are processed as three interleaved lanes,
/// whose results can be combined because a CRC is linear.
/// </remarks>
internal static class Crc32C
{
    private const int LaneWords = 128;
    private const int LaneBytes = LaneWords * sizeof(ulong);

    // For each of a CRC's four bytes and each value of it: what it becomes after a lane of zeros.
    private static readonly uint[] AfterLane = CreateTable();

    /// <summary>Continues a CRC with more bytes.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> bytes)
    {
        for (; BitConverter.IsLittleEndian && bytes.Length >= 3 * LaneBytes; bytes = bytes[(3 * LaneBytes)..])
        {
            var words = MemoryMarshal.Cast<byte, ulong>(bytes)[..(3 * LaneWords)];
            uint second = 0, third = 0;
            for (var i = 0; i < LaneWords; i++)
            {
                crc = BitOperations.Crc32C(crc, words[i]);
                second = BitOperations.Crc32C(second, words[i + LaneWords]);
                third = BitOperations.Crc32C(third, words[i + (2 * LaneWords)]);
            }
            crc = SkipLane(SkipLane(crc) ^ second) ^ third;
        }
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        foreach (var b in bytes) crc = BitOperations.Crc32C(crc, b);
        return crc;
    }

    private static uint SkipLane(uint crc) =>
        AfterLane[(byte)crc] ^ AfterLane[256 + (byte)(crc >> 8)] ^ AfterLane[512 + (byte)(crc >> 16)] ^ AfterLane[768 + (crc >> 24)];

    private static uint[] CreateTable()
    {
        var table = new uint[4 * 256];
        for (var bit = 0; bit < 32; bit++)
        {
            var crc = 1u << bit;
            for (var i = 0; i < LaneWords; i++) crc = BitOperations.Crc32C(crc, 0UL);
            var (row, value) = (bit / 8 * 256, 1 << (bit % 8));
            for (var lower = 0; lower < value; lower++) table[row + value + lower] = table[row + lower] ^ crc;
        }
        return table;
    }
}
