using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaPaxos.Gateway;

/// <summary>
/// Sends a large response to a range, a read-only transaction or a watch. The response shares its values with the store, and is encoded a
/// few keys at a time as the client receives it, so its encoding is never in memory as a whole.
/// </summary>
/// <param name="http">The request, whose response headers are set.</param>
/// <param name="ended">Cancelled when the client no longer waits.</param>
internal sealed class LargeResponse(HttpContext http, CancellationToken ended)
{
    /// <summary>A response up to this size is encoded at once.</summary>
    public const int MinBytes = 2 << 20;

    private const int PieceBytes = 64 << 10;
    private const int SlowestClient = 4 << 10; // bytes per second
    private const int Http2Cancel = 8;

    private readonly ArrayBufferWriter<byte> _piece = new(2 * PieceBytes);
    private TimeSpan _pieceTimeout = TimeoutFor(PieceBytes);

    /// <summary>Whether a response of <paramref name="length"/> bytes to <paramref name="request"/> is sent this way.</summary>
    public static bool IsFor(IMessage request, int length) =>
        length > MinBytes && request is (RangeRequest or TxnRequest) && CallBudget.IsRead(request);

    /// <summary>The memory that a response keeps alive if the store replaces all of its keys while it is sent.</summary>
    public static long Retained(IMessage response, int length) => length + (Keys(response) * Keyspace.Overhead);

    private static long Keys(IMessage? response) => response switch
    {
        RangeResponse range => range.Kvs.Count,
        TxnResponse txn => txn.Responses.Sum(op => Keys(op.ResponseRange) + Keys(op.ResponseTxn)),
        _ => 0,
    };

    /// <summary>The memory in which <see cref="SendWatchMessage"/> encodes a response. The buffer grows by doubling.</summary>
    public static long BufferBytes(WatchResponse response) => 2L * (PieceBytes + response.Events.Max(change => change.CalculateSize()));

    /// <summary>How long a client may take to receive some bytes.</summary>
    public static TimeSpan TimeoutFor(int bytes) => TimeSpan.FromSeconds(5 + (bytes / SlowestClient));

    /// <summary>Ends a response whose body is incomplete. gRPC's clients report this as CANCELLED.</summary>
    public static void Abort(HttpContext http)
    {
        if (http.Features.Get<IHttpResetFeature>() is { } stream) stream.Reset(Http2Cancel);
        else http.Abort();
    }

    /// <summary>Sends a response as protobuf.</summary>
    /// <exception cref="OperationCanceledException">The client has left or stalled; the response is aborted.</exception>
    public async Task SendProtobuf(IMessage response)
    {
        await WriteProtobuf(response);
        await Flush();
    }

    /// <summary>Sends a response as JSON.</summary>
    /// <inheritdoc cref="SendProtobuf"/>
    public async Task SendJson(IMessage response)
    {
        await WriteJson(response);
        await Flush();
    }

    /// <summary>Sends an uncompressed message of a gRPC stream that has begun. Its client may take any time.</summary>
    /// <exception cref="OperationCanceledException">The client has left; the response is aborted.</exception>
    public async Task SendWatchMessage(WatchResponse response)
    {
        _pieceTimeout = Timeout.InfiniteTimeSpan;
        _piece.Write([(byte)0]);
        BinaryPrimitives.WriteInt32BigEndian(_piece.GetSpan(sizeof(int)), response.CalculateSize());
        _piece.Advance(sizeof(int));
        new WatchResponse { Header = response.Header, WatchId = response.WatchId, Fragment = response.Fragment }.WriteTo(_piece);
        foreach (var change in response.Events)
        {
            WriteFieldHead(WatchResponse.EventsFieldNumber, change);
            change.WriteTo(_piece);
            if (_piece.WrittenCount >= PieceBytes) await Flush();
        }
        await Flush();
    }

    // The encoding of a message is the concatenation of the encodings of its fields.
    private async Task WriteProtobuf(IMessage response)
    {
        if (response is RangeResponse range)
        {
            new RangeResponse { Header = range.Header }.WriteTo(_piece);
            foreach (var kv in range.Kvs)
            {
                WriteFieldHead(RangeResponse.KvsFieldNumber, kv);
                kv.WriteTo(_piece);
                if (_piece.WrittenCount >= PieceBytes) await Flush();
            }
            new RangeResponse { More = range.More, Count = range.Count }.WriteTo(_piece);
            return;
        }
        var txn = (TxnResponse)response;
        new TxnResponse { Header = txn.Header, Succeeded = txn.Succeeded }.WriteTo(_piece);
        foreach (var op in txn.Responses)
        {
            WriteFieldHead(TxnResponse.ResponsesFieldNumber, op);
            WriteFieldHead((int)op.ResponseCase, Inner(op));
            await WriteProtobuf(Inner(op));
        }
    }

    private static IMessage Inner(ResponseOp op) => (IMessage?)op.ResponseRange ?? op.ResponseTxn;

    private void WriteFieldHead(int field, IMessage value)
    {
        WriteVarint(WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited));
        WriteVarint((uint)value.CalculateSize());
    }

    private void WriteVarint(uint number)
    {
        for (; number >= 0x80; number >>= 7) _piece.Write([(byte)(number | 0x80)]);
        _piece.Write([(byte)number]);
    }

    // Every response has a header, so all later fields follow a comma.
    private async Task WriteJson(IMessage response)
    {
        if (response is RangeResponse range)
        {
            _piece.Write("{\"header\":"u8);
            KvJson.Format(range.Header, _piece);
            for (var i = 0; i < range.Kvs.Count; i++)
            {
                _piece.Write(i == 0 ? ",\"kvs\":["u8 : ","u8);
                KvJson.Format(range.Kvs[i], _piece);
                if (_piece.WrittenCount >= PieceBytes) await Flush();
            }
            if (range.Kvs.Count > 0) _piece.Write("]"u8);
            if (range.More) _piece.Write(",\"more\":true"u8);
            if (range.Count > 0) Encoding.UTF8.GetBytes($",\"count\":\"{range.Count}\"", _piece);
        }
        else
        {
            var txn = (TxnResponse)response;
            _piece.Write("{\"header\":"u8);
            KvJson.Format(txn.Header, _piece);
            if (txn.Succeeded) _piece.Write(",\"succeeded\":true"u8);
            for (var i = 0; i < txn.Responses.Count; i++)
            {
                _piece.Write(i == 0 ? ",\"responses\":["u8 : ","u8);
                _piece.Write(txn.Responses[i].ResponseRange is null ? "{\"response_txn\":"u8 : "{\"response_range\":"u8);
                await WriteJson(Inner(txn.Responses[i]));
                _piece.Write("}"u8);
            }
            if (txn.Responses.Count > 0) _piece.Write("]"u8);
        }
        _piece.Write("}"u8);
    }

    private async Task Flush()
    {
        try
        {
            // A piece that ends in a large value is sent in parts, so that a stalled client gets no more time for it.
            for (var rest = _piece.WrittenMemory; !rest.IsEmpty; rest = rest[Math.Min(rest.Length, PieceBytes)..])
            {
                ended.ThrowIfCancellationRequested();
                await http.Response.BodyWriter.WriteAsync(rest[..Math.Min(rest.Length, PieceBytes)], CancellationToken.None).AsTask()
                    .WaitAsync(_pieceTimeout, ended);
            }
            _piece.ResetWrittenCount();
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            Abort(http);
            throw new OperationCanceledException("the client disconnected or is not reading the response", e);
        }
    }
}
