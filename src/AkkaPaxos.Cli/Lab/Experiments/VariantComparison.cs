using System.ComponentModel;
using AkkaPaxos.TestKit.Experiments;
using OxyPlot;
using OxyPlot.Axes;
using OxyPlot.Series;
using Spectre.Console;

namespace AkkaPaxos.Cli;

/// <summary>The load and network under which two variants are compared.</summary>
/// <param name="Nodes">The cluster size.</param>
/// <param name="Clients">The numbers of concurrent closed-loop clients.</param>
/// <param name="Reads">Whether the operations are linearizable reads instead of writes.</param>
/// <param name="Seconds">How long each number of clients is measured on real nodes.</param>
/// <param name="LinkDelay">The added one-way delay between nodes.</param>
/// <param name="Loss">The share of lost packets; in virtual time, of lost messages.</param>
/// <param name="IsVirtual">Whether to use virtual time even if real nodes are possible.</param>
/// <param name="Plot">The SVG file to write.</param>
/// <param name="Assemblies">The assemblies of <c>--load</c>.</param>
internal sealed record ComparisonOptions(int Nodes, IReadOnlyList<int> Clients, bool Reads, int Seconds, TimeSpan LinkDelay,
    double Loss, bool IsVirtual, string Plot, IReadOnlyList<string> Assemblies)
{
    public bool IsImpaired => LinkDelay > TimeSpan.Zero || Loss > 0;
}

/// <summary>A variant's results with one number of clients. Shares are of one core; messages and bytes are per operation.</summary>
internal sealed record LoadResult(string Name, int Clients, double PerSecond, TimeSpan P50, TimeSpan P99, double BusiestNode,
    (string Name, double Share) BusiestRole, double Messages, double Bytes, string? Errors = null);

/// <summary><c>akkapaxos experiment NAME</c>: compares two variants, on real nodes or in virtual time.</summary>
internal sealed class VariantComparison(ComparisonOptions options, Terminal terminal)
{
    private string Operation => options.Reads ? "read" : "write";

    /// <summary>Measures one cluster after the other, prints a table and plots latency against throughput.</summary>
    /// <returns>The ratio of their best throughputs, in one line.</returns>
    /// <exception cref="ArgumentException">The two cannot be compared with these options.</exception>
    public async Task<string> RunAsync(Experiment experiment, Experiment baseline, CancellationToken cancel)
    {
        Experiment[] both = [baseline, experiment];
        foreach (var variant in both) variant.RequireQuorums(options.Nodes);
        if (baseline.Name == experiment.Name) throw new ArgumentException($"--against {baseline.Name}: cannot compare it with itself");
        var whyVirtual = options.IsVirtual ? "" : options.IsImpaired ? TryImpairing() : null;
        var (text, rows) = (terminal.Text, new List<LoadResult>());
        if (whyVirtual is null)
        {
            var transport = ComparisonTransport.For(both);
            text.WriteLine($"{options.Nodes} real nodes, {Environment.ProcessorCount} cores shared with the clients, "
                + $"{transport.Description} and the log journal{(options.IsImpaired ? $"; {Impairment(isReal: true)}" : "")}");
            foreach (var variant in both) rows.AddRange(await RealLoad.RunAsync(variant, transport, options, cancel));
        }
        else
        {
            text.WriteLine($"in virtual time{whyVirtual}: {options.Nodes} nodes whose CPUs take "
                + $"{VirtualLoad.MessageCost.TotalMicroseconds:0} µs per message sent or received; {Impairment(isReal: false)}");
            foreach (var variant in both) VariantOptions.WarnOfNotSimulated(variant.Name, variant.Config, text);
            await Task.Run(() => rows.AddRange(from variant in both from count in options.Clients select Simulate(variant, count)), cancel)
                .WaitAsync(cancel);
        }

        Print(rows);
        text.WriteLine($"messages (bytes) sent per {Operation} by each role, one operation at a time in virtual time:");
        foreach (var variant in both)
            text.WriteLine($"  {variant.Name}: " + string.Join(", ", OperationCost.Of(options.Nodes, variant, options.Reads).ByRole
                .Select(r => $"{r.Key} {r.Value.Sent:0.0} ({r.Value.Bytes:0})")));
        Plot(rows);
        text.WriteLine($"throughput against latency: {options.Plot}");

        var ratio = $"{Best(experiment) / Best(baseline):0.00} times the {Operation}s per second of {baseline.Name}";
        text.WriteLine($"{experiment.Name} has {ratio}, each at its best client count");
        return $"{ratio}, {options.Nodes} {(whyVirtual is null ? "real nodes" : "nodes in virtual time")}"
            + (options.IsImpaired ? $", {Impairment(whyVirtual is null)}" : "");

        double Best(Experiment variant) => rows.Where(row => row.Name == variant.Name).Max(row => row.PerSecond);
    }

    private void Print(List<LoadResult> rows)
    {
        var table = new Table { Border = TableBorder.Ascii };
        foreach (var column in (string[])[options.Reads ? "get" : "put", "clients", "per second", "p50 ms", "p99 ms",
            "busiest node, % of a core", "busiest role, %", "messages each", "bytes each"])
            table.AddColumn(new TableColumn(column) { Alignment = table.Columns.Count > 0 ? Justify.Right : Justify.Left });
        foreach (var r in rows.OrderBy(r => r.Clients))
            table.AddRow(Markup.Escape(r.Name), $"{r.Clients}", $"{r.PerSecond:0}", $"{r.P50.TotalMilliseconds:0.00}",
                $"{r.P99.TotalMilliseconds:0.0}", $"{100 * r.BusiestNode:0}", $"{r.BusiestRole.Name} {100 * r.BusiestRole.Share:0.0}",
                $"{r.Messages:0.0}", $"{r.Bytes:0}");
        terminal.Write(table);
        foreach (var r in rows.Where(r => r.Errors is not null)) terminal.Text.WriteLine($"{r.Name}, {r.Clients} clients: {r.Errors}");
    }

    private void Plot(List<LoadResult> rows)
    {
        var plot = new LinePlot($"Latency and throughput with {string.Join(", ", options.Clients.Order())} clients",
            new LinearAxis { Title = $"{Operation}s per second", Minimum = 0, MaximumPadding = 0.05 },
            new LinearAxis { Title = "median latency, ms", Minimum = 0, MaximumPadding = 0.05 });
        foreach (var (color, variant) in rows.GroupBy(row => row.Name).Index())
            plot.Add(new LineSeries { Title = variant.Key, MarkerType = MarkerType.Circle }, color,
                variant.OrderBy(row => row.Clients).Select(row => (row.PerSecond, row.P50.TotalMilliseconds)));
        plot.Save(options.Plot);
    }

    private string Impairment(bool isReal) => isReal
        ? $"packets take {options.LinkDelay.TotalMilliseconds:0.###} ms more, and {100 * options.Loss:0.###} % of them are lost"
        : $"a message takes {(options.LinkDelay > TimeSpan.Zero ? $"{options.LinkDelay.TotalMilliseconds:0.###}" : "0.1 to 3")} ms, and "
            + $"{100 * options.Loss:0.###} % of them are lost";

    // Returns null if this system can delay and drop packets, and otherwise the reason.
    private string? TryImpairing()
    {
        try
        {
            using var network = new NodeNamespaces(1);
            network.Impair(options.LinkDelay, options.Loss);
            return null;
        }
        catch (Exception e) when (e is InvalidOperationException or Win32Exception)
        {
            return $", because this system cannot delay or drop packets ({e.Message})";
        }
    }

    private LoadResult Simulate(Experiment variant, int clients)
    {
        var delay = options.LinkDelay > TimeSpan.Zero ? options.LinkDelay : (TimeSpan?)null;
        var load = VirtualLoad.Of(options.Nodes, variant, clients, options.Reads, delay, options.Loss, batch: 1024);
        return new LoadResult(
            variant.Name, clients, load.PerSecond, load.P50, load.P99, load.Busiest, load.Role, load.Messages, load.Bytes);
    }
}
