using System.Buffers.Binary;
using System.CommandLine;
using System.Globalization;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Storage;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos snapshot</c>: saves a cluster's state in a file, shows such a file, and starts a cluster from it.</summary>
internal static class SnapshotCommand
{
    public static Command Create(Terminal terminal) =>
        new("snapshot", "Saves, inspects and restores snapshots of a cluster.")
        { Save(terminal), Status(terminal), Restore(terminal) };

    private static Argument<string> File(string description) => new("FILE") { Description = description };

    private static string FullPath(string file) =>
        file != "" ? Path.GetFullPath(file) : throw new CliException("FILE must not be empty", 2);

    private static Command Save(Terminal terminal)
    {
        var file = File("The file to write. An existing file is replaced once the new one is complete.");
        var endpointOptions = new EndpointOptions();
        var command = new Command("save", """
            Saves the state of a running cluster to a file.

            The file contains the state at one slot, including every write acknowledged
            before the command started. It is read back and verified before the command
            succeeds. Only its owner can read it.
            """)
        {
            file,
        };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var path = FullPath(parsed.GetRequiredValue(file));
            var building = path + ".part";
            using var endpoints = endpointOptions.Open(parsed);
            try
            {
                if (IsSpecialFile(path))
                    throw new CliException($"{path} is a device or a pipe: save to a file, which is read back and verified", 2);
                string from;
                System.IO.File.Delete(building); // a leftover would keep its mode
                using (var stream = PrivateFiles.CreateNew(building))
                {
                    from = await endpoints.Download("/snapshot", stream, cancel);
                    DiskSync.SyncFile(stream);
                }
                var snapshot = Read(building, (_, snapshot) => snapshot);
                DiskSync.Replace(building, path);
                terminal.Text.WriteLine(
                    $"saved {path}: state before slot {snapshot.Head.Slot}, {Number(snapshot.Bytes)} bytes, from {from}");
                return 0;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new CliException($"{path} cannot be written: {e.Message}", 2);
            }
            finally
            {
                if (System.IO.File.Exists(building)) System.IO.File.Delete(building);
            }
        });
        return command;
    }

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

    private static Command Status(Terminal terminal)
    {
        var file = File("A file written by `akkapaxos snapshot save`.");
        var command = new Command("status", """
            Shows a summary of a snapshot file.

            Exits with 1 if the file is corrupt.
            """) { file };
        command.SetAction(parsed =>
        {
            var path = FullPath(parsed.GetRequiredValue(file));
            var store = new KvStateMachine();
            var snapshot = Read(path, (stream, snapshot) =>
            {
                SnapshotRestore.Try(store, SnapshotRestore.Anybody, stream, snapshot);
                return snapshot;
            });
            terminal.Text.WriteLine(
                $"{path}: group {snapshot.Head.Group}, before slot {snapshot.Head.Slot}, revision {store.Revision}, "
                    + $"{Number(store.Count)} keys, {Number(snapshot.Bytes)} bytes, checksum {snapshot.Checksum}");
        });
        return command;
    }

    private static Command Restore(Terminal terminal)
    {
        var file = File("A file written by `akkapaxos snapshot save`.");
        var command = new Command("restore", """
            Initializes a new node's data directory from a snapshot file.

            Run it for every node of the new cluster, with the same file, before any of
            them starts. The new cluster may have more, fewer or different nodes. Nodes
            of the old cluster must not be able to reach the new ones.

            Pass the settings that the node will start with. A relative data directory
            is resolved against the working directory, so start the node from there too.
            """)
        {
            file,
        };
        var nodeOptions = new NodeOptions();
        nodeOptions.AddTo(command);
        var revision = new RevisionOptions();
        revision.AddTo(command);
        var epoch = new EpochOption();
        epoch.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            var path = FullPath(parsed.GetRequiredValue(file));
            var (node, settings, isAlone) = nodeOptions.Read(parsed, (node, isAlone) => (node, new PaxosSettings(node), isAlone));
            var folder = Path.GetFullPath(settings.DataDirectory);
            var store = SnapshotRestore.NewApplication(settings);
            var (state, bytes) = Read(path,
                (stream, snapshot) => (SnapshotRestore.Try(store, settings.Membership.Founding, stream, snapshot), snapshot.Bytes));
            epoch.Apply(parsed, state);
            var from = revision.Apply(parsed, store);
            var notes = await SnapshotRestore.Fill(node, isAlone, state, terminal.Error.WriteLine, cancel);
            terminal.Text.WriteLine($"restored {folder} with {Number(bytes)} bytes of state, next slot {state.SlotOut}: start node "
                + $"{settings.NodeId} once all other nodes have been restored from {path}{from}");
            foreach (var note in notes) terminal.Text.WriteLine(note);
            return 0;
        });
        return command;
    }

    private static T Read<T>(string path, Func<FileStream, VerifiedSnapshot, T> read)
    {
        try
        {
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read);
            if (!stream.CanSeek) throw new CliException($"{path} is a pipe: copy it to a file, because it is verified before use", 2);
            if (IsOfEtcd(stream))
                throw new CliException($"{path} is an etcd snapshot, which this program cannot read: start etcd from it, and "
                    + "copy its data with `akkapaxos import --from http://HOST:2379`");
            return read(stream, SnapshotForm.Verify(stream));
        }
        catch (FormatException e)
        {
            throw new CliException($"{path} {e.Message}; create a snapshot with `akkapaxos snapshot save`", 1);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"{path} cannot be read: {e.Message}", 2);
        }
    }

    /// <summary>Whether a file is a database of bbolt, which etcd keeps its keys in: its first page says so.</summary>
    private static bool IsOfEtcd(Stream file)
    {
        const uint Magic = 0xED0CDAED;
        const int At = 16; // behind the page's header
        var page = new byte[At + sizeof(uint)];
        var isRead = file.ReadAtLeast(page, page.Length, throwOnEndOfStream: false) == page.Length;
        return isRead && BinaryPrimitives.ReadUInt32LittleEndian(page.AsSpan(At)) == Magic;
    }

    private static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);
}

/// <summary>
/// The options for the revision at which a restored store goes on; they are etcd's. Clients may have seen revisions that the saved state
/// does not have. If the store used the same revisions again, watches would miss its new writes. So the store goes on above every revision
/// that a client can know, and compacts the past: a watch is told so, and its client reads everything anew.
/// </summary>
internal sealed class RevisionOptions
{
    private const long Default = 1_000_000_000;

    private readonly Option<long> _bump = new("--bump-revision")
    {
        Description =
            "Raise the store's revision by N and compact its history, so that clients that watch or cache keys reload them. Use the "
            + "same N for every node, and a larger one if a cluster has already been started from this state. Use 0 only if no client of "
            + "the old cluster remains.",
        HelpName = "N",
        DefaultValueFactory = _ => Default,
    };

    private readonly Option<bool> _mark = new("--mark-compacted")
    {
        Description = "Accepted for compatibility with etcd. History is always compacted when the revision is raised.",
    };

    public void AddTo(Command command)
    {
        command.Add(_bump);
        command.Add(_mark);
        command.Validators.Add(parsed =>
        {
            // Validators run before default values are applied, and the parser reports what is not a number.
            if (parsed.GetResult(_bump) is not { Implicit: false } given || given.Errors.Any()) return;
            var by = given.GetValueOrDefault<long>();
            if (by is < 0 or > long.MaxValue / 2) parsed.AddError("--bump-revision must be a non-negative number below 2^62");
            else if (by == 0 && parsed.GetValue(_mark)) parsed.AddError("--mark-compacted needs a --bump-revision above 0");
        });
    }

    /// <summary>Raises the revision of a restored store.</summary>
    /// <returns>A part of a message about the new revision; empty where the revision stays, or the application has none.</returns>
    public string Apply(ParseResult parsed, IStateMachine restored)
    {
        var by = parsed.GetValue(_bump);
        if (restored is not KvStateMachine store || by == 0) return "";
        store.GoOnAbove(by);
        return $"; the store continues at revision {store.Revision}, so watching clients will reload all keys";
    }
}
