using System.Net;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd's <c>hasleader</c> metadata.</summary>
public sealed class LeaderRequirementTests : ServedNodeTests
{
    private static readonly Metadata HasLeader = new() { { "hasleader", "true" } };
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    [Fact]
    public async Task Short_elections_fail_nothing_and_streams_are_cancelled_later_than_calls_are_refused()
    {
        using var leader = new LeaderRequirement(Served);
        var call = new DefaultHttpContext { Request = { Path = "/v3/watch", Headers = { ["Grpc-Metadata-Hasleader"] = "true" } } };
        var stream = leader.LostFor(new JsonCallContext(call));
        for (var election = 0; election < 10; election++)
        {
            await Sample(leadingNode: 0, LeaderRequirement.SamplesUntilRefusal - 1);
            Assert.False(leader.IsUnmetFor(call.Request));
            await Sample(leadingNode: 1, 1);
        }
        await Sample(leadingNode: 0, LeaderRequirement.SamplesUntilCancellation - 1);
        Assert.Equal((true, false), (leader.IsUnmetFor(call.Request), stream.IsCancellationRequested));
        await Sample(leadingNode: 0, 1);
        Assert.True(stream.IsCancellationRequested);
        Assert.False(leader.LostFor(new JsonCallContext(new DefaultHttpContext())).CanBeCanceled);

        await Sample(leadingNode: 1, 1);
        Assert.Equal((false, false), (leader.IsUnmetFor(call.Request), leader.LostFor(new JsonCallContext(call)).IsCancellationRequested));

        async Task Sample(int leadingNode, int times)
        {
            Served.Leader = leadingNode;
            for (var i = 0; i < times; i++) await leader.Sample();
        }
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Without_a_leader_only_calls_that_require_one_fail_until_there_is_one_again()
    {
        using var channel = GrpcChannel.ForAddress(Server.Address);
        var (kv, watches) = (new KV.KVClient(channel), new Watch.WatchClient(channel));
        using var plain = await Created(watches.Watch());
        using var watch = await Created(watches.Watch(HasLeader));
        using var keepAlive = new Kv.Services.Lease.LeaseClient(channel).LeaseKeepAlive(HasLeader);
        using var observe = new Election.ElectionClient(channel).Observe(new LeaderRequest { Name = Key }, HasLeader);
        using var json = await Post("/v3/watch", """{"create_request":{"key":"aw=="}}""");

        Served.Leader = 0;
        await HasNoLeader(watch.ResponseStream.MoveNext());
        await HasNoLeader(keepAlive.ResponseStream.MoveNext());
        await HasNoLeader(observe.ResponseStream.MoveNext());
        Assert.Contains("etcdserver: no leader", await json.Content.ReadAsStringAsync());

        await HasNoLeader(kv.PutAsync(new PutRequest { Key = Key }, HasLeader).ResponseAsync);
        await HasNoLeader(kv.RangeAsync(new RangeRequest { Key = Key, Serializable = true }, HasLeader).ResponseAsync);
        using var late = watches.Watch(HasLeader);
        await HasNoLeader(late.ResponseStream.MoveNext());
        using var refused = await Post("/v3/kv/put", """{"key":"aw=="}""");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("etcdserver: no leader", await refused.Content.ReadAsStringAsync());
        Assert.Equal(0, Served.Submitted);
        await kv.RangeAsync(new RangeRequest { Key = Key, Serializable = true });

        Served.Leader = 1;
        await kv.PutAsync(new PutRequest { Key = Key }, HasLeader);
        Assert.True(await plain.ResponseStream.MoveNext());
        using var resumed = await Created(watches.Watch(HasLeader));
    }

    private static async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> Created(
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch)
    {
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Key } });
        Assert.True(await watch.ResponseStream.MoveNext());
        return watch;
    }

    private static async Task HasNoLeader(Task call)
    {
        var failure = await Assert.ThrowsAsync<RpcException>(() => call.WaitAsync(TimeSpan.FromSeconds(60)));
        Assert.Equal((StatusCode.Unavailable, "etcdserver: no leader"), (failure.StatusCode, failure.Status.Detail));
    }

    private Task<HttpResponseMessage> Post(string path, string body) => Http.SendAsync(
        new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new StringContent(body),
            Headers = { { "Grpc-Metadata-Hasleader", "true" } },
        },
        HttpCompletionOption.ResponseHeadersRead);
}
