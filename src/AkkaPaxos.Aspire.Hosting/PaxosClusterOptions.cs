namespace Aspire.Hosting;

/// <summary>A local cluster of a service. Its data records the members, so delete that if you change the instances or ports.</summary>
public sealed class PaxosClusterOptions
{
    /// <summary>The number of instances, from 1 to 9; by default 3. Placed entities need at least as many as they have replicas.</summary>
    public int Instances { get; set; } = 3;

    /// <summary>The first instance's peer port; by default 4053. The others take the next ones, and each also its port plus 1000.</summary>
    public int FirstPort { get; set; } = 4053;

    /// <summary>The parent of the instances' data directories, absolute or relative to the AppHost; by default <c>data</c>.</summary>
    public string DataDirectory { get; set; } = "data";

    /// <summary>The HTTP path of the health check; null for none. The default, <c>/paxos/readyz</c>, needs <c>MapPaxos</c>.</summary>
    public string? ReadinessPath { get; set; } = "/paxos/readyz";
}
