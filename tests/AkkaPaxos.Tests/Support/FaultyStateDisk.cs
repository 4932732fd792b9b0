using System.Runtime.InteropServices;
using AkkaPaxos.StateMachine;
using Microsoft.Win32.SafeHandles;
using static SQLitePCL.raw;

namespace AkkaPaxos.Tests;

/// <summary>
/// A disk under the real SQLite, as a wrapper of its default VFS. It fails chosen calls and tracks what would survive a power failure. As
/// on Linux, a failed sync forgets the pending writes, which stay readable.
/// </summary>
internal sealed class FaultyStateDisk : StateDisk, IDisposable
{
    // Positions of pointers in sqlite3_vfs and sqlite3_io_methods on a 64-bit machine, and the sizes of both.
    private const int VfsName = 24, VfsOpen = 40, VfsDelete = 48, VfsBytes = 168;
    private const int FileRead = 16, FileWrite = 24, FileTruncate = 32, FileSync = 40, FileSize = 48, FileShmMap = 104, MethodsBytes = 152;

    private delegate int OpenCall(nint vfs, nint name, nint file, int flags, nint outFlags);
    private delegate int DeleteCall(nint vfs, nint name, int syncDirectory);
    private delegate int TransferCall(nint file, nint buffer, int length, long offset);
    private delegate int NumberCall(nint file, long number);
    private delegate int SyncCall(nint file, int flags);
    private delegate int MapCall(nint file, int region, int size, int extend, nint address);

    private readonly List<Delegate> _hooks = []; // keeps them from the garbage collector
    private readonly Dictionary<nint, nint> _methods = [];
    private readonly Dictionary<nint, string> _paths = [];
    private readonly Dictionary<string, (MemoryStream Durable, List<(long Offset, byte[] Bytes)> Pending)> _files = [];
    private readonly nint _vfs, _name;

    static FaultyStateDisk() => SQLitePCL.Batteries_V2.Init();

    public FaultyStateDisk()
    {
        _vfs = Copy(sqlite3_vfs_find(0), VfsBytes);
        Marshal.WriteIntPtr(_vfs, VfsName, _name = Marshal.StringToCoTaskMemUTF8(Vfs));
        Hook<OpenCall>(_vfs, VfsOpen, real => (vfs, name, file, flags, outFlags) =>
        {
            var path = _paths[file] = Marshal.PtrToStringUTF8(name) ?? "temporary";
            Marshal.WriteIntPtr(file, 0);
            var code = Fails("open", path) ? SQLITE_CANTOPEN : real(vfs, name, file, flags, outFlags);
            if (code == SQLITE_OK) Marshal.WriteIntPtr(file, Wrap(Marshal.ReadIntPtr(file)));
            return code;
        });
        Hook<DeleteCall>(_vfs, VfsDelete, real => (vfs, name, _) =>
        {
            var path = Marshal.PtrToStringUTF8(name)!;
            if (Fails("delete", path)) return SQLITE_IOERR_DELETE;
            _files.Remove(path);
            return real(vfs, name, 0);
        });
        Assert.Equal(SQLITE_OK, sqlite3_vfs_register(_vfs, 0));
    }

    public override string Vfs { get; } = $"faulty-{Guid.NewGuid():N}";

    /// <summary>Decides whether a call fails, given its description such as "write state.db-wal".</summary>
    public Func<string, bool> Fault { get; set; } = _ => false;

    /// <summary>What a failed write returns to SQLite.</summary>
    public int WriteError { get; init; } = SQLITE_FULL;

    public override void Write(SafeFileHandle file, string path, ReadOnlySpan<byte> bytes, long offset)
    {
        if (Fails("write", path)) throw new UnauthorizedAccessException("injected");
        base.Write(file, path, bytes, offset);
        Tracked(path).Pending.Add((offset, bytes.ToArray()));
    }

    public override void Rewrite(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        Write(file, path, File.ReadAllBytes(path), 0);
        SyncFile(file, path);
    }

    public override void SyncFile(SafeFileHandle file, string path)
    {
        if (!Sync(path)) throw new IOException("injected");
    }

    public override void SyncDirectory(string path)
    {
        if (Fails("sync", "directory")) throw new IOException("injected");
    }

    /// <summary>Fills a folder with what a power failure would leave of another.</summary>
    public void CopyDurable(string from, string to)
    {
        foreach (var (path, file) in _files) File.WriteAllBytes(Path.Combine(to, Path.GetFileName(path)), file.Durable.ToArray());
        // The worst case for the one file that is never synced is that it is up to date.
        File.Copy(Path.Combine(from, "state.db-synced"), Path.Combine(to, "state.db-synced"), overwrite: true);
    }

    public void Dispose()
    {
        Assert.Equal(SQLITE_OK, sqlite3_vfs_unregister(_vfs));
        foreach (var memory in _methods.Values.Append(_vfs).Append(_name)) Marshal.FreeCoTaskMem(memory);
    }

    private nint Wrap(nint original)
    {
        if (_methods.TryGetValue(original, out var methods)) return methods;
        methods = _methods[original] = Copy(original, MethodsBytes);
        Hook<TransferCall>(methods, FileRead, real => (file, buffer, length, offset) =>
            Fails("read", _paths[file]) ? SQLITE_IOERR_READ : real(file, buffer, length, offset));
        Hook<TransferCall>(methods, FileWrite, real => (file, buffer, length, offset) =>
        {
            if (Fails("write", _paths[file])) return WriteError;
            var bytes = new byte[length];
            Marshal.Copy(buffer, bytes, 0, length);
            Tracked(_paths[file]).Pending.Add((offset, bytes));
            return real(file, buffer, length, offset);
        });
        Hook<NumberCall>(methods, FileTruncate, real => (file, size) =>
        {
            if (Fails("truncate", _paths[file])) return SQLITE_IOERR_TRUNCATE;
            Tracked(_paths[file]).Durable.SetLength(size);
            Tracked(_paths[file]).Pending.RemoveAll(write => write.Offset >= size);
            return real(file, size);
        });
        Hook<SyncCall>(methods, FileSync, _ => (file, _) => Sync(_paths[file]) ? SQLITE_OK : SQLITE_IOERR_FSYNC);
        Hook<NumberCall>(methods, FileSize, real => (file, size) => Fails("stat", _paths[file]) ? SQLITE_IOERR_FSTAT : real(file, size));
        Hook<MapCall>(methods, FileShmMap, real => (file, region, size, extend, address) =>
            Fails("map", _paths[file]) ? SQLITE_IOERR_SHMSIZE : real(file, region, size, extend, address));
        return methods;
    }

    private bool Sync(string path)
    {
        var (durable, pending) = Tracked(path);
        var succeeds = !Fails("sync", path);
        foreach (var (offset, bytes) in succeeds ? pending : [])
        {
            durable.Position = offset;
            durable.Write(bytes);
        }
        pending.Clear();
        return succeeds;
    }

    private bool Fails(string call, string path) => Fault($"{call} {Path.GetFileName(path)}");

    private (MemoryStream Durable, List<(long Offset, byte[] Bytes)> Pending) Tracked(string path) =>
        _files.TryGetValue(path, out var file) ? file : _files[path] = (new(), []);

    private void Hook<T>(nint table, int position, Func<T, T> wrap) where T : Delegate
    {
        if (Marshal.ReadIntPtr(table, position) is var real && real == 0) return;
        var hook = wrap(Marshal.GetDelegateForFunctionPointer<T>(real));
        _hooks.Add(hook);
        Marshal.WriteIntPtr(table, position, Marshal.GetFunctionPointerForDelegate(hook));
    }

    private static nint Copy(nint from, int bytes)
    {
        var copy = Marshal.AllocCoTaskMem(bytes);
        for (var i = 0; i < bytes; i += sizeof(long)) Marshal.WriteInt64(copy, i, Marshal.ReadInt64(from, i));
        return copy;
    }

    [DllImport("e_sqlite3", ExactSpelling = true)]
    private static extern nint sqlite3_vfs_find(nint name);

    [DllImport("e_sqlite3", ExactSpelling = true)]
    private static extern int sqlite3_vfs_register(nint vfs, int makeDefault);

    [DllImport("e_sqlite3", ExactSpelling = true)]
    private static extern int sqlite3_vfs_unregister(nint vfs);
}
