using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using AkkaPaxos.Storage;
using Google.Protobuf;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Node;

/// <summary>
/// The node's copy of the <see cref="ClusterMap"/>, by which it restarts its groups even if the placement group has no majority, and the
/// files next to it. Each has a CRC-32 and one message. They stay when the node replaces its disk, because they are still true then.
/// </summary>
/// <remarks>Reading throws an <see cref="IOException"/> if a file is damaged. If saving throws one, the earlier file is intact.</remarks>
internal sealed class MapFile(string dataDirectory)
{
    public const string Name = DataFolder.MapName;

    private readonly string _path = Path.Combine(Path.GetFullPath(dataDirectory), Name);

    /// <returns>Null if there is no file.</returns>
    public ClusterMap? Load() => Read(_path, Proto.Map.Parser)?.ToMap();

    /// <returns>Null if there is no file.</returns>
    public Proto.Origin? LoadOrigin() => Read($"{_path}.origin", Proto.Origin.Parser);

    /// <returns>Null if there is no file.</returns>
    public Proto.Successors? LoadSuccessors() => Read($"{_path}.successors", Proto.Successors.Parser);

    /// <inheritdoc cref="IPlacementHost.IsNewcomer"/>
    public bool IsNewcomer
    {
        get => File.Exists($"{_path}.newcomer");
        set
        {
            if (value) Write($"{_path}.newcomer", new Proto.Presence { IsNewcomer = true });
            else File.Delete($"{_path}.newcomer");
        }
    }

    /// <summary>The nodes that the placement has forgotten before they could delete their replicas, and that have not returned.</summary>
    public IEnumerable<NodeRecord> LoadLostNodes() => Directory.GetFiles(dataDirectory, $"{Name}.*.lost")
        .Select(path => Read(path, Proto.Node.Parser)?.ToRecord()).OfType<NodeRecord>();

    public void DeleteLostNode(NodeId node) => File.Delete(PathOfLost(node));

    /// <param name="map">The new map.</param>
    /// <param name="before">The one that it replaces; null if there is none, or its file is damaged.</param>
    public void Save(ClusterMap map, ClusterMap? before)
    {
        if (before is not null && !before.Nodes.Keys.SequenceEqual(map.Nodes.Keys)) TrackLostNodes(before, map);
        Write(_path, map.ToProto());
    }

    // Their disks still have data, which an erasure must report.
    private void TrackLostNodes(ClusterMap before, ClusterMap after)
    {
        foreach (var gone in before.Nodes.Keys.Except(after.Nodes.Keys).Where(node => before.Groups.Values.Any(g => g.Involves(node))))
            Write(PathOfLost(gone), before.Nodes[gone].ToProto());
        foreach (var returned in after.Nodes.Keys.Except(before.Nodes.Keys)) DeleteLostNode(returned);
    }

    private string PathOfLost(NodeId node) => $"{_path}.{node}.lost";

    public void Save(Proto.Origin origin) => Write($"{_path}.origin", origin);

    public void Save(Proto.Successors successors) => Write($"{_path}.successors", successors);

    private static T? Read<T>(string path, MessageParser<T> parser) where T : class, IMessage<T>
    {
        if (!File.Exists(path)) return null;
        var bytes = File.ReadAllBytes(path);
        return bytes.Length > sizeof(uint)
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == Crc32.HashToUInt32(bytes.AsSpan(sizeof(uint)))
            ? parser.ParseFrom(bytes.AsSpan(sizeof(uint))) : throw new IOException($"{path} is damaged");
    }

    private void Write(string path, IMessage message)
    {
        var bytes = message.ToByteArray();
        if (!Directory.Exists(dataDirectory)) PrivateFiles.CreateDataDirectory(dataDirectory);
        using (var file = File.Create($"{path}.new"))
        {
            file.Write([.. Crc32.Hash(bytes), .. bytes]);
            DiskSync.SyncFile(file);
        }
        DiskSync.Replace($"{path}.new", path);
    }
}
