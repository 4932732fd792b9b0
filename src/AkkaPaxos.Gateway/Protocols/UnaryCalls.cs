using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using AkkaPaxos.Gateway.Monitoring;
using Google.Protobuf;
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
    private const int Head = 5; // bytes before a message: whether it is compressed, and its length
    private const string Compression = "grpc-encoding";
    private const string Gzip = "gzip";
    private const int LongResponse = 64 << 10; // bytes; shorter ones fit in the buffers on the way
    private const int SlowestClient = 4 << 10; // bytes a second of a long response

    private readonly int _mostBytes;
    private readonly CallBudget _budget;
    private readonly GatewayMeter _meter;
    private readonly Action<Exception, string> _log;
    private readonly Dictionary<string, Func<HttpContext, Task>> _methods = []; // by path

    /// <param name="services">etcd's services.</param>
    /// <param name="settings">The limits.</param>
    /// <param name="budget">Bounds the bytes of requests and responses that are worked on at once.</param>
    /// <param name="meter">Times the calls.</param>
    /// <param name="log">Is given each failure of a service itself, with the method.</param>
    public UnaryCalls(EtcdServices services, GatewaySettings settings, CallBudget budget, GatewayMeter meter,
        Action<Exception, string> log)
    {
        (_mostBytes, _budget, _meter, _log) = (settings.MaxMessageBytes, budget, meter, log);
        var binder = new Binder(this);
        services.Bind(binder);
        Health.BindService(binder, services.Health);
    }

    /// <summary>Serves a call; null where it is none of these.</summary>
    public Task? Serve(HttpContext http) =>
        HttpProtocol.IsHttp2(http.Request.Protocol) && HttpMethods.IsPost(http.Request.Method) && IsProtobuf(http.Request.ContentType)
        && http.Request.Path.Value is { } path && _methods.TryGetValue(path, out var method) ? method(http) : null;

    // What follows may name the format of messages; there are also "grpc-web" and formats that nobody here reads.
    private static bool IsProtobuf(string? type) =>
        type is "application/grpc" or "application/grpc+proto" || type?.StartsWith("application/grpc;", StringComparison.Ordinal) == true;

    /// <summary>Is given the services' methods, as gRPC's server is.</summary>
    private sealed class Binder(UnaryCalls calls) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            UnaryServerMethod<TRequest, TResponse>? handler)
        {
            var parser = ((IMessage)Activator.CreateInstance<TRequest>()).Descriptor.Parser;
            calls._methods.Add(method.FullName, http => calls.Call(http, method.FullName, parser, handler!));
        }

        // Streams are the library's.
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            ServerStreamingServerMethod<TRequest, TResponse>? handler)
        {
        }

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            DuplexStreamingServerMethod<TRequest, TResponse>? handler)
        {
        }
    }

    private async Task Call<TRequest, TResponse>(
        HttpContext http, string name, MessageParser parser, UnaryServerMethod<TRequest, TResponse> method)
        where TRequest : class where TResponse : class
    {
        var (begun, code) = (_meter.Begin(), StatusCode.Cancelled);
        var room = _budget.Begin();
        http.Response.RegisterForDispose(room); // gives the room back once the response has been sent
        using var span = _meter.BeginSpan(name, http.Request.Headers);
        using var deadline = DeadlineOf(http);
        var ended = deadline?.Token ?? http.RequestAborted;
        try
        {
            var request = await Read(http.Request, parser, room, ended);
            var response = await method((TRequest)request, new GrpcCallContext(http, name, ended));
            var length = ((IMessage)response).CalculateSize();
            room.TakeForResponse(request, length);
            Write(http, (IMessage)response, length);
            code = StatusCode.OK;
        }
        catch (Exception e) when (e is not BadHttpRequestException)
        {
            if (http.RequestAborted.IsCancellationRequested) return; // the client has left, and nobody waits for an answer
            var refusal = e is OperationCanceledException && ended.IsCancellationRequested
                ? Refusal.Of(StatusCode.DeadlineExceeded, "Deadline Exceeded") : Refusal.OfAny(e, name, _log);
            code = refusal.StatusCode;
            Refuse(http.Response, refusal);
        }
        finally
        {
            span?.SetTag("code", $"{code}");
            _meter.End(name, begun, code);
        }
    }

    /// <summary>Is cancelled when the client leaves or has waited as long as it said; null where it has set no limit.</summary>
    private static CancellationTokenSource? DeadlineOf(HttpContext http)
    {
        if (http.Request.Headers["grpc-timeout"] is not [{ Length: > 1 } timeout, ..]
            || !long.TryParse(timeout.AsSpan(0, timeout.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return null;
        var patience = timeout[^1] switch
        {
            'H' => TimeSpan.FromHours(Math.Min(number, 1_000_000)),
            'M' => TimeSpan.FromMinutes(number),
            'S' => TimeSpan.FromSeconds(number),
            'm' => TimeSpan.FromMilliseconds(number),
            'u' => TimeSpan.FromMicroseconds(number),
            'n' => TimeSpan.FromTicks(number / 100),
            _ => TimeSpan.MaxValue,
        };
        if (patience.TotalMilliseconds > int.MaxValue) return null; // longer than any request may take
        var ended = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        ended.CancelAfter(patience);
        return ended;
    }

    // Messages -----------------------------------------------------------------------------------------------------------

    private async ValueTask<IMessage> Read(HttpRequest request, MessageParser parser, CallBudget.Share room, CancellationToken ended)
    {
        if (request.Headers[Compression] is [{ } encoding, ..] && encoding is not (Gzip or "identity"))
        {
            request.HttpContext.Response.Headers["grpc-accept-encoding"] = $"identity,{Gzip}";
            throw Refusal.Of(StatusCode.Unimplemented, $"grpc: Decompressor is not installed for grpc-encoding \"{encoding}\"");
        }
        while (true)
        {
            var read = await request.BodyReader.ReadAsync(ended);
            IMessage? message = null;
            try
            {
                message = Whole(read, parser, room);
                if (message is not null) return message;
            }
            finally
            {
                request.BodyReader.AdvanceTo(message is null ? read.Buffer.Start : read.Buffer.End, read.Buffer.End);
            }
        }
    }

    /// <summary>The message of a call, for which there is room from its head on; null where more of it is to come.</summary>
    private IMessage? Whole(in ReadResult read, MessageParser parser, CallBudget.Share room)
    {
        var (isCompressed, length) = ReadHead(read.Buffer);
        if (length > _mostBytes) throw Refusal.TooLarge($"{length}", _mostBytes);
        if (length > room.Taken) room.TakeForRequest(length - room.Taken);
        if (read.Buffer.Length > Head + length || (read.IsCompleted && read.Buffer.Length < Head + length))
            throw Refusal.Of(StatusCode.Internal, "akkapaxos: a call of this kind has one whole message");
        return read.IsCompleted ? Parse(parser, read.Buffer.Slice(Head), isCompressed, room) : null;
    }

    private static (bool IsCompressed, long Length) ReadHead(in ReadOnlySequence<byte> frame)
    {
        if (frame.Length < Head) return (false, 0);
        Span<byte> head = stackalloc byte[Head];
        frame.Slice(0, Head).CopyTo(head);
        return (head[0] != 0, BinaryPrimitives.ReadUInt32BigEndian(head[1..]));
    }

    private IMessage Parse(MessageParser parser, in ReadOnlySequence<byte> message, bool isCompressed, CallBudget.Share room)
    {
        try
        {
            return parser.ParseFrom(isCompressed ? Decompressed(message, room) : message);
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException)
        {
            throw Refusal.Of(StatusCode.Internal, $"grpc: error unmarshalling request: {e.Message}");
        }
    }

    private ReadOnlySequence<byte> Decompressed(in ReadOnlySequence<byte> message, CallBudget.Share room)
    {
        using var from = new GZipStream(PipeReader.Create(message).AsStream(), CompressionMode.Decompress);
        var plain = new ArrayBufferWriter<byte>();
        while (from.Read(plain.GetSpan(4 << 10)) is > 0 and var more)
        {
            // A few compressed bytes may be very many, so that room is taken for them as they come.
            room.TakeForRequest(more);
            plain.Advance(more);
            if (plain.WrittenCount > _mostBytes) throw Refusal.TooLarge("more", _mostBytes);
        }
        return new(plain.WrittenMemory);
    }

    private static void Write(HttpContext http, IMessage message, int length)
    {
        var (response, body) = (http.Response, http.Response.BodyWriter);
        response.ContentType = "application/grpc";
        // A client that compresses its requests gets compressed responses, as with etcd.
        if (http.Request.Headers[Compression] == Gzip)
        {
            response.Headers[Compression] = Gzip;
            var compressed = new MemoryStream();
            using (var to = new GZipStream(compressed, CompressionLevel.Fastest, leaveOpen: true)) message.WriteTo(to);
            WriteHead(body, isCompressed: true, (int)compressed.Length);
            body.Write(compressed.GetBuffer().AsSpan(0, (int)compressed.Length));
        }
        else
        {
            WriteHead(body, isCompressed: false, length);
            message.WriteTo(body);
        }
        response.AppendTrailer("grpc-status", "0");
        if (length > LongResponse)
            response.RegisterForDispose(
                new Timer(_ => http.Abort(), null, TimeSpan.FromSeconds(5 + (length / SlowestClient)), Timeout.InfiniteTimeSpan));
    }

    private static void WriteHead(PipeWriter body, bool isCompressed, int length)
    {
        var head = body.GetSpan(Head);
        head[0] = isCompressed ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32BigEndian(head[1..], length);
        body.Advance(Head);
    }

    // A refused call has no message, so that its status comes in the headers.
    private static void Refuse(HttpResponse response, RpcException refusal)
    {
        response.ContentType = "application/grpc";
        response.Headers["grpc-status"] = ((int)refusal.StatusCode).ToString(CultureInfo.InvariantCulture);
        response.Headers["grpc-message"] = PercentEncoded(refusal.Status.Detail);
        foreach (var more in refusal.Trailers) response.Headers[more.Key] = more.Value;
    }

    private static string PercentEncoded(string text)
    {
        var encoded = new StringBuilder(text.Length);
        foreach (var b in Encoding.UTF8.GetBytes(text))
            if (b is >= (byte)' ' and <= (byte)'~' and not (byte)'%') encoded.Append((char)b);
            else encoded.Append(CultureInfo.InvariantCulture, $"%{b:X2}");
        return encoded.ToString();
    }
}
