using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace AkkaPaxos.Links;

/// <summary>One connection of <see cref="TlsTransport"/>. Each message has its length in front, in both directions.</summary>
internal sealed class TlsAssociation : AssociationHandle
{
    private static readonly TimeSpan EndsWithin = TimeSpan.FromSeconds(2); // Akka's own transport gives unsent messages as long

    private readonly SslStream _stream;
    private readonly int _maxFrame;
    private readonly Lock _gate = new();
    // Nothing limits what waits here, as in Akka's own transport: Akka's senders limit themselves.
    private readonly Pipe _outgoing =
        new(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: 16 << 10, useSynchronizationContext: false));
    private readonly TaskCompletionSource _closing = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Takes over a connection that is secured already.</summary>
    /// <param name="stream">The connection.</param>
    /// <param name="maxFrame">The largest message in bytes.</param>
    /// <param name="own">The address of this side.</param>
    /// <param name="remote">The address of the other side.</param>
    public TlsAssociation(SslStream stream, int maxFrame, Address own, Address remote) : base(own, remote)
    {
        (_stream, _maxFrame) = (stream, maxFrame);
        Closed = Run();
    }

    /// <summary>Completes when the connection has ended.</summary>
    public Task Closed { get; }

    /// <inheritdoc/>
    public override bool Write(ByteString payload)
    {
        lock (_gate)
        {
            if (_closing.Task.IsCompleted) return false;
            var to = _outgoing.Writer;
            BinaryPrimitives.WriteInt32LittleEndian(to.GetSpan(LinkFrame.LengthBytes), payload.Length);
            to.Advance(LinkFrame.LengthBytes);
            to.Write(payload.Span);
            return to.FlushAsync().IsCompleted; // at once, as the pipe has no limit
        }
    }

    /// <inheritdoc/>
    [Obsolete("Use the overload that takes a reason.")]
    public override void Disassociate() => _ = Close();

    /// <summary>Sends the messages that wait, and closes the connection.</summary>
    public Task Close()
    {
        lock (_gate)
            if (_closing.TrySetResult()) _outgoing.Writer.Complete();
        return Closed;
    }

    private async Task Run()
    {
        Task[] both = [Send(), Receive()];
        await _closing.Task.ConfigureAwait(false);
        await Task.WhenAny(Task.WhenAll(both), Task.Delay(EndsWithin)).ConfigureAwait(false);
        await _stream.DisposeAsync().ConfigureAwait(false);
    }

    private async Task Send()
    {
        try
        {
            await _outgoing.Reader.CopyToAsync(_stream).ConfigureAwait(false);
            await _stream.ShutdownAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (IsEndOfConnection(e))
        {
            _ = Close();
        }
    }

    private async Task Receive()
    {
        var listener = await ReadHandlerSource.Task.ConfigureAwait(false);
        try
        {
            var reader = PipeReader.Create(_stream, new StreamPipeReaderOptions(bufferSize: 64 << 10, leaveOpen: true));
            while (true)
            {
                var came = await reader.ReadAsync().ConfigureAwait(false);
                var buffer = came.Buffer;
                while (LinkFrame.TryTake(ref buffer, _maxFrame, out var body))
                    if (!_closing.Task.IsCompleted) listener.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(body.ToArray())));
                reader.AdvanceTo(buffer.Start, buffer.End);
                if (came.IsCompleted) break;
            }
        }
        catch (Exception e) when (IsEndOfConnection(e))
        {
            // The connection broke, or the other side does not keep to the protocol.
        }
        listener.Notify(new Disassociated(DisassociateInfo.Unknown));
        _ = Close();
    }

    private static bool IsEndOfConnection(Exception e) =>
        e is IOException or SocketException or ObjectDisposedException or InvalidOperationException or LinkProtocolException;
}
