using System.Runtime.CompilerServices;
using AkkaPaxos.Kv.Queues;
using AkkaPaxos.Kv.Services;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;

namespace AkkaPaxos.Kv.Tests.Simulation;

/// <summary>Uses keys, leases and the real lock service through the sessions of the nodes. It fails over after an error.</summary>
internal sealed class StoreClient(int number, MemberCluster world, VirtualWaiter waiter, StoreModel model, StoreFlaw flaw) : IStoreCalls
{
    private static readonly ByteString LockName = ByteString.CopyFromUtf8("lock");

    private readonly Random _random = new(SeededChance.Seed(world.Seed, "store client", number));
    private SimulatedProcess? _node;
    private long _lastId = number * 1_000_000L;

    /// <summary>Repeats a step until the faults end.</summary>
    public async Task Repeat(Func<StoreClient, Task> step)
    {
        while (!world.Groups[0].Clients.Stopped)
        {
            if (world.Settings.AreClientsPaused?.Invoke(world.Now) != true) await Try(step(this));
            await Pause(0.15);
        }
    }

    /// <summary>Repeats a step until it succeeds.</summary>
    public async Task Retry(Func<StoreClient, Task> step)
    {
        while (!await Try(step(this))) await Pause(0.15);
    }

    public Task UseKey()
    {
        var key = SomeKey();
        var create = new TxnRequest { Compare = { Queue.Created(key, 0) }, Success = { new RequestOp { RequestPut = Put(key) } } };
        return Call(_random.Next(8) switch
        {
            0 => new() { DeleteRange = new() { Key = key } },
            1 => new() { Txn = create },
            2 => new() { Range = new() { Key = KvOperations.FromKey, RangeEnd = KvOperations.FromKey } },
            3 or 4 => new() { Range = new() { Key = key } },
            _ => new() { Put = Put(key) },
        });
    }

    /// <summary>Attaches a key to a lease, renews it a few times, often just when it expires, and abandons it.</summary>
    public async Task UseLease()
    {
        var lease = await Grant();
        await Call(new() { Put = Put(SomeKey(), lease) });
        for (var renewals = _random.Next(3); renewals > 0; renewals--)
        {
            await Pause(3);
            await Call(new() { LeaseKeepAlive = new() { ID = lease } });
        }
    }

    /// <summary>Takes the lock. It then unlocks, revokes its lease, or leaves the next client to wait for the expiry.</summary>
    public async Task UseLock()
    {
        var (locks, lease) = (new Locks(this), await Grant());
        var held = await locks.Lock(new LockRequest { Name = LockName, Lease = lease }, CancellationToken.None);
        model.CheckHolder(Queue.PrefixOf(LockName), held.Key, held.Header.Revision);
        await Pause(0.5);
        var end = _random.Next(5);
        if (end < 3) await locks.Unlock(new UnlockRequest { Key = held.Key }, CancellationToken.None);
        else if (end == 3) await Call(new() { LeaseRevoke = new() { ID = lease } });
    }

    // The lock service's own deadlines are in real time, so its tokens are ignored.
    public async Task<T> Ask<T>(Operation op, CancellationToken cancel) where T : class, IMessage, new()
    {
        if (flaw == StoreFlaw.LockIgnoresQueue && op.Range is { MaxCreateRevision: > 0 }) op.Range.MaxCreateRevision = 1;
        return KvOperations.Response<T>(await Call(op));
    }

    public async IAsyncEnumerable<WatchResponse> Watch(WatchCreateRequest request, [EnumeratorCancellation] CancellationToken cancel)
    {
        for (var cursor = request.Changes(request.StartRevision, 1); ;)
        {
            var changes = (await Call(new() { Events = cursor })).Events;
            model.CheckEvents(cursor, changes);
            if (changes.CompactRevision > cursor.StartRevision) yield break;
            cursor.StartRevision = changes.NextRevision;
            if (changes.Events.Count == 0) _node = null; // it may be cut off
            yield return new WatchResponse { Events = { changes.Events.Select(request.Sees).OfType<Event>() } };
        }
    }

    private async Task<long> Grant() =>
        (await Call(new() { LeaseGrant = new() { ID = ++_lastId, TTL = _random.Next(2, 4) } })).LeaseGrant.ID;

    private ByteString SomeKey() => ByteString.CopyFromUtf8($"key{_random.Next(5)}");

    // A long value stays in the memory of its slot.
    private PutRequest Put(ByteString key, long lease = 0) =>
        new() { Key = key, Lease = lease, Value = ByteString.CopyFromUtf8($"{++_lastId}".PadRight(_random.Next(4) == 0 ? 200 : 0)) };

    private Task Pause(double maxSeconds) => waiter.Delay(TimeSpan.FromSeconds(maxSeconds * _random.NextDouble()), CancellationToken.None);

    private async Task<Result> Call(Operation operation)
    {
        if (_node is not { IsAlive: true } || _random.Next(10) == 0) _node = SomeMember();
        var floor = model.Acknowledged;
        using var deadline = waiter.CancelAfter(TimeSpan.FromSeconds(operation.Events is null ? 1 : 3));
        var call = new ClientCall(KvOperations.Encode(operation), KindOf(operation));
        Result result;
        try
        {
            result = KvOperations.Decode(await new StoreNode(_node).Call(call, deadline.Token).WaitAsync(deadline.Token));
        }
        catch (Exception e) when (e is OperationCanceledException or (PaxosException and not QueryFailedException))
        {
            _node = null;
            throw new IOException("the node is unavailable", e);
        }
        model.CheckResponse(operation, result, floor);
        return result.Error is { } error ? throw new KvException(error) : result;
    }

    private CallKind KindOf(Operation operation)
    {
        if (KvRules.Writes(operation)) return CallKind.Command;
        if (operation.Events is not null) return CallKind.HeldRead;
        return flaw == StoreFlaw.ReadsLocally ? CallKind.SerializableRead : CallKind.Read;
    }

    private SimulatedProcess SomeMember() => world.Processes.Where(node => world.Observer.IsMember(node.Name)).ToList() is [_, ..] members
        ? members[_random.Next(members.Count)] : throw new IOException("no member is running");

    private static async Task<bool> Try(Task step)
    {
        try
        {
            await step;
            return true;
        }
        catch (Exception e) when (e is IOException or KvException)
        {
            return false;
        }
    }
}
