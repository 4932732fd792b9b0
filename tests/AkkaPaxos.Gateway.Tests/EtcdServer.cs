using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>
/// One of the two servers that are compared. Its answers are texts, without the ids and terms that differ between any two servers.
/// </summary>
internal sealed partial class EtcdServer(string name, string address) : IDisposable
{
    private static readonly Dictionary<MessageDescriptor, MethodDescriptor> Methods =
        ServicesReflection.Descriptor.Services.SelectMany(s => s.Methods).ToDictionary(m => m.InputType);

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(address, new GrpcChannelOptions { MaxReceiveMessageSize = null });
    private readonly HttpClient _http = new() { BaseAddress = new Uri(address) };

    public GrpcChannel Channel => _channel;

    /// <summary>The JSON path of the method for a request.</summary>
    public static string Path(IMessage request) =>
        JsonServices.Paths[$"/{Methods[request.Descriptor].Service.FullName}/{Methods[request.Descriptor].Name}"][0];

    /// <summary>Sends a request over gRPC.</summary>
    public async Task<string> Call(IMessage request)
    {
        var called = Methods[request.Descriptor];
        var method = new Method<IMessage, IMessage>(
            MethodType.Unary, called.Service.FullName, called.Name,
            Marshallers.Create<IMessage>(m => m.ToByteArray(), request.Descriptor.Parser.ParseFrom),
            Marshallers.Create<IMessage>(m => m.ToByteArray(), called.OutputType.Parser.ParseFrom));
        try
        {
            using var call = _channel.CreateCallInvoker().AsyncUnaryCall(method, null, default, request);
            var response = await call;
            if (response is AlarmResponse alarm) alarm.Header = null; // etcd 3.4 has none
            return Nameless(KvJson.Format(response));
        }
        catch (RpcException e)
        {
            return $"{e.StatusCode}: {e.Status.Detail}";
        }
    }

    /// <summary>Sends a body to a path.</summary>
    public async Task<string> Post(string path, string body, string? token = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new StringContent(body, Encoding.UTF8, "application/json")
        };
        if (token is not null) request.Headers.TryAddWithoutValidation("Authorization", token);
        using var answer = await Send(request);
        var lines = (await answer.Content.ReadAsStringAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)).ToList();
        // etcd 3.5 has one there, unlike 3.4
        if (path.StartsWith("/v3/maintenance/", StringComparison.Ordinal) && lines is [JsonObject result]) result.Remove("header");
        return lines is [JsonObject error] && error.ContainsKey("code") && !error.ContainsKey("error")
            ? InFormOf34((int)answer.StatusCode, error)
            : $"{(int)answer.StatusCode} {Nameless(string.Join('\n', lines.Select(line => line!.ToJsonString(Plain))))}";
    }

    private async Task<HttpResponseMessage> Send(HttpRequestMessage request)
    {
        try
        {
            return await _http.SendAsync(request);
        }
        catch (TaskCanceledException e)
        {
            throw new TimeoutException($"{name} did not answer {request.RequestUri}", e);
        }
    }

    // etcd 3.5 has an error's text only as the message, and another status for one of the codes.
    private static string InFormOf34(int status, JsonObject error)
    {
        var code = (int)error["code"]!;
        return $"{(code == (int)StatusCode.FailedPrecondition ? 412 : status)} "
            + $"{new JsonObject { ["error"] = (string?)error["message"], ["code"] = code }.ToJsonString(Plain)}";
    }

    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public void Dispose()
    {
        _channel.Dispose();
        _http.Dispose();
    }

    /// <summary>
    /// JSON without the ids of cluster and node, without the term, and without the details of an error, which programs do not compare.
    /// </summary>
    public static string Nameless(string json) => Seconds().Replace(Names().Replace(json, ""), "\"TTL\":\"some\"");

    [GeneratedRegex("\"(cluster_id|member_id|raft_term)\":\"\\d+\",?|\"message\":\"([^\"\\\\]|\\\\.)*\",")]
    private static partial Regex Names();

    // The seconds left of a lease of 10,000, which differ a little between the two servers.
    [GeneratedRegex("\"TTL\":\"(10000|99\\d\\d)\"")]
    private static partial Regex Seconds();
}
