using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using AkkaPaxos.Kv;
using Google.Protobuf;
using static AkkaPaxos.Kv.Compare.Types;

namespace AkkaPaxos.Cli;

/// <summary>
/// Copies the keys of an etcd that goes on to serve. First the store is brought to one revision of etcd's, then a watch tells what has
/// changed since. Whether both hold the same is found out by reading both, each at the revision at which they should.
/// </summary>
/// <remarks>
/// A key of its own, the mark, says in the store that an import is under way, and from where. Each write also changes the mark, on the
/// condition that it is as this import last wrote it. So a write whose answer was lost happens once and in its turn, and of two imports
/// only one goes on. An import that ended half-way is known by its mark, and the next one writes only what differs.
/// </remarks>
/// <param name="from">etcd.</param>
/// <param name="to">The store.</param>
/// <param name="say">Gets lines for the user.</param>
internal sealed class Import(EtcdSource from, Endpoints to, Action<string> say)
{
    private const int MostOps = KvRules.MaxTxnOps - 1; // of a write, beside the mark
    private const int PageBytes = 4 << 20;
    private const int PageKeys = 1000; // etcdctl make-mirror reads as many at once
    private const int KeysBetweenLines = 1_000_000;
    private const int FewKeys = 10; // so few are never too much for one answer
    // Above etcd's revision, so that etcd does not reach the store's while the import runs.
    private const long Margin = 1_000_000_000;
    // Something else must have written to the store when it differs so often.
    private const int MostCopies = 3;
    private const int MaxQuotedBytes = 256;

    // The store's errors for an operation, for a whole request body, and for more operations than a lowered max-txn-ops.
    private static readonly string[] TooLarge =
        ["etcdserver: request is too large", "grpc: received message larger than max", KvErrors.TooManyOps().Message];

    // What was to be read next is gone, or a lease has run out while this process stood still.
    private static readonly string[] MayPass = [KvErrors.Compacted().Message, KvErrors.LeaseNotFound().Message];

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly ByteString Lowest = ByteString.CopyFrom(0);
    private static readonly ByteString Mark = ByteString.CopyFromUtf8("akkapaxos.import");

    /// <summary>The revisions at which etcd and the store hold the same.</summary>
    private sealed record Reached(long Theirs, long Own);

    /// <summary>What one of the two holds at a revision.</summary>
    private sealed record Content(long Keys, long Bytes, string Hash)
    {
        public override string ToString() => $"{Keys,12:N0} keys {Bytes,16:N0} bytes   hash {Hash}";
    }

    /// <summary>Reads keys from etcd or from the store.</summary>
    private delegate Task<RangeResponse> Ranges(RangeRequest request, CancellationToken cancel);

    private readonly ImportedLeases _leases = new(from, to);
    private readonly string _run = $"{Guid.NewGuid():n}";
    private ulong _source; // etcd's cluster id
    private long _floor; // the revision at which the store went on for this import
    private long _markedAt; // the mark's revision
    private long _writes;
    private long _copied;
    private int _copies; // since both held the same
    private volatile Reached? _reached;
    private Reached? _sameAt;
    private string? _saidOfUsers;

    // What is to be written next, by key: of two changes of a key the later one counts.
    private readonly Dictionary<ByteString, RequestOp> _batch = [];
    private int _batchBytes;
    private int _maxBytes = 1 << 20; // of a write, unless one value has more

    /// <summary>What is copied, and how to go on; null where nothing is.</summary>
    public string? Progress => _floor == 0 ? null
        : $"copied so far: {(_reached is { } at ? $"everything up to etcd revision {at.Theirs}" : $"{_copied:N0} keys")}; run the same "
            + "command again to resume";

    /// <summary>Copies everything, and follows etcd's changes.</summary>
    /// <param name="told">Completes when the import is to end as soon as both hold the same, and nobody writes to etcd.</param>
    /// <param name="cancel">Leaves off.</param>
    /// <exception cref="CliException">etcd or the store refuses, or does not answer.</exception>
    public async Task Run(Task told, CancellationToken cancel)
    {
        try
        {
            await CopyAndFollow(told, cancel);
        }
        catch (CliException e) when (IsQuotaExceeded(e))
        {
            throw new CliException($"{e.Message}: raise akkapaxos.kv.quota on all nodes, restart them, and run `akkapaxos alarm disarm`");
        }
    }

    private async Task CopyAndFollow(Task told, CancellationToken cancel)
    {
        if (told.IsCompleted && await HasEndedBefore(cancel))
        {
            say($"the import was already complete, so nothing was changed: point clients to {string.Join(',', to.All)}");
            return;
        }
        await Begin(cancel);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var keeping = _leases.Keep(end.Token);
        try
        {
            while (true)
            {
                try
                {
                    await Copy(cancel);
                    if (await Follow(told, cancel)) break;
                }
                catch (CliException e) when (MayPass.Any(why => e.Message.Contains(why, StringComparison.Ordinal)))
                {
                    say($"{e.Message}: comparing all keys again");
                    continue;
                }
                if (++_copies == MostCopies)
                    throw new CliException($"the store at {to.All[0]} differs from etcd after {_copies} copies: other clients write to it");
                say("the store differs from etcd: comparing all keys again");
            }
        }
        finally
        {
            await end.CancelAsync();
            await keeping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await End(cancel);
    }

    // The beginning and the end ------------------------------------------------------------------------------------------

    /// <summary>Whether the store holds the result of a completed import and etcd is unchanged, as when a script retries.</summary>
    private async Task<bool> HasEndedBefore(CancellationToken cancel)
    {
        var (theirs, own) = (await Count(from.Range, cancel), await Count(RangeOfStore, cancel));
        // Only an import raises the store's revision by the margin.
        return own.Count > 0 && own.Count == theirs.Count && own.Header.Revision > Margin && own.Header.ClusterId != theirs.Header.ClusterId
            && await FindMark(cancel) is null && await HoldTheSame(new Reached(theirs.Header.Revision, own.Header.Revision), cancel);
    }

    private async Task Begin(CancellationToken cancel)
    {
        var (theirs, own) = (await Count(from.Range, cancel), await Count(RangeOfStore, cancel));
        _source = theirs.Header.ClusterId;
        if (_source == own.Header.ClusterId) throw new CliException("--from and --endpoints refer to the same cluster", 2);
        var mark = await FindMark(cancel);
        if (mark is null && own.Count > 0)
            throw new CliException($"the store at {to.All[0]} has {own.Count:N0} keys and no import in progress: an import needs "
                + "an empty store", 2);
        var said = mark?.Value.ToStringUtf8().Split(' ');
        if (said is not null && said[0] != $"{_source}")
            throw new CliException($"an import from another etcd is in progress in the store at {to.All[0]}: finish it, or empty the "
                + "store with `akkapaxos del --from-key ''`", 2);
        await ImportProtection.Require(from, to, cancel);
        (_markedAt, _floor) = (mark?.ModRevision ?? 0, said is null ? 0 : long.Parse(said[1], CultureInfo.InvariantCulture));
        await GoOnAbove(theirs.Header.Revision, own.Header.Revision, cancel);
        say($"copying {theirs.Count:N0} keys from etcd at {from.All[0]} (revision {theirs.Header.Revision}); the store's revisions "
            + $"start at {_floor}, so {(RestartsRevisions ? "restart all clients" : "that clients reload all keys")}");
        await CopyUsers(ImportedUsers.Create, cancel);
    }

    /// <summary>Whether the store's revisions may stay below the source's, so that all clients must be restarted.</summary>
    public bool RestartsRevisions { get; init; }

    /// <summary>Has the store go on above every revision that etcd's clients can have seen.</summary>
    private async Task GoOnAbove(long theirs, long own, CancellationToken cancel)
    {
        if (RestartsRevisions) theirs = 0;
        if (theirs + (Margin / 2) < _floor) return;
        var floor = Math.Max(theirs, own) + Margin;
        await to.Write<CompactionResponse>("/v3/kv/compaction", new CompactionRequest { Revision = floor, GoOn = true }, cancel);
        _floor = floor;
        await Flush(cancel, evenIfEmpty: true); // the mark says it from now on
    }

    private async Task CopyUsers(ImportedUsers.Step step, CancellationToken cancel)
    {
        var (roles, users) = await ImportedUsers.Copy(step, from, to, cancel);
        var copied = $"copied {roles:N0} roles and {users.Count:N0} users"
            + (users.Count == 0 ? "" : "; etcd does not export passwords, so set them with `akkapaxos user passwd NAME` for "
                + Node.PlainText.Escape(string.Join(", ", users)));
        if (roles + users.Count > 0 && copied != _saidOfUsers) say(copied);
        _saidOfUsers = copied;
    }

    private async Task End(CancellationToken cancel)
    {
        // The alarm comes up to a second after the write that exceeds the quota, which may have been the last one.
        var status = await to.Read<StatusResponse>("/v3/maintenance/status", new StatusRequest(), cancel);
        if (status.DbSizeInUse >= status.DbSizeQuota || status.Errors.Any(error => error.Contains("NOSPACE", StringComparison.Ordinal)))
            throw new CliException($"all keys are copied, but the store rejects further writes: {KvErrors.NoSpace().Message}");
        await CopyUsers(ImportedUsers.CreateAndGrant, cancel);
        await _leases.Settle(cancel);
        var last = new TxnRequest
        {
            Compare = { IsAsLeft() },
            Success = { new RequestOp { RequestDeleteRange = new() { Key = Mark } } },
        };
        if (!(await to.Write<TxnResponse>("/v3/kv/txn", last, cancel)).Succeeded) throw Overtaken();
        say($"the import is complete: point clients to {string.Join(',', to.All)}");
    }

    // Copying and comparing ----------------------------------------------------------------------------------------------

    /// <summary>Brings the store to etcd's present revision: writes what differs.</summary>
    private async Task Copy(CancellationToken cancel)
    {
        _batch.Clear();
        (_batchBytes, _copied, _reached) = (0, 0, null);
        var revision = await Revision(from.Range, cancel);
        await GoOnAbove(revision, await Revision(RangeOfStore, cancel), cancel);
        await _leases.GrantAll(cancel);
        var now = await Revision(RangeOfStore, cancel);
        await using var theirs = Keys(from.Range, revision, cancel).GetAsyncEnumerator(cancel);
        await using var own = Keys(RangeOfStore, now, cancel).GetAsyncEnumerator(cancel);
        var (hasTheirs, hasOwn) = (await theirs.MoveNextAsync(), await own.MoveNextAsync());
        while (hasTheirs || hasOwn)
        {
            var order = !hasTheirs ? 1 : !hasOwn ? -1 : theirs.Current.Key.Span.SequenceCompareTo(own.Current.Key.Span);
            if (order > 0) await Add(Deletion(own.Current.Key), own.Current.Key, cancel);
            else if (order < 0 || theirs.Current.Value != own.Current.Value || theirs.Current.Lease != own.Current.Lease)
                await Add(await Put(theirs.Current, cancel), theirs.Current.Key, cancel);
            if (order <= 0)
            {
                if (++_copied % KeysBetweenLines == 0) say($"{_copied:N0} keys so far");
                hasTheirs = await theirs.MoveNextAsync();
            }
            if (order >= 0) hasOwn = await own.MoveNextAsync();
        }
        await Flush(cancel);
        _reached = new Reached(revision, Math.Max(now, _markedAt));
        say($"copied {_copied:N0} keys and {_leases.Count:N0} leases as of etcd revision {revision}");
    }

    /// <summary>Follows etcd's changes until the import is to end.</summary>
    /// <returns>True when it may end; false where the store differs.</returns>
    private async Task<bool> Follow(Task told, CancellationToken cancel)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var following = WriteChanges(end.Token);
        try
        {
            if (!await HoldTheSame(await CatchUp(following, cancel), cancel)) return false;
            if (!told.IsCompleted)
                say("following etcd's changes: to switch over, stop all writes to etcd and press Enter; after Ctrl-C, rerun to resume");
            await Task.WhenAny(told, following);
            for (var isSaid = false; ; await Task.Delay(Pause, cancel))
            {
                var at = await CatchUp(following, cancel);
                var own = await Revision(RangeOfStore, cancel);
                if (await Revision(from.Range, cancel) == at.Theirs)
                {
                    if (!await HoldTheSame(at with { Own = own }, cancel)) return false;
                    if (await Revision(from.Range, cancel) == at.Theirs) return true;
                }
                if (!isSaid) say("etcd is still receiving writes: the import will finish once they stop");
                isSaid = true;
            }
        }
        finally
        {
            await end.CancelAsync();
            await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Waits until the store has all that etcd has by now.</summary>
    private async Task<Reached> CatchUp(Task following, CancellationToken cancel)
    {
        var newest = await Revision(from.Range, cancel);
        while (_reached!.Theirs < newest && !following.IsCompleted) await Task.Delay(Pause, cancel);
        if (following.IsCompleted) await following; // it ends only where it fails
        return _reached;
    }

    /// <summary>Reads both, and says what they hold where that is the same.</summary>
    private async Task<bool> HoldTheSame(Reached at, CancellationToken cancel)
    {
        if (at == _sameAt) return true;
        var both = await Task.WhenAll(Read(from.Range, at.Theirs, cancel), Read(RangeOfStore, at.Own, cancel));
        if (both[0] != both[1]) return false;
        (_sameAt, _copies) = (at, 0);
        say($"both stores match at etcd revision {at.Theirs}:\n  etcd      {both[0]}\n  AkkaPaxos {both[1]}");
        return true;
    }

    private async Task WriteChanges(CancellationToken cancel)
    {
        var all = new WatchCreateRequest { Key = Lowest, RangeEnd = KvOperations.FromKey, StartRevision = _reached!.Theirs + 1 };
        await foreach (var answer in from.Watch(all, cancel))
        {
            foreach (var revision in answer.Events.GroupBy(change => change.Kv.ModRevision))
            {
                // What etcd changed at once is changed at once here, too, if one write has room for it.
                if (_batch.Count + revision.Count() > MostOps) await Flush(cancel);
                foreach (var change in revision.Where(change => change.Kv.Key != Mark))
                    await Add(change.Type == Event.Types.EventType.Put ? await Put(change.Kv, cancel) : Deletion(change.Kv.Key),
                        change.Kv.Key, cancel);
            }
            await Flush(cancel);
            _reached = new Reached(answer.Events[^1].Kv.ModRevision, Math.Max(_reached.Own, _markedAt));
        }
        throw new CliException(KvErrors.Compacted().Message);
    }

    private static async Task<Content> Read(Ranges of, long revision, CancellationToken cancel)
    {
        var (hash, keys, bytes) = (new XxHash3(), 0L, 0L);
        var numbers = new byte[2 * sizeof(long)];
        await foreach (var kv in Keys(of, revision, cancel))
        {
            BinaryPrimitives.WriteInt64LittleEndian(numbers, kv.Key.Length);
            BinaryPrimitives.WriteInt64LittleEndian(numbers.AsSpan(sizeof(long)), kv.Lease);
            hash.Append(numbers);
            hash.Append(kv.Key.Span);
            hash.Append(kv.Value.Span);
            (keys, bytes) = (keys + 1, bytes + kv.Key.Length + kv.Value.Length);
        }
        return new Content(keys, bytes, $"{hash.GetCurrentHashAsUInt64():x16}");
    }

    /// <summary>All keys of a store at a revision, in the order of their bytes, without the mark.</summary>
    private static async IAsyncEnumerable<KeyValue> Keys(Ranges of, long revision, [EnumeratorCancellation] CancellationToken cancel)
    {
        var page = new RangeRequest { Key = Lowest, RangeEnd = KvOperations.FromKey, Revision = revision, Limit = FewKeys };
        for (RangeResponse answer; ; page.Key = ByteString.CopyFrom([.. answer.Kvs[^1].Key.Span, 0]))
        {
            answer = await Page(of, page, cancel);
            foreach (var kv in answer.Kvs)
                if (kv.Key != Mark) yield return kv;
            if (!answer.More) yield break;
            if (answer.Kvs.Count == 0) throw new CliException("a range returned no keys but reported more");
            // The next keys are most likely as large as these. A server may return fewer than the limit.
            page.Limit = Math.Clamp((long)answer.Kvs.Count * PageBytes / answer.CalculateSize(), FewKeys, PageKeys);
        }
    }

    private static async Task<RangeResponse> Page(Ranges of, RangeRequest page, CancellationToken cancel)
    {
        try
        {
            return await of(page, cancel);
        }
        catch (CliException) when (page.Limit > FewKeys)
        {
            // These keys may be so much larger that the answer would be too large.
            page.Limit = FewKeys;
            return await of(page, cancel);
        }
    }

    private Task<RangeResponse> RangeOfStore(RangeRequest request, CancellationToken cancel) =>
        to.Read<RangeResponse>("/v3/kv/range", request, cancel);

    private static Task<RangeResponse> Count(Ranges of, CancellationToken cancel) =>
        of(new RangeRequest { Key = Lowest, RangeEnd = KvOperations.FromKey, CountOnly = true }, cancel);

    private static async Task<long> Revision(Ranges of, CancellationToken cancel) =>
        (await of(new RangeRequest { Key = Mark, CountOnly = true }, cancel)).Header.Revision;

    // Writing ------------------------------------------------------------------------------------------------------------

    private async Task<RequestOp> Put(KeyValue kv, CancellationToken cancel) =>
        new() { RequestPut = new() { Key = kv.Key, Value = kv.Value, Lease = await _leases.Grant(kv.Lease, cancel) } };

    private static RequestOp Deletion(ByteString key) => new() { RequestDeleteRange = new() { Key = key } };

    private async Task Add(RequestOp op, ByteString key, CancellationToken cancel)
    {
        var size = op.CalculateSize();
        if (_batch.Count == MostOps || (_batch.Count > 0 && _batchBytes + size > _maxBytes)) await Flush(cancel);
        _batch[key] = op;
        _batchBytes += size;
    }

    private async Task Flush(CancellationToken cancel, bool evenIfEmpty = false)
    {
        if (_batch.Count == 0 && !evenIfEmpty) return;
        await WriteInParts([.. _batch.Values], cancel);
        _batch.Clear();
        _batchBytes = 0;
    }

    /// <summary>Writes a batch, halving it until the store's request limit is met. An error names the key that does not fit.</summary>
    private async Task WriteInParts(RequestOp[] ops, CancellationToken cancel)
    {
        try
        {
            await Write(ops, cancel);
        }
        catch (CliException e) when (IsTooLarge(e) && ops.Length > 1)
        {
            _maxBytes = Math.Min(_maxBytes, ops.Sum(op => op.CalculateSize()) / 2);
            await WriteInParts(ops[..(ops.Length / 2)], cancel);
            await WriteInParts(ops[(ops.Length / 2)..], cancel);
        }
        catch (CliException e) when (IsTooLarge(e) && ops is [{ RequestPut: { } put }])
        {
            throw new CliException($"key {Quote(put.Key)} has a value of {put.Value.Length:N0} bytes, too large for the store: raise "
                + $"akkapaxos.max-request-bytes on all nodes, or delete the key in etcd ({e.Message})");
        }
        catch (CliException e) when (IsQuotaExceeded(e) && ops.FirstOrDefault(op => op.RequestPut is not null) is { RequestPut: var put })
        {
            throw new CliException($"key {Quote(put.Key)} does not fit in the store: {e.Message}");
        }
    }

    private static bool IsTooLarge(CliException e) => TooLarge.Any(why => e.Message.Contains(why, StringComparison.Ordinal));

    private static bool IsQuotaExceeded(CliException e) => e.Message.Contains(KvErrors.NoSpace().Message, StringComparison.Ordinal);

    // A key may be long, and may have any bytes.
    private static string Quote(ByteString key) =>
        $"\"{string.Concat(key.Take(MaxQuotedBytes).Select(b => b is >= 0x20 and < 0x7f ? $"{(char)b}" : $"\\x{b:x2}"))}\""
            + (key.Length > MaxQuotedBytes ? "..." : "");

    private async Task Write(RequestOp[] ops, CancellationToken cancel)
    {
        var mark = ByteString.CopyFromUtf8($"{_source} {_floor} {_run} {++_writes}");
        for (var isAgain = false; ; isAgain = true)
        {
            var write = new TxnRequest
            {
                Compare = { IsAsLeft() },
                Success = { ops, new RequestOp { RequestPut = new() { Key = Mark, Value = mark } } },
            };
            try
            {
                var answer = await to.Write<TxnResponse>("/v3/kv/txn", write, cancel);
                if (answer.Succeeded)
                {
                    _markedAt = answer.Header.Revision;
                    break;
                }
            }
            catch (CliException e) when (!isAgain && !IsTooLarge(e) && !IsQuotaExceeded(e))
            {
                await Task.Delay(Pause, cancel); // it may have happened all the same, and the mark says so
            }
            var found = await FindMark(cancel);
            var foundAt = found?.ModRevision ?? 0;
            if (foundAt != _markedAt && found?.Value.ToStringUtf8().Contains(_run, StringComparison.Ordinal) != true) throw Overtaken();
            _markedAt = foundAt;
            if (found?.Value == mark) break;
        }
    }

    private CliException Overtaken() => new($"another import is writing to the store at {to.All[0]}, or has already finished");

    private Compare IsAsLeft() => new() { Key = Mark, Target = CompareTarget.Mod, ModRevision = _markedAt };

    private async Task<KeyValue?> FindMark(CancellationToken cancel) =>
        (await RangeOfStore(new RangeRequest { Key = Mark }, cancel)).Kvs.SingleOrDefault();
}
