using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Tests;

public sealed class NodeIdentityTests : IDisposable
{
    private const string NewAddress = "akka://elsewhere";

    private readonly string _parent = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => Directory.Delete(_parent, recursive: true);

    [Fact]
    public void The_only_default_directory_is_taken_unless_it_is_in_use_or_of_another_service()
    {
        var folder = Create(2);
        Assert.Equal(new NodeId(2), IdAt(NewAddress));
        Assert.Null(NodeIdentity.InDefaultDirectory(_parent, NewAddress, ["carts"]));
        using (DataFolder.Take(folder, null)) Assert.Null(IdAt(NewAddress));
        File.WriteAllText(Path.Combine(folder, MapFile.Name), "damaged");
        Assert.Equal(new NodeId(2), IdAt(NewAddress));
    }

    [Fact]
    public void Of_several_directories_only_the_one_with_the_address_is_taken()
    {
        string[] folders = [Create(1), Create(2)];
        Assert.Equal(new NodeId(2), IdAt("akka://n2"));
        Assert.Null(IdAt(NewAddress));
        Assert.Equal(folders, NodeIdentity.DirectoriesIn(_parent, ["accounts"]).Select(found => found.Path));
    }

    [Fact]
    public void A_set_directory_supplies_its_id_at_any_address_and_a_new_one_supplies_none()
    {
        Assert.Equal(new NodeId(2), NodeIdentity.InDirectory(Create(2), NewAddress));
        Assert.Null(NodeIdentity.InDirectory(Path.Combine(_parent, "new"), "akka://n2"));
    }

    [Fact]
    public void Clusters_are_ordered_by_their_bootstrap_and_those_of_the_first_release_never_yield()
    {
        var now = DateTimeOffset.UtcNow;
        var (older, newer) = (ClusterId.Create(now, ulong.MaxValue), ClusterId.Create(now.AddSeconds(1), 1));
        Assert.True(ClusterId.IsOlder(older, newer) && ClusterId.IsOlder(ulong.MaxValue, older));
        Assert.False(ClusterId.IsOlder(newer, older) || ClusterId.IsOlder(older, ulong.MaxValue) || ClusterId.IsOlder(1, 3));
    }

    [Fact]
    public void A_forgotten_node_is_recorded_as_lost_only_if_it_had_data_and_until_it_returns()
    {
        var (test, file) = (TestMap.Settled(1, 3), new MapFile(_parent));
        test.Join();
        var map = test.Map;
        var smaller = map with { Nodes = map.Nodes.RemoveRange([new(3), new(4)]) };
        file.Save(map, null);
        file.Save(smaller, map);
        Assert.Equal("akka://n3", Assert.Single(file.LoadLostNodes()).Address);
        file.Save(map, smaller);
        Assert.Empty(file.LoadLostNodes());
    }

    private NodeId? IdAt(string address) => NodeIdentity.InDefaultDirectory(_parent, address, ["accounts"]);

    private string Create(int node)
    {
        var path = Path.Combine(_parent, $"node-{node}");
        using (var folder = DataFolder.Take(path, null)) folder.Assign(new NodeId(node), ["accounts-1"]);
        new MapFile(path).Save(TestMap.Settled(1, 3).Map, null);
        return path;
    }
}
