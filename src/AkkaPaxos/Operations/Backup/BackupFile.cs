using System.Buffers.Binary;
using System.IO.Hashing;
using System.Security.Cryptography;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.StateMachine.Proto;
using AkkaPaxos.Storage;
using Google.Protobuf;

namespace AkkaPaxos.Node;

/// <summary>
/// An open backup file whose checksums are verified: one of the formats of <see cref="BackupHeader"/>, or the bare state stream of
/// <see cref="Paxos.Snapshot"/>. Memory holds at most one part of a state.
/// </summary>
internal sealed class BackupFile : IStateSource, IDisposable
{
    private const int MaxHeaderBytes = 16 << 20;
    private const int EtcdPage = 512;

    private readonly FileStream _file;
    private readonly CancellationToken _cancellationToken;
    private readonly byte[] _buffer = new byte[StateSnapshot.ChunkBytes];
    private readonly XxHash128 _hash = new();
    private readonly Dictionary<string, long> _offsets = [];
    private readonly Dictionary<string, ulong> _clusters = []; // of each group, as in SnapshotLabel

    private BackupFile(FileStream file, string path, CancellationToken cancellationToken) =>
        (_file, Location, _cancellationToken) = (file, path, cancellationToken);

    public BackupInfo Info { get; private set; } = null!; // Open sets it

    public string Location { get; }

    public IReadOnlyList<string> Groups => [.. Info.Groups.Select(group => group.Name)];

    public IReadOnlyList<string> GroupsElsewhere => Info.MissingGroups;

    public NodeId? Survivor => null;

    public ClusterInfo? Cluster => Info.Cluster;

    /// <inheritdoc cref="BackupHeader.OwnStorage"/>
    public bool HadOwnStorage { get; private set; }

    /// <summary>The sets of groups that exchanged messages in the saved cluster.</summary>
    public IReadOnlyList<IReadOnlyList<string>> ConnectedGroups { get; private set; } = [];

    public IReadOnlyList<BackupHeader.Layout> Layouts { get; private set; } = [];

    public IReadOnlyList<string> Warnings =>
        [.. (Info.Consistency == BackupConsistency.PossiblyStale ? Info.Warnings.Prepend(BackupText.PossiblyStale) : Info.Warnings)
            .Select(warning => $"{Location} is {warning}")];

    public SourceGroup Read(string group)
    {
        var found = Info.Groups.First(other => other.Name == group);
        return new SourceGroup(found.SlotOut, Parts(found)) { Location = Location };
    }

    public SourcePosition? PositionOf(string group) => Groups.Contains(group) ? Read(group).Position : null;

    /// <summary>Opens a file, and reads all of it.</summary>
    /// <param name="path">The file.</param>
    /// <param name="cancellationToken">Stops this and later reads.</param>
    /// <exception cref="BackupException">The file cannot be read, is not a backup, or is damaged.</exception>
    public static BackupFile Open(string path, CancellationToken cancellationToken)
    {
        path = FullPath(path);
        FileStream? stream = null;
        try
        {
            stream = File.OpenRead(path);
            if (!stream.CanSeek) throw BackupException.Usage($"{path} is a pipe: copy it to a file, because it is verified before use");
            return Open(stream, path, cancellationToken);
        }
        catch (Exception e)
        {
            stream?.Dispose();
            if (e is IOException or UnauthorizedAccessException) throw BackupException.Usage($"{path} cannot be read: {e.OneLine()}");
            throw;
        }
    }

    /// <summary>Reads all of a file that is open already.</summary>
    /// <exception cref="BackupException">It is not a backup, or is damaged.</exception>
    public static BackupFile Open(FileStream stream, string location, CancellationToken cancellationToken)
    {
        var file = new BackupFile(stream, location, cancellationToken);
        try
        {
            stream.Position = 0;
            file.Verify();
            return file;
        }
        catch (EndOfStreamException)
        {
            throw Damaged(location);
        }
    }

    /// <summary>Writes a private file, verifies it, and only then puts it in the place of any earlier one.</summary>
    /// <remarks>An earlier file that may have data which the new one lacks is renamed, and no later save touches it.</remarks>
    /// <exception cref="BackupException">The file cannot be written, or what was written is not a complete backup.</exception>
    public static async Task<BackupInfo> CreateAsync(string path, Func<Stream, Task> write, CancellationToken cancellationToken,
        Action<string>? warn = null)
    {
        path = FullPath(path);
        var building = $"{path}.part";
        var isOwn = false;
        FileStream? exclusive = null;
        try
        {
            if (IsSpecialFile(path))
                throw BackupException.Usage($"{path} is a device or a pipe: save to a file, which is read back and verified");
            // An overlapping save could otherwise put its unfinished file in the place of the verified one.
            exclusive = new($"{building}.lock", FileMode.OpenOrCreate, FileAccess.Write, FileShare.None, 0, FileOptions.DeleteOnClose);
            File.Delete(building); // a leftover would keep its mode
            using (var stream = PrivateFiles.CreateSecret(building))
            {
                isOwn = true;
                await write(stream).ConfigureAwait(false);
                DiskSync.SyncFile(stream);
            }
            BackupInfo info;
            string? whyKept;
            using (var written = Open(building, cancellationToken))
            {
                info = written.Info;
                whyKept = written.WhyKeep(path);
            }
            if (whyKept is not null)
            {
                var kept = Enumerable.Range(1, int.MaxValue).Select(n => n == 1 ? $"{path}.previous" : $"{path}.previous-{n}")
                    .First(name => !Path.Exists(name));
                File.Move(path, kept);
                DiskSync.SyncParent(path);
                warn?.Invoke($"{path} {whyKept}, so the earlier file is kept as {kept}; if that is not intended, check which node and "
                    + "groups you save");
            }
            DiskSync.Replace(building, path);
            return info;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw BackupException.Usage($"{path} cannot be written: {e.OneLine()}");
        }
        finally
        {
            using (exclusive)
                if (isOwn && File.Exists(building)) File.Delete(building);
        }
    }

    /// <summary>Why this backup must not overwrite a file; null if it may. Replacing a link leaves its target intact.</summary>
    private string? WhyKeep(string path)
    {
        if (new FileInfo(path) is not { Exists: true, LinkTarget: null, Length: > 0 }) return null;
        try
        {
            using var earlier = Open(path, _cancellationToken);
            return WhyKeep(earlier);
        }
        catch (BackupException)
        {
            return "was not a backup that this release can read";
        }
    }

    private string? WhyKeep(BackupFile earlier)
    {
        // The entities of an earlier layout are in the groups of the later one.
        var needed = earlier.Groups.SelectMany(name =>
            Layouts.FirstOrDefault(layout => GroupRange.NumberOf(name, layout.Set) <= layout.Offset) is { } later
                ? new GroupRange(later.Offset, later.Count).NamesIn(later.Set) : [name]);
        if (needed.Except(Groups).ToList() is [_, ..] lacking) return $"no longer has group {BackupText.List(lacking)}";
        if (earlier.Cluster is { } was && Cluster is { } now && was.Id != now.Id)
            return $"was a backup of cluster {was}, and is now one of {now}";
        var isOnePlacement = earlier.Cluster is not null && Cluster is not null;
        foreach (var (before, after) in earlier.Info.Groups.Join(Info.Groups, group => group.Name, group => group.Name, (a, b) => (a, b)))
        {
            if (!isOnePlacement && earlier._clusters[before.Name] != _clusters[after.Name])
                return earlier._clusters[before.Name] == 0 ? "did not record its cluster" : "was a backup of another cluster";
            if (after.SlotOut < before.SlotOut) return $"had a later state of group {before.Name}";
        }
        return null;
    }

    private static string FullPath(string path) =>
        path != "" ? Path.GetFullPath(path) : throw BackupException.Usage("FILE must not be empty");

    // Saving renames a file over the path, which would destroy /dev/null or /dev/stdout. .NET does not report a file's type, but only
    // regular files have a length or can be truncated.
    private static bool IsSpecialFile(string path)
    {
        var entry = new FileInfo(path);
        if (entry.LinkTarget is not null) return entry.DirectoryName == "/dev";
        if (!entry.Exists || entry.Length > 0) return false;
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            file.SetLength(0);
            return false;
        }
        catch (Exception e) when (e is IOException or NotSupportedException)
        {
            return true;
        }
    }

    /// <summary>Reads the parts of a group's state. A part's buffer is reused for the next one.</summary>
    /// <exception cref="BackupException">The file has changed since it was opened, or cannot be read.</exception>
    public IEnumerable<ReadOnlyMemory<byte>> Parts(BackupGroupInfo group)
    {
        var (hash, offset, part) = (new XxHash128(), _offsets[group.Name], new byte[sizeof(int)]);
        var end = offset + group.Bytes;
        Read(1);
        while (BinaryPrimitives.ReadInt32LittleEndian(Read(sizeof(int)).Span) is var length and not StateStream.End)
            yield return Read(length);
        if (Convert.ToHexStringLower(hash.GetCurrentHash()) != group.Checksum) throw Damaged(Location);

        ReadOnlyMemory<byte> Read(int length)
        {
            _cancellationToken.ThrowIfCancellationRequested();
            if (length < 0 || length > end - offset) throw Damaged(Location);
            if (part.Length < length) part = new byte[length];
            try
            {
                _file.Position = offset;
                _file.ReadExactly(part, 0, length);
            }
            catch (IOException e)
            {
                throw new BackupException($"{Location} cannot be read: {e.OneLine()}");
            }
            offset += length;
            hash.Append(part.AsSpan(0, length));
            return part.AsMemory(0, length);
        }
    }

    private void Verify()
    {
        var header = ReadHeader();
        var entries = header?.Groups ?? (header?.Group is { } only ? [new BackupHeader.Entry(only)] : []);
        var states = Enumerable.Range(0, Math.Max(1, entries.Count)).Select(_ => VerifyState()).ToList();
        if (header?.Format == BackupHeader.CurrentFormat) VerifyChecksum(_hash);
        else if (header is not null && _file.Position < _file.Length) VerifyEtcdTrailer();
        if (_file.Position != _file.Length) throw Damaged(Location);

        var groups = new List<BackupGroupInfo>();
        foreach (var (index, (offset, bytes, checksum)) in states.Index())
        {
            var (slotOut, label) = ReadFirstPart(offset);
            if (header?.Slot is { } slot && slot != slotOut)
                throw new BackupException($"{Location} has slot {slot} in its header, but contains slot {slotOut}");
            var entry = entries.ElementAtOrDefault(index);
            groups.Add(new BackupGroupInfo(entry?.Name ?? label.Group, entry?.StateMachine, slotOut, bytes, checksum));
            if (!_offsets.TryAdd(groups[^1].Name, offset)) throw new BackupException($"{Location} has group {groups[^1].Name} twice");
            _clusters.Add(groups[^1].Name, label.Cluster);
        }
        Info = new BackupInfo(groups, header is { PossiblyStale: false } ? BackupConsistency.Linearizable : BackupConsistency.PossiblyStale,
            header?.Created)
        {
            Cluster = header?.Cluster,
            MissingGroups = header?.Missing ?? [],
            Warnings = header?.Warnings ?? [],
        };
        HadOwnStorage = header?.OwnStorage == true;
        ConnectedGroups = header?.Connected ?? [];
        Layouts = header?.Layouts ?? [];
    }

    /// <returns>Null for a bare state stream.</returns>
    private BackupHeader? ReadHeader()
    {
        var start = _buffer.AsSpan(0, _file.ReadAtLeast(_buffer, 20, throwOnEndOfStream: false));
        _file.Position = 0;
        // The magic number of bbolt, etcd's database, follows the header of its first page.
        if (start.Length >= 20 && BinaryPrimitives.ReadUInt32LittleEndian(start[16..]) == 0xED0CDAED)
            throw new BackupException($"{Location} is an etcd snapshot, which this program cannot read: start etcd from it, and copy its "
                + "data with `akkapaxos import --from http://HOST:2379`");
        if (start is [StateStream.Parts, ..]) return null;
        using var line = new MemoryStream();
        for (int next; start is [(byte)'{', ..] && line.Length < MaxHeaderBytes && (next = _file.ReadByte()) is not (-1 or '\n');)
            line.WriteByte((byte)next);
        _hash.Append([.. line.ToArray(), (byte)'\n']);
        return BackupHeader.Parse(line.ToArray()) switch
        {
            { Format: BackupHeader.SingleGroupFormat, Group: not null, Groups: null } single => single,
            { Format: BackupHeader.CurrentFormat, Groups: [_, ..] groups } current when groups.All(g => g?.Name is not null) => current,
            { Format: not (BackupHeader.SingleGroupFormat or BackupHeader.CurrentFormat) and var format } => throw new BackupException(
                $"{Location} has unsupported snapshot format {format}; use the release that saved it"),
            _ => throw new BackupException(
                $"{Location} is not a snapshot: the header line is missing or invalid; create a snapshot with `akkapaxos snapshot save`"),
        };
    }

    // No length is trusted with an allocation before the checksum has covered it.
    private (long Offset, long Bytes, string Checksum) VerifyState()
    {
        var (offset, hash) = (_file.Position, new XxHash128());
        if (ReadHashed(1, hash)[0] != StateStream.Parts) throw Damaged(Location);
        while (BinaryPrimitives.ReadInt32LittleEndian(ReadHashed(sizeof(int), hash)) is var length and not StateStream.End)
        {
            if (length < 0) throw Damaged(Location);
            while (length > 0) length -= ReadHashed(Math.Min(length, _buffer.Length), hash).Length;
        }
        var checksum = VerifyChecksum(hash);
        return (offset, _file.Position - offset, checksum);
    }

    private string VerifyChecksum(XxHash128 hash)
    {
        var expected = hash.GetCurrentHash();
        return ReadHashed(StateStream.ChecksumSize, null).SequenceEqual(expected) ? Convert.ToHexStringLower(expected)
            : throw Damaged(Location);
    }

    // etcdctl saves padding up to a whole page, and then the SHA-256 of everything.
    private void VerifyEtcdTrailer()
    {
        if (_file.Length % EtcdPage != SHA256.HashSizeInBytes || _file.Length - _file.Position > 2 * EtcdPage) throw Damaged(Location);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        _file.Position = 0;
        while (_file.Length - SHA256.HashSizeInBytes - _file.Position is > 0 and var left)
            hash.AppendData(ReadHashed((int)Math.Min(left, _buffer.Length), null));
        if (!ReadHashed(SHA256.HashSizeInBytes, null).SequenceEqual(hash.GetHashAndReset())) throw Damaged(Location);
    }

    private ReadOnlySpan<byte> ReadHashed(int length, XxHash128? hash)
    {
        _cancellationToken.ThrowIfCancellationRequested();
        var bytes = _buffer.AsSpan(0, length);
        _file.ReadExactly(bytes);
        _hash.Append(bytes);
        hash?.Append(bytes);
        return bytes;
    }

    private (long SlotOut, SnapshotLabel Label) ReadFirstPart(long offset)
    {
        _file.Position = offset + 1;
        var part = new byte[Math.Max(0, BinaryPrimitives.ReadInt32LittleEndian(ReadHashed(sizeof(int), null)))];
        _file.ReadExactly(part);
        try
        {
            var state = State.Parser.ParseFrom(part);
            return state is { Version: > 0, SlotOut: > 0 } ? (state.SlotOut, SnapshotLabel.Parser.ParseFrom(part))
                : throw new BackupException($"{Location} cannot be restored: it does not begin with a replica's state");
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new BackupException($"{Location} cannot be restored: a replica's snapshot cannot be parsed: {e.Message}");
        }
    }

    private static BackupException Damaged(string path) =>
        new($"{path} is truncated or corrupt: checksum mismatch; use another copy, or save a new backup");

    public void Dispose() => _file.Dispose();
}
