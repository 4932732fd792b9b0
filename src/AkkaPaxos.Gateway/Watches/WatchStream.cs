using System.Threading.Channels;
using System.Threading.RateLimiting;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Watches;

/// <summary>
/// The watches that a client has on one stream. Their responses wait in one queue, and one task sends them: so progress notifications come
/// behind the events that they cover. Watches and responses are counted in the node's <see cref="WatchBudget"/>.
/// </summary>
internal sealed class WatchStream(ServedNode node, WatchHub hub, Func<WatchResponse, Task> write, ServerCallContext context,
    int fragmentBytes)
{
    /// <summary>Bytes of events that may wait for the client. Beyond that the watchers leave the hub, and read from the store.</summary>
    private const long MaxWaiting = 4 << 20;

    /// <summary>Bytes that a stream's watches may take, with <see cref="PerWatcher"/> for each.</summary>
    private const long MaxWatched = 2 << 20;

    /// <summary>Responses that may wait for a client that sends requests and does not read.</summary>
    private const int MaxUnanswered = 50_000;

    /// <summary>The same while the node has no room for more.</summary>
    private const int MaxUnansweredWithoutRoom = 1000;

    private const int PerWatcher = 100; // bytes
    private const long ReadAtOnce = 1 << 20; // bytes

    // Estimates of the objects' memory, in addition to the encoded size.
    private const int WatcherOverhead = 500;
    private const int ResponseOverhead = 300;
    private const int EventOverhead = 50;
    private const int ReadEventOverhead = 100; // with its places in the lists of the read and of the response
    private const int JsonCopies = 4;

    private readonly Channel<Item> _queue = Channel.CreateUnbounded<Item>(new UnboundedChannelOptions { SingleReader = true });
    private readonly Dictionary<long, Watcher> _watchers = []; // the receiving task changes it, with a lock for other readers
    private readonly WatchBudget.Share _watchRoom = new(hub.Budget.Watches);
    private readonly WatchBudget.Share _eventRoom = new(hub.Budget.Events);
    private long _nextId;
    private long _watched;
    private int _unanswered;
    private int _progressRequests; // they share one item in the queue
    private Func<bool>? _isLargeReadNeeded; // while the sending task holds a large read: whether the node needs its memory back

    /// <summary>Writes a large response with events without encoding it as a whole; null if the protocol cannot.</summary>
    public Func<WatchResponse, Task>? WriteInPieces { get; init; }

    /// <summary>
    /// A response; or a watcher that is to read from the store; or, without either, a progress request of the client
    /// (<c>WatchProgressRequest</c>). The last response of a watcher's batch has the room that was taken for its events.
    /// </summary>
    private readonly record struct Item(WatchResponse? Response, Watcher? Watcher, long EventBytes = 0);

    // What the client asks for -------------------------------------------------------------------------------------------

    /// <summary>Takes a request of the client.</summary>
    /// <exception cref="RpcException">The stream has too many unread responses.</exception>
    public async Task Take(WatchRequest request, CancellationToken cancel)
    {
        var maxUnanswered = hub.Budget.HasRoomForWatches ? MaxUnanswered : MaxUnansweredWithoutRoom;
        if (Volatile.Read(ref _unanswered) + Volatile.Read(ref _progressRequests) > maxUnanswered)
            throw Refusal.Of(StatusCode.ResourceExhausted, "etcdserver: too many requests", $"{maxUnanswered} responses are unread");
        switch (request.RequestUnionCase)
        {
            case WatchRequest.RequestUnionOneofCase.CreateRequest: await Create(request.CreateRequest, cancel); break;
            case WatchRequest.RequestUnionOneofCase.CancelRequest: await Cancel(request.CancelRequest.WatchId, cancel); break;
            case WatchRequest.RequestUnionOneofCase.ProgressRequest:
                if (Interlocked.Increment(ref _progressRequests) == 1) Answer(default);
                break;
        }
    }

    private async Task Create(WatchCreateRequest request, CancellationToken cancel)
    {
        var cost = request.CalculateSize() + PerWatcher;
        var question = request.Authorization();
        var (allowed, denied) = await TryAuthorize(node.AskHere<AuthorizationResponse>(question, context));
        var present = allowed?.Header.Revision ?? await Present(cancel);
        var id = request.WatchId;
        lock (_watchers)
        {
            if (_watched + cost > MaxWatched)
                denied ??= $"etcdserver: too many requests: the watches of a stream are limited to {MaxWatched} bytes; open another stream";
            if (denied is not null)
            {
                Refuse(denied);
                return;
            }
            if (new KeyRange(request.Key, request.RangeEnd) is { IsPoint: false, IsOpen: false } keys
                && keys.Start.Span.SequenceCompareTo(keys.End) >= 0)
            {
                Refuse("mvcc: watcher range is empty");
                return;
            }
            if (id != 0 && _watchers.ContainsKey(id))
            {
                Refuse("mvcc: duplicate watch ID provided on the WatchStream");
                return;
            }
            if (!_watchRoom.TryTake(request.CalculateSize() + WatcherOverhead))
            {
                Refuse($"etcdserver: too many requests: node {node.Id} has no memory for more watches; use another node, or a larger heap");
                return;
            }
            if (id == 0)
            {
                while (_watchers.ContainsKey(_nextId)) _nextId++;
                id = _nextId++;
            }
            var watcher = new Watcher(this, id, request) { User = question.User, Authority = allowed!.Authority };
            _watchers.Add(id, watcher);
            _watched += cost;
            Send(new WatchResponse { Header = HeaderFor(watcher, present), WatchId = id, Created = true });
            if (watcher.Next <= 0) watcher.Next = present + 1;
            if (!hub.TryJoin(watcher, present)) ReadOn(watcher);
        }

        void Refuse(string why) =>
            Send(new WatchResponse
            {
                Header = node.Header(new() { Revision = present }),
                WatchId = -1,
                Created = true,
                Canceled = true,
                CancelReason = why
            });
    }

    /// <returns>The store's answer, or why the client may not read the keys.</returns>
    private static async Task<(AuthorizationResponse? Allowed, string? Denied)> TryAuthorize(Task<AuthorizationResponse> asking)
    {
        try
        {
            return (await asking, null);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.InvalidArgument
            or StatusCode.PermissionDenied or StatusCode.Unauthenticated)
        {
            return (null, $"rpc error: code = {e.StatusCode} desc = {e.Status.Detail}"); // as gRPC for Go prints an error
        }
    }

    /// <summary>Cancels a watch if its user has lost the right to its keys. It may outlive its token, as in etcd.</summary>
    private async Task<bool> Reauthorize(Watcher watcher, ulong authority, CancellationToken cancel)
    {
        var question = watcher.Request.Authorization();
        (question.User, question.AuthRevision) = (watcher.User, KvRules.ByCertificate);
        if (await TryAuthorize(node.AskHere<AuthorizationResponse>(question, cancel)) is not (_, { } denied))
        {
            watcher.Authority = authority;
            return true;
        }
        hub.Cancel(watcher);
        await Write(new WatchResponse { Header = node.Header(), WatchId = watcher.Id, Canceled = true, CancelReason = denied }, cancel);
        return false;
    }

    private async Task Cancel(long id, CancellationToken cancel)
    {
        if (Remove(id) is not { } watcher) return; // etcd ignores an unknown watch, too
        hub.Cancel(watcher);
        Send(new WatchResponse { Header = HeaderFor(watcher, await Present(cancel)), WatchId = id, Canceled = true });
    }

    private async Task<long> Present(CancellationToken cancel) =>
        (await node.Changes(new EventsRequest { StartRevision = long.MaxValue }, cancel)).Header.Revision;

    private Watcher? Remove(long id)
    {
        lock (_watchers)
        {
            if (!_watchers.Remove(id, out var watcher)) return null;
            _watched -= watcher.Request.CalculateSize() + PerWatcher;
            _watchRoom.Return(watcher.Request.CalculateSize() + WatcherOverhead);
            return watcher;
        }
    }

    // What the hub gives -------------------------------------------------------------------------------------------------

    /// <summary>Puts changes for a watcher into the queue.</summary>
    /// <returns>False if too much waits for this client, or for all clients of the node.</returns>
    public bool TryTell(Watcher watcher, IReadOnlyList<Event> changes)
    {
        if (_eventRoom.Taken > MaxWaiting) return false;
        var bytes = ResponseOverhead + changes.Sum(static change => (long)change.CalculateSize() + EventOverhead);
        if (!_eventRoom.TryTake(bytes)) return false;
        foreach (var response in Responses(watcher, changes))
            _queue.Writer.TryWrite(new Item(response, watcher, ReferenceEquals(response.Events[^1], changes[^1]) ? bytes : 0));
        return true;
    }

    /// <summary>Lets a watcher read from the store, from its <see cref="Watcher.Next"/> on.</summary>
    public void ReadOn(Watcher watcher) => _queue.Writer.TryWrite(new Item(null, watcher));

    /// <summary>Sends progress notifications to watchers with <c>progress_notify</c> that got no events since the last call.</summary>
    public void TellQuiet()
    {
        lock (_watchers)
            foreach (var watcher in _watchers.Values.Where(w => w.Request.ProgressNotify && !w.IsCancelled))
            {
                if (!watcher.WasTold) hub.TryTellProgress([watcher], 0,
                    revision => Send(new WatchResponse { Header = HeaderFor(watcher, revision), WatchId = watcher.Id }));
                watcher.WasTold = false;
            }
    }

    // What is sent -------------------------------------------------------------------------------------------------------

    /// <summary>Sends the queue to the client, until it is cancelled or <see cref="End"/> is called.</summary>
    public async Task SendAll(CancellationToken cancel)
    {
        await foreach (var (response, watcher, eventBytes) in _queue.Reader.ReadAllAsync(cancel))
        {
            if (watcher is null) Interlocked.Decrement(ref _unanswered);
            if (response is not null)
            {
                if (watcher is not { IsCancelled: true }) await Write(response, cancel);
                if (watcher is null) _watchRoom.Return(ResponseOverhead);
                else _eventRoom.Return(eventBytes);
            }
            else if (watcher is { IsCancelled: false }) await ReadSome(watcher, cancel);
            else if (watcher is null) await TellProgress(cancel);
        }
    }

    /// <summary>Ends the stream with an error, once the queue is sent.</summary>
    public void End(Exception why) => _queue.Writer.TryComplete(why);

    /// <summary>Ends all watches, as the client has left. <see cref="Take"/> and <see cref="SendAll"/> must have ended.</summary>
    public void Leave()
    {
        lock (_watchers)
            foreach (var watcher in _watchers.Values) hub.Cancel(watcher);
        _watchRoom.ReturnAll();
        _eventRoom.ReturnAll();
    }

    // A write that has begun is not cancelled. gRPC's library would reset the stream, and etcd's clients give their watches up after that.
    private Task Write(WatchResponse response, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        var size = response.CalculateSize();
        return size <= CallBudget.AlwaysSentBytes && _isLargeReadNeeded is null ? write(response) : WriteLarge(response, size, cancel);
    }

    private async Task WriteLarge(WatchResponse response, long size, CancellationToken cancel)
    {
        var inPieces = size > LargeResponse.MinBytes ? WriteInPieces : null;
        var wholeBytes = context is JsonCallContext ? JsonCopies * size : size;
        var bytes = inPieces is null ? wholeBytes : LargeResponse.BufferBytes(response);
        var stage = hub.Budget.SendingOf(bytes);
        using var room = await stage.Acquire(bytes, cancel);
        var writing = (inPieces ?? write)(response);
        var http = context is PlainCallContext plain ? plain.Http : context.GetHttpContext();
        var isReadNeeded = _isLargeReadNeeded;
        using var guard = writing.IsCompleted || http is null ? null
            : new SlowClientGuard(http, size, () => stage.IsNeeded() || isReadNeeded?.Invoke() == true);
        await writing;
    }

    private ResponseHeader HeaderFor(Watcher watcher, long revision) => node.Header(new() { Revision = watcher.AdvanceHeaderTo(revision) });

    private void Send(WatchResponse response)
    {
        _watchRoom.Take(ResponseOverhead);
        Answer(new Item(response, null));
    }

    private void Answer(Item item)
    {
        Interlocked.Increment(ref _unanswered);
        _queue.Writer.TryWrite(item);
    }

    private async Task ReadSome(Watcher watcher, CancellationToken cancel)
    {
        using var room = new BudgetShare(hub.Budget.Events);
        var maxBytes = room.TryTake(2 * ReadAtOnce) ? ReadAtOnce : WatchBudget.BytesPerStream; // small events double as objects
        var request = watcher.Request.Changes(watcher.Next, maxBytes);
        if (await SendOrQueue(watcher, request, cancel) is not { } waiting) return;
        using var lease = await waiting;
        await SendLargeRead(watcher, await node.Changes(request, cancel), cancel);
    }

    /// <summary>Reads from the history and sends that. A large read without room is dropped, so a waiting stream holds nothing.</summary>
    /// <returns>The wait for room, after which the read must be repeated; null if it was sent.</returns>
    private async Task<Task<RateLimitLease>?> SendOrQueue(Watcher watcher, EventsRequest request, CancellationToken cancel)
    {
        var was = await node.Changes(request, cancel);
        var size = was.CalculateSize();
        if (size <= 2 * request.MaxBytes)
        {
            await SendRead(watcher, was, cancel);
            return null;
        }
        var copiedBytes = IsLent(size) ? 0 : size;
        var acquiring = hub.Budget.LargeReads.Acquire(copiedBytes + ((long)was.Events.Count * ReadEventOverhead), cancel);
        if (!acquiring.IsCompleted) return acquiring.AsTask();
        using var lease = await acquiring;
        await SendLargeRead(watcher, was, cancel);
        return null;
    }

    private static bool IsLent(int readBytes) => readBytes > SharedValues.MaxDetachedEventBytes;

    // Lent values cost nothing while the store has them. After their compaction, a slow client would keep them alive.
    private async Task SendLargeRead(Watcher watcher, EventsResponse was, CancellationToken cancel)
    {
        using var sent = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var compaction = IsLent(was.CalculateSize())
            ? WaitForCompaction(Math.Max(was.Events[^1].Kv.ModRevision, was.CompactRevision + 1), sent.Token) : null;
        _isLargeReadNeeded = () => hub.Budget.LargeReads.IsNeeded() || compaction is { IsCompletedSuccessfully: true };
        try
        {
            await SendRead(watcher, was, cancel);
        }
        finally
        {
            _isLargeReadNeeded = null;
            await sent.CancelAsync();
        }
    }

    private async Task WaitForCompaction(long revision, CancellationToken cancel)
    {
        while (true)
        {
            await Task.Delay(SlowClientGuard.Interval, cancel);
            try
            {
                if ((await node.Changes(new EventsRequest { StartRevision = long.MaxValue }, cancel)).CompactRevision >= revision) return;
            }
            catch (Exception)
            {
                // The node is overloaded or cannot serve, which it reports elsewhere. A cancellation ends the next delay.
            }
        }
    }

    private async Task SendRead(Watcher watcher, EventsResponse was, CancellationToken cancel)
    {
        if (was.CompactRevision > watcher.Next)
        {
            hub.Cancel(watcher); // the watch_id stays taken until the client cancels the watch, as with etcd
            await Write(new WatchResponse
            {
                Header = node.Header(),
                WatchId = watcher.Id,
                Canceled = true,
                CompactRevision = was.CompactRevision
            }, cancel);
            return;
        }
        if (was.Authority != watcher.Authority && !await Reauthorize(watcher, was.Authority, cancel)) return;
        if (!IsLent(was.CalculateSize()))
            foreach (var change in was.Events) SharedValues.Detach(change);
        watcher.AdvanceHeaderTo(was.Header.Revision); // history is sent with the store's revision
        foreach (var response in Responses(watcher, [.. was.Events.Select(watcher.Request.Sees).OfType<Event>()]))
            if (!watcher.IsCancelled) await Write(response, cancel);
        watcher.Next = Math.Max(watcher.Next, was.NextRevision);
        if (!hub.TryJoin(watcher, was.Header.Revision)) ReadOn(watcher);
    }

    // The notification covers all watches of the stream, so it waits until each of them has caught up, and no watch is created meanwhile.
    // While one of them waits for a future revision, the request is dropped, as by etcd (etcd-io/etcd #20229).
    private async Task TellProgress(CancellationToken cancel)
    {
        var requests = Volatile.Read(ref _progressRequests);
        var present = await Present(cancel);
        lock (_watchers)
        {
            var isDone = _watchers.Values.Any(w => w.Request.StartRevision > present)
                || hub.TryTellProgress(_watchers.Values, present, Tell);
            if (isDone && Interlocked.Add(ref _progressRequests, -requests) == 0) return;
        }
        // The sender must not wait, because it is also what lets the watches catch up.
        _ = Task.Delay(1, cancel).ContinueWith(_ => Answer(default), TaskScheduler.Default);

        void Tell(long revision)
        {
            for (var i = 0; i < requests; i++)
                Send(new WatchResponse { Header = node.Header(new() { Revision = revision }), WatchId = -1 });
        }
    }

    /// <summary>Makes responses of changes. Changes of one revision stay together, unless the watch asked for <c>fragment</c>.</summary>
    private IEnumerable<WatchResponse> Responses(Watcher watcher, IReadOnlyList<Event> changes)
    {
        WatchResponse? response = null;
        var bytes = 0;
        foreach (var change in changes)
        {
            var revision = change.Kv.ModRevision;
            var isNew = response is null || revision != response.Events[^1].Kv.ModRevision;
            if (response is not null && bytes + change.CalculateSize() > fragmentBytes && (isNew || watcher.Request.Fragment))
            {
                response.Fragment = !isNew;
                yield return response;
                response = null;
            }
            if (response is null)
            {
                response = new WatchResponse { Header = node.Header(), WatchId = watcher.Id };
                bytes = 0;
            }
            response.Header.Revision = watcher.AdvanceHeaderTo(revision);
            response.Events.Add(change);
            bytes += change.CalculateSize();
        }
        if (response is null) yield break;
        watcher.WasTold = true;
        yield return response;
    }
}

/// <summary>One watch of a stream.</summary>
internal sealed class Watcher(WatchStream stream, long id, WatchCreateRequest request)
{
    public WatchStream Stream => stream;

    /// <summary>The <c>watch_id</c>.</summary>
    public long Id => id;

    public WatchCreateRequest Request => request;

    public KeyRange Keys { get; } = request.Keys;

    /// <summary>
    /// The first revision whose events the watcher has not got; once it has joined the hub, the revision where it joined.
    /// </summary>
    public long Next { get; set; } = request.StartRevision;

    /// <summary>The revision below which no later header of this watch may be.</summary>
    public long HeaderRevision { get; private set; }

    /// <summary>Whether the hub gives changes to the watcher; otherwise it reads them from the store.</summary>
    public bool HasJoined { get; set; }

    /// <summary>Its index in one of the hub's lists while it has joined, so that it can leave without a search.</summary>
    public int IndexInHub { get; set; }

    /// <summary>Whether the watcher gets nothing more.</summary>
    public bool IsCancelled { get; set; }

    /// <summary>The user who has created it; empty if there is none.</summary>
    public string User { get; init; } = "";

    /// <summary>The <see cref="EventsResponse.Authority"/> under which that user may read its keys. It gets no other events.</summary>
    public ulong Authority { get; set; }

    /// <summary>Whether the watcher got events since <see cref="WatchStream.TellQuiet"/> last looked.</summary>
    public bool WasTold { get; set; }

    /// <summary>Raises <see cref="HeaderRevision"/> to at least <paramref name="revision"/>, and returns it.</summary>
    public long AdvanceHeaderTo(long revision) => HeaderRevision = Math.Max(HeaderRevision, revision);
}
