using System.Net;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using static AkkaPaxos.Kv.Services.KV;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The bytes of requests and responses in flight are bounded.</summary>
public sealed class CallBudgetTests() : GatewayTestBase("gateway.max-bytes-under-way = 300 KiB")
{
    private static PutRequest Put(int bytes) => new() { Key = ByteString.CopyFromUtf8("a"), Value = ByteString.CopyFrom(new byte[bytes]) };

    [Theory]
    [InlineData("gRPC")]
    [InlineData("JSON")]
    public async Task Requests_beyond_the_budget_are_refused_until_others_end(string protocol)
    {
        var majority = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Node.Delay = majority.Task;
        var calls = Enumerable.Range(0, 8).Select(_ => TrySend80KiB(protocol)).ToList();
        await Eventually.Holds(() => calls.Count(call => call.IsCompleted) >= 5);
        majority.SetResult();
        Assert.Equal(3, (await Task.WhenAll(calls)).Count(served => served));
        await WaitUntilBudgetIsFree();
    }

    [Fact]
    public async Task Chunked_bodies_count_as_they_arrive()
    {
        await Task.WhenAll(Enumerable.Range(0, 30).Select(async _ =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/kv/range") { Content = new StringContent("{\"key\":\"YQ\"}") };
            request.Headers.TransferEncodingChunked = true;
            using var response = await Http.SendAsync(request);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        }));
        await WaitUntilBudgetIsFree();
    }

    [Fact]
    public async Task Single_response_larger_than_the_budget_is_sent() => Assert.True(await TryReadMoreThanTheBudget());

    // A call releases its bytes after it has sent its response, so the client can see the response first.
    private Task WaitUntilBudgetIsFree() => Eventually.Holds(TryReadMoreThanTheBudget);

    private async Task<bool> TryReadMoreThanTheBudget()
    {
        Node.Apply(KvOperations.Encode(Put(400 << 10)));
        return await TryPost("/v3/kv/range", """{"key":"YQ=="}""");
    }

    private async Task<bool> TrySend80KiB(string protocol)
    {
        if (protocol == "JSON") return await TryPost("/v3/kv/put", KvJson.Format(Put(60 << 10)));
        try
        {
            await new KVClient(Channel).PutAsync(Put(80 << 10));
            return true;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.ResourceExhausted)
        {
            return false;
        }
    }

    private async Task<bool> TryPost(string path, string body)
    {
        using var response = await Http.PostAsync(path, new StringContent(body));
        return response.StatusCode != HttpStatusCode.TooManyRequests && response.EnsureSuccessStatusCode().IsSuccessStatusCode;
    }
}
