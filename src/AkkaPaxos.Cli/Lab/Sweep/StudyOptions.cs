using System.CommandLine;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.TestKit.Workloads;

namespace AkkaPaxos.Cli;

/// <summary>The options for the network and the workload of a simulated run, which <c>simulate</c> and <c>sweep</c> share.</summary>
internal sealed class StudyOptions
{
    private readonly Option<string?> _topology = CliOption.Text("--topology", "NAME|FILE",
        "Place nodes and clients in regions: three-regions, five-regions or a topology file. Default: one local network.");

    private readonly Option<string?> _jitter = CliOption.Text("--jitter", "SHARE",
        "How much message delays vary, such as 10%. Default: as in the topology.");

    private readonly Option<string?> _drop = CliOption.Text("--drop", "SHARE",
        "The share of messages that are lost, such as 1%. Default: depends on the profile.");

    private readonly WorkloadOptions _workload = new();

    public IReadOnlyList<Option<string?>> All => [_topology, _jitter, _drop, .. _workload.All.Cast<Option<string?>>()];

    /// <summary>Applies the options to a run. A topology also sets the number of nodes, unless the caller does so afterwards.</summary>
    /// <param name="run">The run, with its profile and clients.</param>
    /// <param name="valueOf">Returns an option's value; null if it is not given.</param>
    /// <exception cref="CliException">An option is invalid.</exception>
    public SimulationCase Apply(SimulationCase run, Func<Option<string?>, string?> valueOf)
    {
        var topology = valueOf(_topology) is { } source ? Topology.Load(source) : null;
        run = run with { Topology = topology, Nodes = topology?.Nodes ?? run.Nodes, Jitter = Share(_jitter), Drop = Share(_drop) };
        foreach (var option in _workload.All.Cast<Option<string?>>())
            if (valueOf(option) is { } text)
                run = run with { Workload = WorkloadOptions.With(run.Workload ?? new Workload(), option.Name[2..], text) };
        if (topology is null && (run.Jitter is not null || run.Workload?.Locality is not null))
            throw new CliException($"{(run.Jitter is null ? "--locality" : _jitter.Name)} needs regions; add --topology five-regions", 2);
        if (run.Workload is { } workload) WorkloadOptions.Validate(workload, run.Settings().Clients, topology?.Regions.Count ?? 1);
        return run;

        double? Share(Option<string?> option) => valueOf(option) is { } text ? WorkloadOptions.Share(option.Name, text) : null;
    }
}
