using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class BootstrapSettingTests : GroupsTestBase
{
    [Fact]
    public async Task With_bootstrap_off_a_node_serves_its_data_but_starts_no_empty_group()
    {
        var node = Start(1, 1, $"a {{ {Machine} }}", InFolderOf(1));
        await Add(Paxos.Get(node, "a"), "apple");
        await node.Terminate();

        node = Start(1, 1, $"a {{ {Machine} }}\nb {{ {Machine} }}", $"{InFolderOf(1)}, bootstrap = off");
        await Add(Paxos.Get(node, "a"), "pear");
        await Paxos.Get(node, "b").Until(status => status.Problem?.Contains("akkapaxos.bootstrap = on") == true);
    }
}
