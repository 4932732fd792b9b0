using System.Buffers;
using System.IO.Pipelines;
using System.Net.WebSockets;
using System.Text.Json;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.AspNetCore.WebSockets;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Gateway;

/// <summary>
/// etcd's JSON gateway: a <c>POST</c> to a method's path calls that method of <see cref="EtcdServices"/>, with its messages as JSON. A
/// stream has one request after the other in its body, and a line for each response.
/// </summary>
internal sealed class JsonServices
{
    private const string Beta = "/v3beta/"; // the paths of etcd 3.3, which later versions serve, too

    /// <summary>The paths of each method, as etcd has them.</summary>
    internal static readonly Dictionary<string, string[]> Paths = new()
    {
        ["/etcdserverpb.KV/Range"] = ["/v3/kv/range"],
        ["/etcdserverpb.KV/Put"] = ["/v3/kv/put"],
        ["/etcdserverpb.KV/DeleteRange"] = ["/v3/kv/deleterange"],
        ["/etcdserverpb.KV/Txn"] = ["/v3/kv/txn"],
        ["/etcdserverpb.KV/Compact"] = ["/v3/kv/compaction"],
        ["/etcdserverpb.Watch/Watch"] = ["/v3/watch"],
        ["/etcdserverpb.Lease/LeaseGrant"] = ["/v3/lease/grant"],
        ["/etcdserverpb.Lease/LeaseRevoke"] = ["/v3/lease/revoke", "/v3/kv/lease/revoke"],
        ["/etcdserverpb.Lease/LeaseKeepAlive"] = ["/v3/lease/keepalive"],
        ["/etcdserverpb.Lease/LeaseTimeToLive"] = ["/v3/lease/timetolive", "/v3/kv/lease/timetolive"],
        ["/etcdserverpb.Lease/LeaseLeases"] = ["/v3/lease/leases", "/v3/kv/lease/leases"],
        ["/etcdserverpb.Cluster/MemberAdd"] = ["/v3/cluster/member/add"],
        ["/etcdserverpb.Cluster/MemberRemove"] = ["/v3/cluster/member/remove"],
        ["/etcdserverpb.Cluster/MemberUpdate"] = ["/v3/cluster/member/update"],
        ["/etcdserverpb.Cluster/MemberList"] = ["/v3/cluster/member/list"],
        ["/etcdserverpb.Cluster/MemberPromote"] = ["/v3/cluster/member/promote"],
        ["/etcdserverpb.Maintenance/Alarm"] = ["/v3/maintenance/alarm"],
        ["/etcdserverpb.Maintenance/Status"] = ["/v3/maintenance/status"],
        ["/etcdserverpb.Maintenance/Defragment"] = ["/v3/maintenance/defragment"],
        ["/etcdserverpb.Maintenance/HashKV"] = ["/v3/maintenance/hash", "/v3/maintenance/hashkv"], // its response has all fields of Hash's
        ["/etcdserverpb.Maintenance/Snapshot"] = ["/v3/maintenance/snapshot"],
        ["/etcdserverpb.Maintenance/MoveLeader"] = ["/v3/maintenance/transfer-leadership"],
        ["/etcdserverpb.Maintenance/Downgrade"] = ["/v3/maintenance/downgrade"],
        ["/etcdserverpb.Auth/AuthEnable"] = ["/v3/auth/enable"],
        ["/etcdserverpb.Auth/AuthDisable"] = ["/v3/auth/disable"],
        ["/etcdserverpb.Auth/AuthStatus"] = ["/v3/auth/status"],
        ["/etcdserverpb.Auth/Authenticate"] = ["/v3/auth/authenticate"],
        ["/etcdserverpb.Auth/UserAdd"] = ["/v3/auth/user/add"],
        ["/etcdserverpb.Auth/UserGet"] = ["/v3/auth/user/get"],
        ["/etcdserverpb.Auth/UserList"] = ["/v3/auth/user/list"],
        ["/etcdserverpb.Auth/UserDelete"] = ["/v3/auth/user/delete"],
        ["/etcdserverpb.Auth/UserChangePassword"] = ["/v3/auth/user/changepw"],
        ["/etcdserverpb.Auth/UserGrantRole"] = ["/v3/auth/user/grant"],
        ["/etcdserverpb.Auth/UserRevokeRole"] = ["/v3/auth/user/revoke"],
        ["/etcdserverpb.Auth/RoleAdd"] = ["/v3/auth/role/add"],
        ["/etcdserverpb.Auth/RoleGet"] = ["/v3/auth/role/get"],
        ["/etcdserverpb.Auth/RoleList"] = ["/v3/auth/role/list"],
        ["/etcdserverpb.Auth/RoleDelete"] = ["/v3/auth/role/delete"],
        ["/etcdserverpb.Auth/RoleGrantPermission"] = ["/v3/auth/role/grant"],
        ["/etcdserverpb.Auth/RoleRevokePermission"] = ["/v3/auth/role/revoke"],
        ["/v3lockpb.Lock/Lock"] = ["/v3/lock/lock"],
        ["/v3lockpb.Lock/Unlock"] = ["/v3/lock/unlock"],
        ["/v3electionpb.Election/Campaign"] = ["/v3/election/campaign"],
        ["/v3electionpb.Election/Proclaim"] = ["/v3/election/proclaim"],
        ["/v3electionpb.Election/Leader"] = ["/v3/election/leader"],
        ["/v3electionpb.Election/Observe"] = ["/v3/election/observe"],
        ["/v3electionpb.Election/Resign"] = ["/v3/election/resign"],
    };

    private readonly GatewaySettings _settings;
    private readonly CallBudget _budget;
    private readonly ElementLimit _elements;
    private readonly GatewayMeter _meter;
    private readonly HttpAnswers _answers;
    private readonly BrowserAccess _browsers;
    private readonly Dictionary<string, Func<HttpContext, Task>> _methods = []; // with one request and one response, by path
    private readonly Dictionary<string, Func<HttpContext, Task>> _streams = []; // by path

    /// <param name="services">etcd's services.</param>
    /// <param name="settings">The limits.</param>
    /// <param name="budget">Bounds the bytes of requests and responses that are worked on at once.</param>
    /// <param name="meter">Times the requests.</param>
    /// <param name="answers">Answers over HTTP.</param>
    /// <param name="browsers">Refuses the pages of other sites.</param>
    public JsonServices(EtcdServices services, GatewaySettings settings, CallBudget budget, GatewayMeter meter, HttpAnswers answers,
        BrowserAccess browsers)
    {
        _browsers = browsers;
        _elements = new(settings.MaxTxnOps);
        (_settings, _budget, _meter, _answers) = (settings, budget, meter, answers);
        services.Bind(new Binder(this));
    }

    /// <summary>Serves a request; null where its path is none of etcd's.</summary>
    public Task? Serve(HttpContext context, string path)
    {
        if (path.StartsWith(Beta, StringComparison.Ordinal)) path = $"/v3/{path[Beta.Length..]}";
        if (!_methods.TryGetValue(path, out var method) && !_streams.TryGetValue(path, out method)) return null;
        _browsers.AdmitToStore(context);
        if (HttpMethods.IsGet(context.Request.Method) && context.Request.Headers.Upgrade == "websocket" && _streams.ContainsKey(path))
            return OverWebSocket(context, method);
        // A browser first asks by OPTIONS whether a page of another site may call.
        return HttpMethods.IsOptions(context.Request.Method)
            ? Task.CompletedTask : _answers.Only(HttpMethods.Post, context, method);
    }

    /// <summary>Is given the services' methods, as gRPC's server is, and finds the paths of each.</summary>
    private sealed class Binder(JsonServices json) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            UnaryServerMethod<TRequest, TResponse>? handler) =>
            Add<TRequest>(json._methods, method,
                (type, http) => json.Call(http, method.FullName, type,
                    async (request, call) => (IMessage)await handler!((TRequest)request, call)));

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add<TRequest>(json._streams, method,
                (type, http) => json.Stream<TRequest, TResponse>(http, type, async (requests, responses, call) =>
                {
                    await requests.MoveNext(http.RequestAborted);
                    await handler!(requests.Current, responses, call);
                }));

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method,
            DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add<TRequest>(json._streams, method,
                (type, http) => json.Stream<TRequest, TResponse>(http, type,
                    (requests, responses, call) => handler!(requests, responses, call)));

        private static void Add<TRequest>(Dictionary<string, Func<HttpContext, Task>> to, IMethod method,
            Func<MessageDescriptor, HttpContext, Task> serve)
        {
            if (!Paths.TryGetValue(method.FullName, out var paths)) return; // Hash has no path of its own
            var type = ((IMessage)Activator.CreateInstance<TRequest>()!).Descriptor;
            foreach (var path in paths) to.Add(path, http => serve(type, http));
        }
    }

    // One request, one response ------------------------------------------------------------------------------------------

    private async Task Call(HttpContext http, string name, MessageDescriptor type, Func<IMessage, ServerCallContext, Task<IMessage>> method)
    {
        var (begun, status) = (_meter.Begin(), Status.DefaultCancelled);
        using var room = _budget.Begin();
        using var span = _meter.BeginSpan(name, http.Request.Headers);
        IMessage response;
        bool isLarge;
        try
        {
            var request = await Request(http, type, room);
            room.StopWaiting();
            response = await method(request, new JsonCallContext(http));
            var length = response.CalculateSize();
            isLarge = LargeResponse.IsFor(request, length);
            if (isLarge) room.TakeForLargeResponse(response, length);
            else room.TakeForResponse(request, 4L * length); // it is larger as JSON, and is in memory more than once for some moments
            room.WaitForClient(http, length);
            status = Status.DefaultSuccess;
        }
        catch (Exception e) when (!http.RequestAborted.IsCancellationRequested)
        {
            status = Refusal.Of(e)?.Status
                ?? new Status(e is BadHttpRequestException ? StatusCode.InvalidArgument : StatusCode.Internal, e.Message);
            throw;
        }
        finally
        {
            RequestSpans.RecordJson(span, http, status);
            span?.Stop();
            _meter.End(name, begun, status.StatusCode);
        }
        await (isLarge ? _answers.AnswerInPieces(http, response) : _answers.Answer(http, response));
    }

    private async Task<IMessage> Request(HttpContext http, MessageDescriptor type, CallBudget.Share room)
    {
        IMessage request;
        try
        {
            request = await ReadBody(http, type, room);
        }
        catch (FormatException e)
        {
            throw Refusal.Invalid(e.Message);
        }
        return request.CalculateSize() is var size && size <= _settings.MaxMessageBytes
            ? request : throw Refusal.TooLarge($"{size}", _settings.MaxMessageBytes);
    }

    /// <summary>Reads the message that the body has as JSON.</summary>
    /// <exception cref="FormatException">The body is no such message.</exception>
    /// <exception cref="OverloadedException">There is no room for the body beside others.</exception>
    /// <exception cref="RpcException">The body is longer, or has more elements, than allowed.</exception>
    /// <exception cref="BadHttpRequestException">The body breaks off.</exception>
    private async ValueTask<IMessage> ReadBody(HttpContext context, MessageDescriptor type, CallBudget.Share room)
    {
        var reader = context.Request.BodyReader;
        // A client that waits for "100 Continue" is refused before it sends the body.
        if (context.Request.ContentLength > _settings.MaxBodySize && context.Request.Headers.Expect.Count > 0) throw TooLong(context);
        room.TakeForRequest(Math.Min(context.Request.ContentLength ?? 0, _settings.MaxBodySize));
        while (true)
        {
            room.WaitForClient(context, room.Taken);
            var read = await reader.ReadAsync(context.RequestAborted);
            if (read.Buffer.Length > _settings.MaxBodySize)
            {
                reader.AdvanceTo(read.Buffer.End);
                await Discard(reader, context.RequestAborted);
                throw TooLong(context);
            }
            var consumed = read.Buffer.End;
            try
            {
                // A body in chunks does not tell its length.
                if (read.Buffer.Length > room.Taken) room.TakeForRequest(read.Buffer.Length - room.Taken);
                if (read.IsCompleted)
                {
                    _elements.AdmitJson(read.Buffer, type, room);
                    return KvJson.Parse(read.Buffer, type);
                }
                consumed = read.Buffer.Start;
            }
            finally
            {
                reader.AdvanceTo(consumed, read.Buffer.End);
            }
        }
    }

    /// <summary>
    /// Reads the rest of a body for some seconds. A connection that is closed while part of it is unread is reset, and its client then
    /// sees the reset instead of the answer.
    /// </summary>
    private static async Task Discard(PipeReader reader, CancellationToken aborted)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        patience.CancelAfter(TimeSpan.FromSeconds(5));
        try
        {
            ReadResult read;
            do
            {
                read = await reader.ReadAsync(patience.Token);
                reader.AdvanceTo(read.Buffer.End);
            } while (!read.IsCompleted);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            // The client still sends: it gets the answer now, if it listens.
        }
    }

    private RpcException TooLong(HttpContext context)
    {
        context.Response.Headers.Connection = "close";
        var length = context.Request.ContentLength is { } known ? $"{known}" : "more";
        return Refusal.TooLarge(length, _settings.MaxBodySize);
    }

    // Streams ------------------------------------------------------------------------------------------------------------

    private async Task Stream<TRequest, TResponse>(
        HttpContext http, MessageDescriptor type,
        Func<IAsyncStreamReader<TRequest>, IServerStreamWriter<TResponse>, ServerCallContext, Task> method)
    {
        // A client may send the requests of a stream as slowly as it likes; each request has a limit of its own.
        if (http.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate) rate.MinDataRate = null;
        if (!http.Response.HasStarted) http.Response.ContentType = "application/json";
        try
        {
            await method(new JsonRequests<TRequest>(http.Request.BodyReader, type, _settings.MaxBodySize),
                new JsonResponses<TResponse>(http), new JsonCallContext(http));
        }
        catch (RpcException refusal) when (http.Response.HasStarted)
        {
            var status = HttpAnswers.HttpStatus(refusal.StatusCode);
            var body = new StreamError(new StreamErrorBody(
                (int)refusal.StatusCode, status, Refusal.InFull(refusal), ReasonPhrases.GetReasonPhrase(status)));
            await http.Response.Body.WriteAsync(JsonSerializer.SerializeToUtf8Bytes(body, GatewayJson.Plain.StreamError),
                http.RequestAborted);
        }
    }

    private sealed class JsonResponses<T>(HttpContext http) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => WriteAsync(message, http.RequestAborted);

        // A response is written in one piece, as some clients take each chunk of HTTP/1.1 for a message.
        public async Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            var line = new ArrayBufferWriter<byte>(256);
            line.Write("{\"result\":"u8);
            KvJson.Format((IMessage)message!, line);
            line.Write("}\n"u8);
            await http.Response.Body.WriteAsync(line.WrittenMemory, cancellationToken);
        }
    }

    /// <summary>The requests of a body; where the body is empty, the first is an empty message.</summary>
    private sealed class JsonRequests<T>(PipeReader body, MessageDescriptor type, long mostBytes) : IAsyncStreamReader<T>
    {
        private static readonly JsonReaderOptions Several = new() { AllowMultipleValues = true };

        public T Current { get; private set; } = (T)type.Parser.ParseFrom(ByteString.Empty);

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            var (seen, state) = (0L, new JsonReaderState(Several)); // of the next request, which may come in pieces
            while (true)
            {
                var read = await body.ReadAsync(cancellationToken);
                var taken = read.Buffer.Start;
                try
                {
                    if (EndsIn(read.Buffer, read.IsCompleted, ref seen, ref state))
                    {
                        if (seen > mostBytes) throw Refusal.TooLarge($"{seen}", mostBytes); // a request may come in one piece
                        Current = (T)KvJson.Parse(read.Buffer.Slice(0, seen), type);
                        taken = read.Buffer.GetPosition(seen);
                        return true;
                    }
                    if (read.IsCompleted) return false;
                    if (read.Buffer.Length > mostBytes) throw Refusal.TooLarge("more", mostBytes);
                }
                catch (Exception e) when (e is JsonException or FormatException)
                {
                    throw Refusal.Invalid(e.Message);
                }
                finally
                {
                    // The reader advances even where nothing more is read: Kestrel closes a connection whose last body is still being
                    // read, and the connection could take no other request.
                    body.AdvanceTo(taken, taken.Equals(read.Buffer.Start) ? read.Buffer.End : taken);
                }
            }
        }

        private static bool EndsIn(in ReadOnlySequence<byte> buffer, bool isAll, ref long seen, ref JsonReaderState state)
        {
            var reader = new Utf8JsonReader(buffer.Slice(seen), isAll, state);
            var isWhole = false;
            while (!isWhole && reader.Read())
                isWhole = reader.CurrentDepth == 0 && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray);
            (seen, state) = (seen + reader.BytesConsumed, reader.CurrentState);
            return isWhole;
        }
    }

    // Streams over WebSockets --------------------------------------------------------------------------------------------

    private static readonly WebSocketOptions WebSockets = new();

    /// <summary>Serves a stream over a WebSocket, for pages in browsers: each message is a request, or a response.</summary>
    private static Task OverWebSocket(HttpContext http, Func<HttpContext, Task> stream) => new WebSocketMiddleware(
        async upgraded =>
        {
            if (!upgraded.WebSockets.IsWebSocketRequest) throw Refusal.Invalid("invalid WebSocket handshake");
            using var socket = await upgraded.WebSockets.AcceptWebSocketAsync(TakeBearerProtocol(upgraded));
            using var left = CancellationTokenSource.CreateLinkedTokenSource(upgraded.RequestAborted);
            var requests = new Pipe();
            var receiving = Receive(socket, requests.Writer, left);
            (upgraded.Request.Body, upgraded.Response.Body) =
                (requests.Reader.AsStream(), WebSocketStream.Create(socket, WebSocketMessageType.Text));
            upgraded.RequestAborted = left.Token;
            try
            {
                await stream(upgraded);
            }
            catch (Exception e) when (e is WebSocketException || (e is OperationCanceledException && left.IsCancellationRequested))
            {
                // The client has left.
            }
            if (socket.State is WebSocketState.Open)
                await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, CancellationToken.None);
            await left.CancelAsync();
            await receiving;
        },
        Options.Create(WebSockets),
        NullLoggerFactory.Instance).Invoke(http);

    // Browsers cannot set headers on a WebSocket. As with etcd, they pass a token as the subprotocols "Bearer, TOKEN".
    private static string? TakeBearerProtocol(HttpContext http)
    {
        if (http.WebSockets.WebSocketRequestedProtocols is not ["Bearer", var token]) return null;
        http.Request.Headers.Authorization = token;
        return "Bearer";
    }

    private static async Task Receive(WebSocket socket, PipeWriter to, CancellationTokenSource left)
    {
        try
        {
            while (await socket.ReceiveAsync(to.GetMemory(), left.Token) is { MessageType: not WebSocketMessageType.Close } part)
            {
                to.Advance(part.Count);
                await to.FlushAsync(left.Token);
            }
            // Before the stream is cancelled, because cancelling a write in flight resets the connection.
            await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, left.Token);
        }
        catch (Exception e) when (e is OperationCanceledException or WebSocketException)
        {
            // The client has left, or the stream has ended.
        }
        await left.CancelAsync();
        await to.CompleteAsync();
    }
}
