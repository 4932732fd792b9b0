using AkkaPaxos.Journal;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The power of the simulated machine has failed during a call of its disk.</summary>
internal sealed class PowerFailedException : Exception;

/// <summary>
/// This folder keeps the files of the journal's log on a simulated disk, which fails in all the ways in which a real one may. A power
/// failure loses some of the unsynced sectors, and names apart from bytes. After a failed sync, pages that are not on disk read as if they
/// were. The disk may also be full.
/// </summary>
internal sealed class SimulatedFolder : ILogFolder
{
    private const int Sector = 512;

    private sealed class Content(long size)
    {
        public byte[] Seen { get; } = new byte[size];
        public byte[] OnDisk { get; } = new byte[size];
        public HashSet<int> Dirty { get; } = []; // the sectors that are not synced

        public void Flush(Func<bool> reachesDisk)
        {
            foreach (var at in Dirty.Order().Select(sector => sector * Sector))
                if (reachesDisk()) Seen.AsSpan(at, Math.Min(Sector, Seen.Length - at)).CopyTo(OnDisk.AsSpan(at));
            Dirty.Clear();
        }
    }

    private readonly Lock _gate = new(); // guards the names, as one thread may create a file while another one works
    private readonly Dictionary<string, Content> _names = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Content> _namesOnDisk = new(StringComparer.Ordinal);
    private readonly List<Action<Dictionary<string, Content>>> _unsyncedNames = [];
    private int _opened;

    /// <summary>The number of bytes that the disk has room for.</summary>
    public long Room { get; set; } = long.MaxValue;

    /// <summary>
    /// Runs at each write, sync, creation and change of a name, and gets the name of that call. It may throw to make the call fail.
    /// </summary>
    public Action<string> Fault { get; set; } = _ => { };

    /// <summary>Decides for each unsynced sector or name whether it is on disk all the same after a failed sync or power failure.</summary>
    public Func<bool> Chance { get; set; } = () => false;

    /// <inheritdoc/>
    public int BlockBytes { get; set; } = Journal.Frame.Alignment;

    /// <summary>The power fails, and the drive destroys each 4 KiB block that it was writing.</summary>
    public void Garble(Random random)
    {
        foreach (var content in _names.Values)
        {
            foreach (var at in content.Dirty.Select(sector => sector * Sector / DiskFile.Block * DiskFile.Block).Distinct().Order())
                random.NextBytes(content.OnDisk.AsSpan(at, Math.Min(DiskFile.Block, content.OnDisk.Length - at)));
            content.Dirty.Clear();
        }
        Crash();
    }

    /// <summary>The power fails, and comes back.</summary>
    public void Crash()
    {
        foreach (var change in _unsyncedNames)
            if (Chance()) change(_namesOnDisk);
        _unsyncedNames.Clear();
        _names.Clear();
        foreach (var (name, content) in _namesOnDisk) _names.Add(name, content);
        foreach (var content in _names.Values)
        {
            content.Flush(Chance);
            content.OnDisk.CopyTo(content.Seen, 0);
        }
        _opened++;
    }

    /// <summary>The process ends. Its files are closed, and the machine keeps what was not synced.</summary>
    public void Kill() => _opened++;

    /// <summary>A file's bytes, for a test that changes them; null where there is no such file.</summary>
    public byte[]? BytesOf(string name) => _names.GetValueOrDefault(name)?.Seen;

    /// <summary>Whether some bytes of a file, and its name, outlast a power failure.</summary>
    public bool IsOnDisk(string name, long at, int size) => _names[name] is var content && _namesOnDisk.GetValueOrDefault(name) == content
        && !content.Dirty.Any(sector => sector * (long)Sector < at + size && (sector + 1L) * Sector > at);

    /// <summary>Flips a bit of a file on the disk.</summary>
    /// <returns>An action that flips the bit back, whatever the file's name is by then.</returns>
    public Action Flip(string name, long at, int bit)
    {
        var content = _names[name];
        FlipIt();
        return FlipIt;

        void FlipIt()
        {
            content.Seen[at] ^= (byte)(1 << bit);
            content.OnDisk[at] ^= (byte)(1 << bit);
        }
    }

    /// <summary>Makes a file shorter.</summary>
    public void Cut(string name, int size)
    {
        var (before, after) = (_names[name], new Content(size));
        before.Seen.AsSpan(0, size).CopyTo(after.Seen);
        after.Seen.CopyTo(after.OnDisk, 0);
        _names[name] = _namesOnDisk[name] = after;
    }

    /// <summary>A copy of the folder, in which everything is on disk.</summary>
    public SimulatedFolder Copy()
    {
        var copy = new SimulatedFolder();
        foreach (var (name, content) in _names)
        {
            var same = new Content(content.Seen.Length);
            content.Seen.CopyTo(same.Seen, 0);
            content.Seen.CopyTo(same.OnDisk, 0);
            copy._names.Add(name, same);
            copy._namesOnDisk.Add(name, same);
        }
        return copy;
    }

    /// <inheritdoc/>
    public string PathOf(string name) => $"simulated/{name}";

    /// <inheritdoc/>
    public IReadOnlyList<string> Names()
    {
        lock (_gate) return [.. _names.Keys.Order(StringComparer.Ordinal)];
    }

    /// <inheritdoc/>
    public ILogFile Create(string name, long size)
    {
        Fault("create");
        var content = new Content(size);
        lock (_gate)
        {
            if (_names.Values.Distinct().Sum(c => (long)c.Seen.Length) + size > Room)
                throw new IOException("no space is left on the simulated disk");
            Name(names => names[name] = content);
        }
        return new SimulatedFile(this, content);
    }

    /// <inheritdoc/>
    public ILogFile Open(string name)
    {
        lock (_gate) return new SimulatedFile(this, _names[name]);
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        Fault("rename");
        lock (_gate)
        {
            var content = _names[from];
            Name(names =>
            {
                if (names.GetValueOrDefault(from) == content) names.Remove(from);
                names[to] = content;
            });
        }
    }

    /// <inheritdoc/>
    public void Delete(string name)
    {
        Fault("delete");
        lock (_gate) Name(names => names.Remove(name));
    }

    private void Name(Action<Dictionary<string, Content>> change)
    {
        change(_names);
        _unsyncedNames.Add(change);
    }

    /// <inheritdoc/>
    public void Sync()
    {
        Fault("sync names");
        lock (_gate)
        {
            foreach (var change in _unsyncedNames) change(_namesOnDisk);
            _unsyncedNames.Clear();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private sealed class SimulatedFile(SimulatedFolder folder, Content content) : ILogFile
    {
        private readonly int _opened = folder._opened;

        public long Length => content.Seen.Length;

        private void IsOpen() => ObjectDisposedException.ThrowIf(_opened != folder._opened, this);

        public void Read(Span<byte> into, long at)
        {
            IsOpen();
            content.Seen.AsSpan((int)at, into.Length).CopyTo(into);
        }

        public void Write(ReadOnlySpan<byte> bytes, long at)
        {
            IsOpen();
            bytes.CopyTo(content.Seen.AsSpan((int)at));
            for (var sector = at / Sector; sector * Sector < at + bytes.Length; sector++) content.Dirty.Add((int)sector);
            folder.Fault("write");
        }

        public void Sync()
        {
            IsOpen();
            try
            {
                folder.Fault("sync");
            }
            catch (IOException)
            {
                // Linux does the same: it takes the pages of a failed sync for written, and they read as if they were on disk.
                content.Flush(folder.Chance);
                throw;
            }
            content.Flush(() => true);
        }

        public void Dispose()
        {
        }
    }
}
