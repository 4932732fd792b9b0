using System.Text.Json;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Five instances of the Bank sample permanently lose two, which include most of the placement group.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class LostNodesTests : RealProcesses
{
    private readonly List<SampleNode> _nodes = [];

    [FactWhereNamespacesArePermitted]
    public async Task Groups_are_recovered_while_the_others_serve_and_returning_nodes_lose_no_write()
    {
        var program = await SampleNode.BuildAsync("Bank");
        using var network = new NetworkNamespaces(5);
        _nodes.AddRange(network.Hosts.Select((host, i) => new SampleNode(i + 1, host, Path.Combine(Folder, $"node{i + 1}"), program)));
        try
        {
            _nodes.ForEach(Start);
            await LoseAndRecoverAsync();
        }
        finally
        {
            _nodes.ForEach(node => node.Dispose());
        }
    }

    private async Task LoseAndRecoverAsync()
    {
        var status = await UntilAsync(_nodes[0], now => now.Problems.Count == 0 && now.Nodes.Count(node => node.Groups > 1) == 5
            && now.Groups.All(group => group.Replicas.Count == 3) && now.Nodes.Max(n => n.Groups) - now.Nodes.Min(n => n.Groups) <= 2);
        Dictionary<string, string> accounts = [];
        for (var i = 0; accounts.Count < status.Groups.Count - 1; i++)
            if (await _nodes[0].SendAsync(HttpMethod.Get, $"/accounts/a{i}/group") is (true, var group)) accounts.TryAdd(group, $"a{i}");
        var ids = status.Groups[^1].Replicas.Take(2).Select(replica => replica.Node).ToList();
        var lost = _nodes.FindAll(node => status.Nodes.Any(host => ids.Contains(host.Id) && host.Address == node.Local.Address));
        var left = _nodes.Except(lost).ToList();
        var affected = status.Groups.SkipLast(1).ToLookup(group => group.Replicas.Count(replica => ids.Contains(replica.Node)) == 2,
            group => accounts[group.Name]);

        await Task.WhenAll(lost.Select(node => node.StopAsync("KILL", Patience)));
        await UntilAsync(left[0], now => now.Groups.Count(group => group.State == PlacedGroupState.NoMajority) == affected[true].Count() + 1
            && now.Groups.All(group => group.State != PlacedGroupState.NoLeader));
        await using var others = new BankLoad(left, affected[false]);
        foreach (var node in left) Assert.True((await node.SendAsync(HttpMethod.Get, "/paxos/readyz")).IsSuccess);
        var (isSuccess, plan) = await left[0].SendAsync(HttpMethod.Post, "/paxos/placement/recover?action=apply", Patience);
        Assert.True(isSuccess, plan);
        await others.StopAsync();
        Assert.Equal(others.LastNumber, others.Acknowledged);

        await using var returning = new BankLoad(lost, affected[true]);
        lost.ForEach(Start);
        await UntilAsync(lost[0], now => now.Groups.All(group => group.State == PlacedGroupState.Healthy)
            && now.Problems.Count(problem => problem.Contains("keeps its fenced replica")) == 2
            && affected[true].All(account => returning.HasServedSince(account, 0)));
        await returning.StopAsync();
        Assert.Null(await returning.AuditAsync(left[0]) ?? await others.AuditAsync(lost[1]));
    }

    private void Start(SampleNode node) => node.Start(seeds: _nodes.Take(3), repairAfter: TimeSpan.FromMinutes(10));

    private static async Task<PlacementStatus> UntilAsync(SampleNode node, Func<PlacementStatus, bool> condition)
    {
        for (var deadline = DateTime.UtcNow.AddMinutes(3); ; await Task.Delay(TimeSpan.FromSeconds(1)))
        {
            var (isSuccess, body) = await node.SendAsync(HttpMethod.Get, "/paxos/placement");
            if (isSuccess && JsonSerializer.Deserialize<PlacementStatus>(body, JsonSerializerOptions.Web) is { Groups.Count: > 1 } status
                && condition(status)) return status;
            Assert.True(DateTime.UtcNow < deadline, body);
        }
    }
}
