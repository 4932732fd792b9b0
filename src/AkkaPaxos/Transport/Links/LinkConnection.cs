using System.Buffers;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Akka.Dispatch;
using AkkaPaxos.Threads;
using AkkaPaxos.Wire;
using Google.Protobuf;

namespace AkkaPaxos.Links;

/// <summary>What a connection did with a message.</summary>
internal enum Sending
{
    /// <summary>The message is on its way.</summary>
    Sent,

    /// <summary>The message was dropped, as too much waits already, or the same large value does.</summary>
    Dropped,

    /// <summary>The connection is closed.</summary>
    Closed,
}

/// <summary>
/// One connection of a link, for any number of senders at once. The first sender writes at the end of its run of turns
/// (<see cref="PromptExecutor"/>), together with what others have added meanwhile. So a lone message wakes no thread, and the messages of
/// all groups share a write.
/// </summary>
/// <param name="stream">The connection, which this object closes.</param>
/// <param name="limit">
/// So many bytes may wait to be written, or a single larger message. Others are dropped, as Paxos lives with lost messages.
/// </param>
internal sealed class LinkConnection(Stream stream, long limit) : IDisposable, IThreadPoolWorkItem
{
    /// <summary>A value of so many bytes is dropped while the same value still waits to be written.</summary>
    public const int LargeBytes = 64 << 10;

    private const int MaxInlineBytes = 16 << 10;
    private const int WritesPerSender = 16;

    private readonly ReceiveBuffer _received = new();
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<string> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<object> _large = new(ReferenceEqualityComparer.Instance);
    private SendBuffer _waiting = new(), _written = new();
    private bool _isWriting; // or a write is deferred
    private bool _hasWritten; // since the last sign of life
    private long _heardAt = Environment.TickCount64;

    /// <summary>Completes when the connection is closed, with the reason in one line.</summary>
    public Task<string> Closed => _closed.Task;

    /// <summary>The milliseconds since the other side was last heard.</summary>
    public long Silence => Environment.TickCount64 - Volatile.Read(ref _heardAt);

    /// <summary>The bytes that wait to be written, with those that are being written.</summary>
    public long WaitingBytes
    {
        get
        {
            lock (_gate) return _waiting.Length + _written.Length;
        }
    }

    /// <summary>Sends a message.</summary>
    /// <param name="form">The message.</param>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="target">The receiver.</param>
    /// <param name="sender">The sender.</param>
    /// <param name="large">The large value that the message carries; null: it carries none.</param>
    public Sending Send(WireForm form, string manifest, string target, string sender, object? large)
    {
        var frame = LinkFrame.SizeOf(form.Size, manifest, target, sender);
        lock (_gate)
        {
            if (Closed.IsCompleted) return Sending.Closed;
            var waiting = _waiting.Length + _written.Length;
            if (waiting > 0 && waiting + frame > limit) return Sending.Dropped;
            if (large is not null)
            {
                if (!_large.Add(large)) return Sending.Dropped;
                _waiting.Large.Add(large);
            }
            LinkFrame.Write(_waiting, frame, form, manifest, target, sender);
            if (_isWriting) return Sending.Sent;
            _isWriting = true;
        }
        if (frame >= LargeBytes) _ = WriteAll(); // it gains nothing from company, and the local journal takes long to encode it
        else PromptExecutor.Defer(this);
        return Sending.Sent;
    }

    void IThreadPoolWorkItem.Execute() => _ = WriteAll();

    /// <summary>Sends this side's half of the introduction.</summary>
    public async Task Introduce(IMessage form, CancellationToken cancel)
    {
        var bytes = new ArrayBufferWriter<byte>();
        LinkFrame.Introduce(bytes, form);
        await stream.WriteAsync(bytes.WrittenMemory, cancel).ConfigureAwait(false);
    }

    /// <summary>Sends an empty frame, unless something else was sent since the last call.</summary>
    public void SignOfLife()
    {
        lock (_gate)
        {
            (var hasWritten, _hasWritten) = (_hasWritten, false);
            if (hasWritten || _isWriting || Closed.IsCompleted) return;
            _waiting.Write((ReadOnlySpan<byte>)[0, 0, 0, 0]);
            _isWriting = true;
        }
        _ = WriteAll();
    }

    private async Task WriteAll()
    {
        try
        {
            for (var turn = 1; ; turn++)
            {
                lock (_gate)
                {
                    Written();
                    if (_waiting.Length == 0)
                    {
                        _isWriting = false;
                        return;
                    }
                    (_waiting, _written, _hasWritten) = (_written, _waiting, true);
                }
                if (turn % WritesPerSender == 0) await Task.Yield(); // the sender has other work than others' messages
                for (var i = 0; i < _written.Chunks.Count; i++) await stream.WriteAsync(_written.Chunks[i]).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or SocketException or InvalidOperationException
            or OutOfMemoryException)
        {
            Close(e.Message);
        }
    }

    private void Written()
    {
        foreach (var value in _written.Large) _large.Remove(value);
        _written.Clear();
    }

    /// <summary>Receives the other side's half of the introduction.</summary>
    /// <exception cref="LinkProtocolException">Something else came, or the connection ended.</exception>
    public async Task<T> Introduction<T>(MessageParser<T> parser, CancellationToken cancel) where T : IMessage<T>
    {
        var isBehindPreface = false;
        while (true)
        {
            var count = await stream.ReadAsync(_received.MakeRoom(), cancel).ConfigureAwait(false);
            if (count == 0) throw new LinkProtocolException("the peer disconnected during the handshake");
            _received.Advance(count);
            isBehindPreface = isBehindPreface || _received.TryTakePreface();
            if (!isBehindPreface) continue; // joined with the next condition, a Debug build fails with CS4007
            if (!_received.TryTakeFrame(LinkFrame.MaxIntroduction, out var body)) continue;
            try
            {
                return parser.ParseFrom(body);
            }
            catch (InvalidProtocolBufferException e)
            {
                throw new LinkProtocolException($"its handshake is malformed: {e.Message}");
            }
        }
    }

    /// <summary>Delivers the messages that come, on the thread on which they come, until the connection ends.</summary>
    /// <param name="max">The largest body of a frame.</param>
    /// <param name="deliver">Gets the body of each message. The bytes are valid until it returns.</param>
    public async Task Receive(int max, Action<ReadOnlySpan<byte>> deliver)
    {
        Action<ReceiveBuffer> deliverAll = received =>
        {
            while (received.TryTakeFrame(max, out var body))
                if (!body.IsEmpty) deliver(body);
        };
        await ToThreadPool(); // the caller's thread must not run a long turn
        try
        {
            while (true)
            {
                var read = Read(PromptExecutor.RunShortTurns(deliverAll, _received));
                var hasWaited = !read.IsCompleted;
                var count = await read;
                if (count == 0) break;
                Volatile.Write(ref _heardAt, Environment.TickCount64);
                _received.Advance(count);
                // With inline socket completions this is the thread that polls all sockets, and it must not stay with one of them.
                if (!Thread.CurrentThread.IsThreadPoolThread && (!hasWaited || count > MaxInlineBytes)) await ToThreadPool();
            }
            Close("closed by the peer");
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or SocketException or InvalidOperationException)
        {
            Close(e.Message);
        }
    }

    private static ConfiguredTaskAwaitable ToThreadPool() => Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

    // The turn must run even if the read cannot start, or its actor would never run again.
    private PromptExecutor.ReadAwaiter Read(IRunnable? longTurn)
    {
        ValueTask<int> read;
        try
        {
            read = stream.ReadAsync(_received.MakeRoom());
        }
        catch (Exception e)
        {
            read = ValueTask.FromException<int>(e);
        }
        return PromptExecutor.WhileAwaiting(read, longTurn);
    }

    /// <summary>Closes the connection.</summary>
    /// <param name="why">The reason, in one line.</param>
    public void Close(string why)
    {
        lock (_gate) // so that no later message is taken
            if (!_closed.TrySetResult(why)) return;
        stream.Dispose();
    }

    /// <inheritdoc/>
    public void Dispose() => Close("closed by this node");
}
