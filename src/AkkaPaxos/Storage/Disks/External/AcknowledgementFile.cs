using System.Text;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Node;

/// <summary>Keeps <see cref="AcknowledgedWrites"/> in the data directory, for a node that restarts together with its database.</summary>
/// <remarks>
/// The first line is the generation. Each other line is "STORE FIRST LAST ID", and replaces earlier lines of that store and id. A node with
/// external stores needs no writable disk, so it continues without the file if that fails.
/// </remarks>
internal sealed class AcknowledgementFile : IAcknowledgementLog
{
    private const int MaxAppendedBytes = 1 << 20;

    private readonly string _path;
    private readonly Action<string> _warn;
    private readonly Dictionary<StoreKey, SequenceRange> _ranges = [];
    private FileStream? _file;
    private long _rewriteAt;
    private bool _isClosed;

    /// <summary>Reads the file, unless it is missing or belongs to an earlier generation.</summary>
    public AcknowledgementFile(string path, long generation, Action<string> warn)
    {
        _path = path;
        _warn = warn;
        Generation = generation;
        try
        {
            if (File.Exists(path)) Load(File.ReadAllText(path).Split('\n')[..^1]); // a line without its end was never synced
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Abandon(e);
        }
    }

    /// <summary>The requested generation, or the file's if that is later.</summary>
    public long Generation { get; private set; }

    public IReadOnlyDictionary<StoreKey, SequenceRange> Ranges => _ranges;

    public void Save(IReadOnlyDictionary<StoreKey, SequenceRange> changes)
    {
        if (_isClosed) return;
        foreach (var (key, range) in changes) _ranges[key] = range;
        try
        {
            if (_file is null || _file.Position >= _rewriteAt) Rewrite();
            else Write(_file, LinesOf(changes));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Abandon(e);
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        _file?.Dispose();
    }

    private void Load(string[] lines)
    {
        if (!long.TryParse(lines.FirstOrDefault(), out var generation) || generation < Generation) return;
        Generation = generation;
        foreach (var line in lines)
            if (line.TrimEnd('\r').Split(' ', 4) is [var store, var from, var to, var id] && Enum.TryParse<StoreKind>(store, out var kind)
                && long.TryParse(from, out var first) && long.TryParse(to, out var last))
                _ranges[new(kind, id)] = new(first, last);
    }

    private void Rewrite()
    {
        _file?.Dispose();
        using (var next = File.Create($"{_path}.new")) Write(next, $"{Generation}\n{LinesOf(_ranges.Where(r => r.Value.Last > 0))}");
        DiskSync.Replace($"{_path}.new", _path);
        _file = new FileStream(_path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        _rewriteAt = _file.Position + MaxAppendedBytes;
    }

    private static string LinesOf(IEnumerable<KeyValuePair<StoreKey, SequenceRange>> ranges) =>
        string.Concat(ranges.Select(entry => $"{entry.Key.Store} {entry.Value.First} {entry.Value.Last} {entry.Key.PersistenceId}\n"));

    private static void Write(FileStream file, string text)
    {
        file.Write(Encoding.UTF8.GetBytes(text));
        DiskSync.SyncFile(file);
    }

    // An outdated file would make the next start take deleted entries for lost ones.
    private void Abandon(Exception cause)
    {
        Dispose();
        _warn($"{_path} cannot be used ({cause.OneLine()}), so the next start cannot detect that the database has gone back in time; check "
            + $"that disk{(TryDelete() ? "" : ", and delete this file before that start")}");
    }

    private bool TryDelete()
    {
        try
        {
            File.Delete(_path);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is DirectoryNotFoundException;
        }
    }
}
