using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaPaxos.Placement;
using AkkaPaxos.Storage;
using Google.Protobuf;

namespace AkkaPaxos.Node;

/// <summary>
/// The node's copy of the <see cref="ClusterMap"/>, by which it restarts its groups even if the placement group has no majority. The file
/// has a CRC-32 and the map. It stays when the node replaces its disk, because it is still true then.
/// </summary>
internal sealed class MapFile(string dataDirectory)
{
    public const string Name = DataFolder.MapName;

    private readonly string _path = Path.Combine(Path.GetFullPath(dataDirectory), Name);

    /// <returns>Null if there is no file.</returns>
    /// <exception cref="IOException">The file cannot be read, or is damaged.</exception>
    public ClusterMap? Load()
    {
        if (!File.Exists(_path)) return null;
        var bytes = File.ReadAllBytes(_path);
        return bytes.Length > sizeof(uint)
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == Crc32.HashToUInt32(bytes.AsSpan(sizeof(uint)))
            ? Placement.Proto.Map.Parser.ParseFrom(bytes.AsSpan(sizeof(uint))).ToMap() : throw new IOException($"{_path} is damaged");
    }

    /// <exception cref="IOException">The disk failed. The earlier map is still there.</exception>
    public void Save(ClusterMap map)
    {
        var bytes = map.ToProto().ToByteArray();
        if (!Directory.Exists(dataDirectory)) PrivateFiles.CreateDirectory(dataDirectory);
        using (var file = File.Create($"{_path}.new"))
        {
            file.Write([.. Crc32.Hash(bytes), .. bytes]);
            DiskSync.SyncFile(file);
        }
        DiskSync.Replace($"{_path}.new", _path);
    }
}
