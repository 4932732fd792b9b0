using Akka.Configuration;

namespace AkkaPaxos.Node;

/// <summary>The sections of node-defaults.conf, which describes when each applies.</summary>
internal static class NodeDefaults
{
    private static readonly Config Sections =
        ConfigurationFactory.FromResource("AkkaPaxos.node-defaults.conf", typeof(NodeDefaults).Assembly);

    public static Config AnySystem => Sections.GetConfig("any-system");
    public static Config Placement => Sections.GetConfig("placement");
    public static Config Connections => Sections.GetConfig("connections");
    public static Config Remoting => Sections.GetConfig("remoting").WithFallback(Connections);
    public static Config AkkaTls => Sections.GetConfig("akka-tls");
    public static Config OwnSystem => Sections.GetConfig("own-system");
    public static Config OwnCluster => Sections.GetConfig("own-cluster");
    public static Config SmallHeap => Sections.GetConfig("small-heap");
    public static Config All => AnySystem.WithFallback(Placement).WithFallback(Remoting).WithFallback(OwnSystem).WithFallback(OwnCluster);

    /// <summary>
    /// Makes DotNetty reserve 512 KiB instead of 16 MiB for each of its threads, which is enough beside direct links. It reads this setting
    /// only from the environment, before the process's first connection, so it applies to the whole process.
    /// </summary>
    public static void ShrinkRemotingBuffers()
    {
        const string Variable = "io.netty.allocator.maxOrder";
        if (Environment.GetEnvironmentVariable(Variable) is null) Environment.SetEnvironmentVariable(Variable, "6");
    }
}
