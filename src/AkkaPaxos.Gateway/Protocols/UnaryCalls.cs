using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using AkkaPaxos.Gateway.Monitoring;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Health.V1;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway;

/// <summary>
/// gRPC for calls with one request and one response, which are nearly all that a store gets. It reads and writes gRPC's frames itself, as
/// the library's way for all kinds of calls costs more than what the store does for a small request. <see cref="GrpcServices"/> has the
/// streams.
/// </summary>
internal sealed class UnaryCalls
{
    /// <summary>The content type of gRPC, without a subtype.</summary>
    public const string ContentType = "application/grpc";

    private const int Head = 5; // bytes before a message: whether it is compressed, and its length
    private const string Gzip = "gzip";
    private const int LongResponse = 64 << 10; // bytes; shorter ones fit in the buffers on the way
    private const int MaxContiguous = 2 << 20; // bytes that are encoded into one pooled buffer, instead of into 4 KiB pieces
    private const string AcceptedCompression = "grpc-accept-encoding";
    private const int MaxTrailerLength = 3000; // characters of an error's text and of its details; clients accept 8 KiB of trailers in all

    private readonly int _mostBytes;
    private readonly CallBudget _budget;
    private readonly ElementLimit _elements;
    private readonly GatewayMeter _meter;
    private readonly Action<Exception, string> _log;
    private readonly Dictionary<string, Handler> _methods = []; // by path

    // It is not generic, because shared generic code is slow in a native build.
    private sealed record Handler(
        string Name, MessageDescriptor Type, Func<IMessage, ServerCallContext, Task> Invoke, Func<Task, IMessage> ResponseOf)
    {
        // Unknown fields would take fifty times their size as objects, here and on every replica.
        public MessageParser Parser { get; } = Type.Parser.WithDiscardUnknownFields(true);
    }

    /// <param name="services">etcd's services.</param>
    /// <param name="settings">The limits.</param>
    /// <param name="budget">Bounds the bytes of requests and responses that are worked on at once.</param>
    /// <param name="meter">Times the calls.</param>
    /// <param name="log">Is given each failure of a service itself, with the method.</param>
    public UnaryCalls(EtcdServices services, GatewaySettings settings, CallBudget budget, GatewayMeter meter,
        Action<Exception, string> log)
    {
        (_mostBytes, _budget, _meter, _log) = (settings.MaxMessageBytes, budget, meter, log);
        _elements = new(settings.MaxTxnOps);
        var binder = new Binder(this);
        services.Bind(binder);
        Health.BindService(binder, services.Health);
    }

    /// <summary>Serves a call; null where it is none of these.</summary>
    public Task? Serve(HttpContext http) =>
        IsCall(http.Request) && http.Request.Path.Value is { } path && _methods.TryGetValue(path, out var method)
            ? Call(http, method) : null;

    /// <summary>Whether a request has the protocol, method and content type of a gRPC call.</summary>
    public static bool IsCall(HttpRequest request) =>
        HttpProtocol.IsHttp2(request.Protocol) && HttpMethods.IsPost(request.Method) && request.ContentType is { } type
        && type.StartsWith(ContentType, StringComparison.OrdinalIgnoreCase)
        && (type.Length == ContentType.Length || type[ContentType.Length] is '+' or ';'); // as with etcd, any subtype is read as protobuf

    /// <summary>Lists the supported compressions for a client that names one, as gRPC requires.</summary>
    public static void AnnounceCompression(HttpContext http)
    {
        if (http.Request.Headers.GrpcEncoding.Count > 0) http.Response.Headers[AcceptedCompression] = $"identity,{Gzip}";
    }

    /// <summary>As with etcd, a client that compresses gets compressed responses, unless it lists only other compressions.</summary>
    public static bool WantsGzip(IHeaderDictionary headers) => headers.GrpcEncoding == Gzip
        && (!headers.ContainsKey(AcceptedCompression) || headers.GetCommaSeparatedValues(AcceptedCompression).Contains(Gzip));

    /// <summary>Is given the services' methods, as gRPC's server is.</summary>
    private sealed class Binder(UnaryCalls calls) : UnaryBinder
    {
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            UnaryServerMethod<TRequest, TResponse>? handler)
        {
            var type = ((IMessage)Activator.CreateInstance<TRequest>()).Descriptor;
            calls._methods.Add(method.FullName, new Handler(method.FullName, type,
                (request, context) => handler!((TRequest)request, context), done => (IMessage)((Task<TResponse>)done).Result));
        }
    }

    private async Task Call(HttpContext http, Handler method)
    {
        var (name, begun, status) = (method.Name, _meter.Begin(), Status.DefaultCancelled);
        var (room, holdsRoom) = (_budget.Begin(), false);
        AnnounceCompression(http);
        using var span = _meter.BeginSpan(name, http.Request.Headers);
        var ended = http.RequestAborted;
        CancellationTokenSource? deadline = null;
        try
        {
            deadline = DeadlineOf(http);
            ended = deadline?.Token ?? ended;
            var request = await Read(http.Request, method, room, ended);
            room.StopWaiting();
            var call = method.Invoke(request, new GrpcCallContext(http, name, ended));
            await call;
            var response = method.ResponseOf(call);
            var length = response.CalculateSize();
            holdsRoom = length > CallBudget.AlwaysSentBytes;
            if (holdsRoom) http.Response.RegisterForDispose(room); // once the response has been sent
            if (LargeResponse.IsFor(request, length))
            {
                room.TakeForLargeResponse(response, length);
                room.WaitForClient(http, length);
                await WriteLarge(http, response, length, ended);
            }
            else
            {
                room.TakeForResponse(request, length);
                room.WaitForClient(http, length);
                Write(http, response, length);
            }
            status = Status.DefaultSuccess;
        }
        catch (Exception e)
        {
            if (http.RequestAborted.IsCancellationRequested) return; // the client has left, and nobody waits for an answer
            ClientConnection.ResetIfOutOfMemory(e, http);
            if (http.Response.HasStarted)
            {
                if (e is not OperationCanceledException) _log(e, name);
                LargeResponse.Abort(http);
                return;
            }
            var refusal = e switch
            {
                OperationCanceledException when ended.IsCancellationRequested =>
                    Refusal.Of(StatusCode.DeadlineExceeded, "Deadline Exceeded"),
                BadHttpRequestException => Refusal.Of(StatusCode.Internal, $"akkapaxos: {e.Message}"),
                _ => Refusal.OfAny(e, name, _log),
            };
            status = refusal.Status;
            Refuse(http.Response, refusal);
        }
        finally
        {
            if (!holdsRoom) room.Dispose();
            deadline?.Dispose();
            RequestSpans.Record(span, http, status);
            _meter.End(name, begun, status.StatusCode);
        }
    }

    /// <summary>Is cancelled when the client leaves or has waited as long as it said; null where it has set no limit.</summary>
    /// <exception cref="RpcException">The timeout is malformed, or is zero.</exception>
    private static CancellationTokenSource? DeadlineOf(HttpContext http)
    {
        if (http.Request.Headers.GrpcTimeout is not [{ } timeout, ..]) return null;
        if (timeout.Length is < 2 or > 9
            || !int.TryParse(timeout.AsSpan(0, timeout.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            throw Malformed(timeout);
        var milliseconds = Math.Ceiling(number * timeout[^1] switch
        {
            'H' => 3_600_000,
            'M' => 60_000,
            'S' => 1000,
            'm' => 1,
            'u' => 1e-3,
            'n' => 1e-6,
            _ => throw Malformed(timeout),
        });
        if (milliseconds == 0) throw Refusal.Of(StatusCode.DeadlineExceeded, "Deadline Exceeded");
        if (milliseconds > int.MaxValue) return null; // longer than any request may take
        var ended = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        ended.CancelAfter((int)milliseconds);
        return ended;

        static RpcException Malformed(string timeout) =>
            Refusal.Of(StatusCode.Internal, $"malformed grpc-timeout: \"{timeout}\" must be 1 to 8 digits and one of H, M, S, m, u, n");
    }

    // Messages -----------------------------------------------------------------------------------------------------------

    private async ValueTask<IMessage> Read(HttpRequest request, Handler method, CallBudget.Share room, CancellationToken ended)
    {
        var compression = request.Headers.GrpcEncoding;
        if (compression is [{ } encoding, ..] && encoding is not (Gzip or "identity"))
            throw Refusal.Of(StatusCode.Unimplemented,
                $"grpc: Decompressor is not installed for grpc-encoding \"{encoding}\"; use {Gzip} or identity");
        var (body, mayBeCompressed) = (request.BodyReader, compression == Gzip);
        while (true)
        {
            if (!body.TryRead(out var read)) read = await body.ReadAsync(ended);
            IMessage? message = null;
            try
            {
                message = Whole(read, method, mayBeCompressed, room);
                if (message is not null) return message;
                room.WaitForClient(request.HttpContext, room.Taken);
            }
            finally
            {
                body.AdvanceTo(message is null ? read.Buffer.Start : read.Buffer.End, read.Buffer.End);
            }
        }
    }

    /// <summary>The message of a call, for which there is room from its head on; null where more of it is to come.</summary>
    private IMessage? Whole(in ReadResult read, Handler method, bool mayBeCompressed, CallBudget.Share room)
    {
        var (isCompressed, length) = ReadHead(read.Buffer);
        if (isCompressed && !mayBeCompressed)
            throw Refusal.Of(StatusCode.Internal, "grpc: compressed flag set with identity or empty encoding");
        if (length > _mostBytes) throw Refusal.TooLarge($"{length}", _mostBytes);
        if (length > room.Taken) room.TakeForRequest(length - room.Taken);
        if (read.Buffer.Length > Head + length || (read.IsCompleted && read.Buffer.Length < Head + length))
            throw Refusal.Of(StatusCode.Internal, "akkapaxos: a unary call requires exactly one complete message");
        return read.IsCompleted ? Parse(method, read.Buffer.Slice(Head), isCompressed, room) : null;
    }

    private static (bool IsCompressed, long Length) ReadHead(in ReadOnlySequence<byte> frame)
    {
        if (frame.Length < Head) return (false, 0);
        Span<byte> head = stackalloc byte[Head];
        frame.Slice(0, Head).CopyTo(head);
        if (head[0] > 1) throw Refusal.Of(StatusCode.Internal, $"grpc: received unexpected payload format {head[0]}");
        return (head[0] == 1, BinaryPrimitives.ReadUInt32BigEndian(head[1..]));
    }

    private IMessage Parse(Handler method, in ReadOnlySequence<byte> message, bool isCompressed, CallBudget.Share room)
    {
        try
        {
            var plain = isCompressed ? Decompressed(message, room) : message;
            _elements.AdmitProtobuf(plain, method.Type, room);
            return method.Parser.ParseFrom(plain);
        }
        catch (InvalidProtocolBufferException e) when (method.Type == Kv.TxnRequest.Descriptor && e.Message.Contains("levels of nesting"))
        {
            throw TxnLimits.TooDeep();
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException)
        {
            throw Refusal.Of(StatusCode.Internal, $"grpc: error unmarshalling request: {e.Message}");
        }
    }

    private ReadOnlySequence<byte> Decompressed(in ReadOnlySequence<byte> message, CallBudget.Share room)
    {
        if (message.IsEmpty) return message; // .NET's clients compress an empty message to no bytes at all
        using var from = new GZipStream(PipeReader.Create(message).AsStream(), CompressionMode.Decompress);
        var plain = new ArrayBufferWriter<byte>();
        while (from.Read(plain.GetSpan(4 << 10)) is > 0 and var more)
        {
            // A few compressed bytes may be very many, so that room is taken for them as they come.
            room.TakeForRequest(more);
            plain.Advance(more);
            if (plain.WrittenCount > _mostBytes) throw Refusal.TooLarge("more", _mostBytes);
        }
        // GZipStream accepts truncated data, and a truncated request may parse as another one.
        if (LengthInGzipTrailer(message) != plain.WrittenCount) throw new InvalidDataException("the gzip data is truncated");
        return new(plain.WrittenMemory);
    }

    private static int LengthInGzipTrailer(in ReadOnlySequence<byte> gzip)
    {
        const int headerAndTrailer = 18;
        if (gzip.Length < headerAndTrailer) return -1;
        Span<byte> length = stackalloc byte[sizeof(int)];
        gzip.Slice(gzip.Length - length.Length).CopyTo(length);
        return BinaryPrimitives.ReadInt32LittleEndian(length);
    }

    // It is never compressed, as the length of a message precedes it.
    private static async Task WriteLarge(HttpContext http, IMessage message, int length, CancellationToken ended)
    {
        http.Response.ContentType = ContentType;
        await http.Response.StartAsync(ended);
        WriteHead(http.Response.BodyWriter, isCompressed: false, length);
        await new LargeResponse(http, ended).SendProtobuf(message);
        http.Response.AppendTrailer("grpc-status", "0");
    }

    private static void Write(HttpContext http, IMessage message, int length)
    {
        var (response, body) = (http.Response, http.Response.BodyWriter);
        response.ContentType = ContentType;
        // For an empty message GZipStream writes no bytes, which is not valid gzip.
        if (length > 0 && WantsGzip(http.Request.Headers))
        {
            response.Headers.GrpcEncoding = Gzip;
            var compressed = new MemoryStream();
            using (var to = new GZipStream(compressed, CompressionLevel.Fastest, leaveOpen: true)) message.WriteTo(to);
            WriteHead(body, isCompressed: true, (int)compressed.Length);
            body.Write(compressed.GetBuffer().AsSpan(0, (int)compressed.Length));
        }
        else if (length > MaxContiguous)
        {
            WriteHead(body, isCompressed: false, length);
            message.WriteTo(body);
        }
        else
        {
            var frame = body.GetSpan(Head + length);
            WriteHead(frame, isCompressed: false, length);
            message.WriteTo(frame.Slice(Head, length));
            body.Advance(Head + length);
        }
        response.AppendTrailer("grpc-status", "0");
        if (length > LongResponse)
            response.RegisterForDispose(
                new Timer(_ => LargeResponse.Abort(http), null, LargeResponse.TimeoutFor(length), Timeout.InfiniteTimeSpan));
    }

    private static void WriteHead(PipeWriter body, bool isCompressed, int length)
    {
        WriteHead(body.GetSpan(Head), isCompressed, length);
        body.Advance(Head);
    }

    private static void WriteHead(Span<byte> head, bool isCompressed, int length)
    {
        head[0] = isCompressed ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32BigEndian(head[1..], length);
    }

    /// <summary>Ends a call that has no response message, so that its status comes in the headers.</summary>
    public static void Refuse(HttpResponse response, RpcException refusal)
    {
        response.ContentType = ContentType;
        response.Headers["grpc-status"] = ((int)refusal.StatusCode).ToString(CultureInfo.InvariantCulture);
        response.Headers["grpc-message"] = PercentEncoded(refusal.Status.Detail);
        foreach (var more in refusal.Trailers)
            response.Headers[more.Key] = more.Value[..Math.Min(more.Value.Length, MaxTrailerLength)].Trim();
    }

    // HTTP/2 forbids blanks at the ends of a header's value.
    private static string PercentEncoded(string text)
    {
        var encoded = new StringBuilder();
        foreach (var rune in text.EnumerateRunes())
        {
            if (encoded.Length >= MaxTrailerLength) break;
            if (rune.Value is >= ' ' and <= '~' and not '%') encoded.Append((char)rune.Value);
            else encoded.Append(Uri.EscapeDataString(rune.ToString()));
        }
        return encoded.ToString().Trim();
    }
}
