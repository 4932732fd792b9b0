using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using Google.Protobuf;
using static AkkaPaxos.Cli.EndpointText;
using static AkkaPaxos.Cli.GatewayAnswers;
using static AkkaPaxos.Cli.GatewayErrors;
using RefusalCode = AkkaPaxos.MultiPaxos.RefusalCode;

namespace AkkaPaxos.Cli;

/// <summary>
/// The gateways that a command speaks to over HTTP. A read goes on to the next gateway where one does not answer; a write does so only
/// while it surely was not sent, so that it is never done twice.
/// </summary>
internal sealed class Endpoints : IDisposable
{
    // The next gateway is tried when one has said nothing for this long.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private const string CannotNow = "{\"error\":{\"grpc_code\":14,"; // UNAVAILABLE, in a stream that had begun

    private readonly RedirectHandler _redirects;
    // Longer than a gateway's own request-timeout, as the gateway's error says more than a time-out here.
    private TimeSpan _timeout;
    private readonly TimeSpan _timeoutOfAll;
    private string? _lastAnswered;
    private string? _upload;
    private Action<string>? _progress;

    private Endpoints(IReadOnlyList<string> all, TimeSpan? timeout, AuthenticateRequest? user, SocketsHttpHandler handler)
    {
        _redirects = new RedirectHandler(new AdminTokenHandler(handler));
        _timeout = timeout ?? TimeSpan.FromSeconds(10);
        _timeoutOfAll = timeout ?? TimeSpan.FromSeconds(3);
        BulkTimeout = timeout ?? TimeSpan.FromSeconds(60);
        All = all;
        Http = new HttpClient(new UserHandler(user, [.. all.Select(e => new Uri($"{Url(e)}/"))], _redirects))
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>The default of <c>--dial-timeout</c>.</summary>
    public static readonly TimeSpan DefaultDialTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The default address of a gateway, which is etcd's.</summary>
    public const string Default = "127.0.0.1:2379";

    /// <summary>The gateways, each as <c>host:port</c> or <c>host:port/path</c>, with <c>https://</c> in front if it uses TLS.</summary>
    public IReadOnlyList<string> All { get; private set; }

    /// <summary>The client for all gateways, which adds the credentials and has no timeout.</summary>
    public HttpClient Http { get; }

    /// <summary>The timeout of a slow request, and of each part of a stream or a download.</summary>
    public TimeSpan BulkTimeout { get; }

    /// <summary>The group that <see cref="GroupStatus.Status"/> and writes apply to; null: the key-value store's.</summary>
    public string? Group { get; set; }

    /// <summary>The option that selects <see cref="Group"/>, to append to a suggested command; empty if there is none.</summary>
    public string GroupOption => Group is null ? "" : $" --group {Group}";

    /// <summary>The same endpoints for another <see cref="Group"/>. They share the connections, so dispose only the original.</summary>
    public Endpoints In(string? group)
    {
        var view = (Endpoints)MemberwiseClone();
        view.Group = group;
        return view;
    }

    /// <summary>Some of the endpoints. They share the connections, so dispose only the original.</summary>
    public Endpoints Only(IEnumerable<string> endpoints)
    {
        var view = (Endpoints)MemberwiseClone();
        view.All = [.. endpoints];
        return view;
    }

    /// <summary>Some of the endpoints, with a longer timeout. They share the connections, so dispose only the original.</summary>
    public Endpoints ForSlowRequest(IEnumerable<string> endpoints)
    {
        var view = Only(endpoints);
        view._timeout = BulkTimeout;
        return view;
    }

    /// <summary>The same endpoints for one request that may take this long, and whose body is a file if there is one.</summary>
    public Endpoints ForLongRequest(TimeSpan timeout, string? upload)
    {
        var view = Only(All);
        (view._timeout, view._upload) = (timeout, upload);
        return view;
    }

    /// <summary>A view for a write whose answer follows lines of progress, each a JSON string.</summary>
    public Endpoints WithProgress(Action<string> report)
    {
        var view = Only(All);
        view._progress = report;
        return view;
    }

    /// <summary>Sends headers with every request. Call it before the first one.</summary>
    public void AddHeaders(IEnumerable<(string Name, string Value)> headers)
    {
        foreach (var (name, value) in headers)
        {
            _redirects.IsEnabled = false;
            if (!Http.DefaultRequestHeaders.TryAddWithoutValidation(name, value))
                throw new CliException("a header from --header-file or AKKAPAXOS_HEADER does not have a valid request header name", 2);
        }
    }

    /// <summary>
    /// Reads a list of gateways with commas between, each with or without <c>http://</c> or <c>https://</c> in front and a path behind.
    /// Where certificates are given, a gateway without <c>http://</c> uses TLS.
    /// </summary>
    /// <param name="text">The list.</param>
    /// <param name="timeout"><c>--command-timeout</c>; null: the defaults.</param>
    /// <param name="user"><c>--user</c>; null: requests carry no user.</param>
    /// <param name="certificates">What TLS needs; null: nothing.</param>
    /// <param name="dialTimeout"><c>--dial-timeout</c>; null: the default.</param>
    /// <param name="isLocal">Whether the endpoint is on this machine, whatever its address, so that no proxy is used.</param>
    /// <param name="pinned">A file with the only certificate that a gateway may present; null: it is validated as usual.</param>
    /// <exception cref="CliException">
    /// One is no <c>host:port</c>, or the user no <c>name:password</c>, or a certificate cannot be read.
    /// </exception>
    public static Endpoints Parse(string text, TimeSpan? timeout = null, string? user = null,
        ClientCertificates? certificates = null, TimeSpan? dialTimeout = null, string? pinned = null, bool isLocal = false)
    {
        certificates ??= new ClientCertificates();
        var (credentials, all, tls) =
            (ParseUser(user, "--user"), ParseList(text, certificates, "--endpoints", allowsPath: true), certificates.Options());
        if (pinned is not null) tls.RemoteCertificateValidationCallback = LocalGateway.Pin(pinned);
        return new Endpoints(all, timeout, credentials, new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            ConnectTimeout = dialTimeout ?? DefaultDialTimeout,
            SslOptions = tls,
            Proxy = ProxyRules.Http,
            UseProxy = !isLocal,
        });
    }

    /// <summary>The outcome of a request to one gateway.</summary>
    /// <param name="Endpoint">The gateway.</param>
    /// <param name="Answer">The gateway's answer; null where there is none.</param>
    /// <param name="Failure">The reason why there is no answer.</param>
    /// <param name="GoOn">Whether another gateway might answer the same request.</param>
    /// <param name="WasSent">Whether the gateway may have received the request.</param>
    private sealed record Attempt<T>(string Endpoint, T? Answer, string? Failure = null, bool GoOn = false, bool WasSent = true)
        where T : class
    {
        public RefusalCode Code { get; init; }

        /// <summary>Whether <see cref="Failure"/> is an error that the gateway returned.</summary>
        public bool IsGatewayError { get; init; }

        public override string ToString() => $"{Endpoint}: {WithoutPrefix(Failure)}";
    }

    /// <summary>
    /// Posts a read. Where a gateway says nothing for a while the next is asked as well, and the first answer counts.
    /// </summary>
    /// <exception cref="CliException">No gateway answers, or one refuses the read.</exception>
    public async Task<T> Read<T>(string path, IMessage question, CancellationToken cancel) where T : class, IMessage, new()
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(_timeout);
        var body = KvJson.Format(question);
        List<Attempt<T>> failed = [];
        List<Task<Attempt<T>>> asked = [];
        for (var next = 0; ;)
        {
            if (next < All.Count) asked.Add(Post(All[next++], path, body, ParseMessage<T>, isRead: true, patience.Token, cancel));
            else if (asked.Count == 0)
            {
                var problem = failed.Exists(failure => failure.IsGatewayError) ? "the request failed" : "no endpoint answers";
                throw new CliException($"{problem}: {string.Join("; ", failed)}");
            }
            var pause = Task.Delay(next < All.Count ? Patience : Timeout.InfiniteTimeSpan, CancellationToken.None);
            if (await Task.WhenAny([pause, .. asked]) is not Task<Attempt<T>> over) continue;
            asked.Remove(over);
            var attempt = await over;
            if (attempt.Answer is { } answer)
            {
                await patience.CancelAsync();
                return answer;
            }
            if (!attempt.GoOn) throw new CliException($"{attempt}");
            failed.Add(attempt);
        }
    }

    /// <summary>
    /// Posts a write to the first gateway that answers, and to another one only while the write surely was not sent. A write for a
    /// <see cref="Group"/> goes only to a gateway that lists that group, because another one might apply it to its default group.
    /// </summary>
    /// <exception cref="CliException">No gateway can be reached, or the write was refused, or its outcome is not known.</exception>
    public Task<T> Write<T>(string path, IMessage request, CancellationToken cancel) where T : class, IMessage, new() =>
        Write(path, KvJson.Format(request), ParseMessage<T>, cancel);

    /// <summary>The same, for a request without a body whose answer is plain JSON.</summary>
    /// <inheritdoc cref="Write{T}(string, IMessage, CancellationToken)"/>
    public Task<T> WriteJson<T>(string path, CancellationToken cancel) where T : class =>
        Write(path, "", json => (T?)JsonSerializer.Deserialize(json.ToArray(), FormatOf(typeof(T))) ?? throw new JsonException(), cancel);

    private async Task<T> Write<T>(string path, string body, Func<ReadOnlySequence<byte>, T> parse, CancellationToken cancel)
        where T : class
    {
        List<string> failures = [];
        var withoutGroup = 0;
        foreach (var endpoint in All)
        {
            // A process that hangs accepts requests and never answers, so each gateway has to answer a read before it gets the write.
            var (_, version, silent) = await Get<VersionPage>(endpoint, "/version", endpoint == All[^1] ? _timeoutOfAll : Patience, cancel);
            if (silent is not null)
            {
                failures.Add($"{endpoint}: {silent}");
                continue;
            }
            if (Group is not null && version?.Groups?.Contains(Group) != true)
            {
                withoutGroup++;
                failures.Add($"{endpoint}: {NoSuchGroup("the node", Group, version?.Groups ?? [])}");
                continue;
            }
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            patience.CancelAfter(_timeout);
            var attempt = await Post(endpoint, path, body, parse, isRead: false, patience.Token, cancel, Group);
            if (attempt.Answer is { } answer) return answer;
            if (attempt is { WasSent: true, GoOn: true })
                throw new CliException($"{attempt}; the write may have been applied, or may still be")
                { Code = RefusalCode.OutcomeUnknown };
            if (attempt.WasSent) throw new CliException($"{attempt}") { Code = attempt.Code };
            failures.Add($"{attempt}");
        }
        var (problem, code) = withoutGroup == All.Count ? ($"no endpoint serves group \"{Group}\"", RefusalCode.None)
            : ("no endpoint answers", RefusalCode.Temporary);
        throw new CliException($"{problem}, nothing was written: {string.Join("; ", failures)}") { Code = code };
    }

    /// <summary>Parts of <c>/version</c>.</summary>
    /// <param name="Groups">The groups that a request can select; null if there are none.</param>
    /// <param name="Entities">The groups of each type of entities.</param>
    /// <param name="Etcdserver">etcd's version; null for a web service with <c>MapPaxos</c>.</param>
    /// <param name="Placed">The groups that have <c>replicas</c>, on whichever nodes they run; null if there are none.</param>
    public sealed record VersionPage(IReadOnlyList<string>? Groups, Dictionary<string, string[]>? Entities, string? Etcdserver,
        IReadOnlyList<string>? Placed);

    private static HttpRequestMessage JsonPost(string endpoint, string path, string body) =>
        new(HttpMethod.Post, $"{Url(endpoint)}{path}") { Content = new StringContent(body, Encoding.UTF8, "application/json") };

    private async Task<Attempt<T>> Post<T>(string endpoint, string path, string body, Func<ReadOnlySequence<byte>, T> parse, bool isRead,
        CancellationToken patience, CancellationToken cancel, string? group = null) where T : class
    {
        try
        {
            using var post = JsonPost(endpoint, path, body);
            // The file is sent only once the gateway has accepted the credentials.
            if (_upload is not null) (post.Content, post.Headers.ExpectContinue) = (new StreamContent(File.OpenRead(_upload)), true);
            if (group is not null) post.Headers.Add("akkapaxos-group", group);
            using var response = await Http.SendAsync(post, HttpCompletionOption.ResponseHeadersRead, patience);
            var answer = await ReadAnswer(response, _progress, patience);
            if (response.IsSuccessStatusCode) return new Attempt<T>(endpoint, parse(answer));
            // A gateway's error for a failed write says itself whether the write may have happened.
            return ErrorIn(Encoding.UTF8.GetString(answer)) is { } error
                ? new Attempt<T>(endpoint, null, error,
                    GoOn: isRead && response.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError)
                {
                    Code = Refusal.ParseCode(response.Headers.TryGetValues(Refusal.CodeHeader, out var names) ? names.First() : null),
                    IsGatewayError = true,
                }
                : new Attempt<T>(endpoint, null, Why(response, endpoint), GoOn: !IsDenied(response), WasSent: !IsDenied(response));
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return new Attempt<T>(endpoint, null, NoGateway, GoOn: true);
        }
        catch (HttpRequestException e)
        {
            var unsent = e.HttpRequestError is HttpRequestError.ConnectionError
                or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError;
            return new Attempt<T>(endpoint, null, isRead || unsent || IsSecure(endpoint)
                ? Why(e, endpoint) : e.Message, GoOn: true, WasSent: !unsent);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return patience.IsCancellationRequested
                ? new Attempt<T>(endpoint, null, $"no answer in {_timeout.TotalSeconds:0.###} s (--command-timeout)", GoOn: true)
                : new Attempt<T>(endpoint, null, "connection timed out", GoOn: true, WasSent: false);
        }
    }

    /// <summary>Posts a request to one gateway, which answers it with a stream.</summary>
    /// <param name="endpoint">The gateway.</param>
    /// <param name="path">The request's path.</param>
    /// <param name="request">The request.</param>
    /// <param name="broken">Gets the reason where the stream ended without the gateway's doing.</param>
    /// <param name="cancel">Gives up.</param>
    /// <returns>
    /// Each answer as it comes. The stream ends when the gateway ends it, or has said nothing for a while; the caller may then ask another
    /// one.
    /// </returns>
    /// <exception cref="CliException">The gateway refuses the request.</exception>
    public async IAsyncEnumerable<T> Stream<T>(string endpoint, string path, IMessage request, Action<string> broken,
        [EnumeratorCancellation] CancellationToken cancel) where T : class, IMessage, new()
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(_timeoutOfAll); // until it begins
        using var post = JsonPost(endpoint, path, KvJson.Format(request));
        using var response = await OrNull(() => Http.SendAsync(post, HttpCompletionOption.ResponseHeadersRead, patience.Token));
        if (response is null) yield break;
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(cancel));
        while (await OrNull(() => lines.ReadLineAsync(patience.Token).AsTask()) is { } line)
        {
            if (response.StatusCode >= HttpStatusCode.InternalServerError || line.Contains(CannotNow, StringComparison.Ordinal))
            {
                broken(ErrorIn(line) ?? NoGateway);
                yield break;
            }
            if (!line.StartsWith(StreamHead, StringComparison.Ordinal)) throw new CliException($"{endpoint}: {ErrorIn(line) ?? NoGateway}");
            yield return KvJson.Parse<T>(line[StreamHead.Length..^1]);
            patience.CancelAfter(BulkTimeout);
        }

        async Task<TAnswer?> OrNull<TAnswer>(Func<Task<TAnswer>> next) where TAnswer : class?
        {
            try
            {
                return await next();
            }
            catch (Exception e) when (e is HttpRequestException or IOException
                || (e is OperationCanceledException && !cancel.IsCancellationRequested))
            {
                broken(e is HttpRequestException http
                    ? Why(http, endpoint) : e is IOException ? e.Message : "no answer in time (--command-timeout)");
                return null;
            }
        }
    }

    /// <summary>The outcome of a read that all endpoints got.</summary>
    /// <param name="Endpoint">The endpoint.</param>
    /// <param name="Answer">The endpoint's answer; null where there is none.</param>
    /// <param name="Failure">The reason why there is no answer.</param>
    /// <param name="Took">The time until the answer or the failure.</param>
    public sealed record Answered<T>(string Endpoint, T? Answer, string? Failure, TimeSpan Took) where T : class;

    /// <summary>Posts a read to every endpoint at once.</summary>
    public async Task<IReadOnlyList<Answered<T>>> AskAll<T>(string path, IMessage question, CancellationToken cancel)
        where T : class, IMessage, new()
    {
        var body = KvJson.Format(question);
        return await Task.WhenAll(All.Select(async endpoint =>
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            patience.CancelAfter(_timeout);
            var start = Stopwatch.GetTimestamp();
            var attempt = await Post(endpoint, path, body, ParseMessage<T>, isRead: true, patience.Token, cancel);
            return new Answered<T>(endpoint, attempt.Answer, attempt.Failure, Stopwatch.GetElapsedTime(start));
        }));
    }

    /// <summary>Gets a page from every endpoint at once.</summary>
    /// <returns>For each endpoint its answer, or the reason why there is none.</returns>
    public async Task<IReadOnlyList<(string Endpoint, T? Answer, string? Failure)>> GetAll<T>(string path, CancellationToken cancel) =>
        await Task.WhenAll(All.Select(endpoint => Get<T>(endpoint, path, _timeoutOfAll, cancel)));

    /// <summary>Gets a page from the first endpoint that has it. The next call starts with that endpoint.</summary>
    /// <returns>That endpoint and its answer, or the reasons why there is none.</returns>
    public async Task<(string Endpoint, T? Answer, string? Failure)> GetFirst<T>(string path, CancellationToken cancel) where T : class
    {
        List<string> failures = [];
        foreach (var endpoint in All.OrderBy(endpoint => endpoint != _lastAnswered))
        {
            var (_, answer, failure) = await Get<T>(endpoint, path, _timeout, cancel);
            if (answer is not null) return (_lastAnswered = endpoint, answer, null);
            failures.Add($"{endpoint}: {failure}");
        }
        return (All[0], null, $"no endpoint answers: {string.Join("; ", failures)}");
    }

    /// <summary>The endpoints, starting with one that answers, so that a slow request does not wait for a process that hangs.</summary>
    public async Task<IReadOnlyList<string>> ResponsiveFirst(CancellationToken cancel)
    {
        for (var i = 0; _lastAnswered is null && i < All.Count; i++)
            if (i == All.Count - 1 || (await Get<VersionPage>(All[i], "/version", _timeoutOfAll, cancel)).Failure is null)
                _lastAnswered = All[i];
        return [.. All.SkipWhile(endpoint => endpoint != _lastAnswered).Union(All)];
    }

    /// <summary>Like <see cref="GetFirst"/>, for a page that may wait for a group until the node's call timeout.</summary>
    /// <exception cref="CliException">No endpoint has it. If a node has explained why, that is the message.</exception>
    public async Task<T> Query<T>(string path, CancellationToken cancel) where T : class
    {
        var (failures, explanation) = (new List<string>(), (string?)null);
        foreach (var endpoint in await ResponsiveFirst(cancel))
        {
            if (explanation is not null && (await Get<VersionPage>(endpoint, "/version", _timeoutOfAll, cancel)).Failure is not null)
                continue;
            var (_, answer, failure) = await Get<T>(_lastAnswered = endpoint, path, BulkTimeout, cancel);
            if (answer is not null) return answer;
            failure ??= NoGateway;
            if (failure.StartsWith(Explained, StringComparison.Ordinal))
            {
                // One node may be cut off or run another release, but if two agree, the others would only take time.
                if (explanation == failure) break;
                explanation = failure;
            }
            failures.Add($"{endpoint}: {failure}");
        }
        throw new CliException(explanation?[Explained.Length..] ?? $"no endpoint answers: {string.Join("; ", failures)}");
    }

    /// <summary>Why an endpoint's <c>/health</c>, which needs no credentials, reports a failure; null if it is healthy.</summary>
    public async Task<string?> WhyUnhealthy(string endpoint, CancellationToken cancel) =>
        (await Get<JsonElement>(endpoint, "/health", _timeout, cancel)).Failure;

    private async Task<(string Endpoint, T? Answer, string? Failure)> Get<T>(string endpoint, string path, TimeSpan limit,
        CancellationToken cancel)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(limit);
        try
        {
            using var response = await Http.GetAsync($"{Url(endpoint)}{path}", patience.Token);
            var text = await response.Content.ReadAsStringAsync(patience.Token);
            return response.IsSuccessStatusCode
                ? (endpoint, (T?)JsonSerializer.Deserialize(text, FormatOf(typeof(T))), null)
                : (endpoint, default, ErrorIn(text) ?? Why(response, endpoint));
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return (endpoint, default, $"no answer in {limit.TotalSeconds:0.###} s");
        }
        catch (HttpRequestException e)
        {
            return (endpoint, default, Why(e, endpoint));
        }
        catch (JsonException)
        {
            return (endpoint, default, WhyNoGateway(endpoint));
        }
    }

    private static JsonTypeInfo FormatOf(Type type) =>
        GatewayJson.Default.GetTypeInfo(type) ?? CliJson.Default.GetTypeInfo(type) ?? Typed.InspectionJson.Default.GetTypeInfo(type)!;

    /// <inheritdoc/>
    public void Dispose() => Http.Dispose();
}
