using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Simulation;
using ScottPlot;
using ScottPlot.TickGenerators;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>
/// Several who want to lead refuse each other in turn (the livelock of Basic Paxos). How long that lasts, by what they do about it: the
/// time from the first Prepare until something is chosen and told, over many seeds. A message takes 0.1 to 3 ms, and all begin within 4 ms,
/// each in the midst of the others' two phases.
/// </summary>
internal static class Duel
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);
    private static readonly NodeId[] Nodes = [new(1), new(2), new(3), new(4), new(5)];

    /// <summary>What they do, by name.</summary>
    public static IReadOnlyList<(string Name, Func<int, int, TimeSpan?> Run)> Ways { get; } =
    [
        ("retries immediately", (seed, leaders) => Proposers(seed, leaders, "retry { min = 1us, max = 1us }")),
        ("uses randomized exponential backoff", (seed, leaders) => Proposers(seed, leaders, "")),
        ("monitors the winner", Leaders),
    ];

    /// <summary>Runs all ways, prints a table and draws which share is decided after which time.</summary>
    /// <param name="first">The first seed.</param>
    /// <param name="runs">How many there are.</param>
    /// <param name="file">The SVG to write.</param>
    /// <param name="text">Where the table goes.</param>
    public static void Compare(int first, int runs, string file, TextWriter text)
    {
        var plot = new Plot();
        text.WriteLine($"time until a value is chosen, in ms, over {runs} seeds starting at {first}");
        text.WriteLine($"leaders  {"a preempted leader",-36} {"median",8} {"99 %",8} {"longest",8}  not within 10 s");
        foreach (var leaders in new[] { 2, 5 })
            foreach (var (way, (name, run)) in Ways.Index())
            {
                var times = new double?[runs];
                Parallel.For(0, runs, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
                    i => times[i] = run(unchecked(first + i), leaders)?.TotalMilliseconds);
                var decided = times.OfType<double>().Order().ToList();
                string At(double share) => (int)Math.Ceiling(share * runs) - 1 is var i && i < decided.Count
                    ? decided[i].ToString("#,0.0", CultureInfo.InvariantCulture) : "-";
                text.WriteLine($"{leaders,7}  {name,-36} {At(0.5),8} {At(0.99),8} {At(1),8}  {runs - decided.Count}");
                // A point for each half percent is as good as all of them.
                var points = Enumerable.Range(1, decided.Count).Where(n => n * 200 / runs > (n - 1) * 200 / runs)
                    .Select(n => (At: decided[n - 1], Share: 100.0 * n / runs)).ToList();
                if (points.Count > 0) points.Add((Limit.TotalMilliseconds, points[^1].Share));
                var line = plot.Add.Scatter(points.Select(p => Math.Log10(p.At)).ToArray(), points.Select(p => p.Share).ToArray());
                (line.LegendText, line.MarkerSize, line.LineWidth, line.ConnectStyle) =
                    ($"{leaders} leaders: {name}", 0, 2, ConnectStyle.StepHorizontal);
                (line.Color, line.LinePattern) =
                    (new ScottPlot.Palettes.Category10().GetColor(way), leaders == 2 ? LinePattern.Dotted : LinePattern.Solid);
            }
        plot.Title("Dueling leaders: share of runs that have chosen a value");
        plot.XLabel("ms since the first leader started");
        plot.YLabel("%");
        var ticks = new NumericManual();
        foreach (var time in (double[])[5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10000])
            ticks.AddMajor(Math.Log10(time), time.ToString("#,0", CultureInfo.InvariantCulture));
        plot.Axes.Bottom.TickGenerator = ticks;
        plot.Axes.SetLimits(Math.Log10(3), 4, 0, 102);
        plot.ShowLegend(Alignment.LowerRight);
        plot.SaveSvg(file, 900, 500);
    }

    // Single-decree Paxos, as the livelock is described. Actors of one system, whose messages take as long as any.
    private static TimeSpan? Proposers(int seed, int leaders, string settings)
    {
        var synod = new SynodSettings(ConfigurationFactory.ParseString($"akkapaxos.synod {{ {settings} }}")
            .WithFallback(PaxosSettings.DefaultConfig()).GetConfig("akkapaxos.synod"));
        var network = new SteppingNetwork();
        network.AddNode("all", start =>
        {
            var peers = new SynodPeers([Nodes[0]], Nodes[..leaders], Nodes, [Nodes[0]], (role, id) => start.Peer("all", NameOf(role, id)));
            return Enum.GetValues<SynodRole>()
                .SelectMany(role => peers.In(role).Select(id => new SimulatedRole(NameOf(role, id), Props.Create(
                role switch
                {
                    SynodRole.Client => typeof(Synod.Client),
                    SynodRole.Proposer =>
                    typeof(Proposer),
                    SynodRole.Acceptor => typeof(Synod.Acceptor),
                    _ => typeof(Learner)
                },
                new SynodContext(id, "duel", peers, synod, unchecked(seed * 31 + id.Value))))));
        }, holdOwnMessages: true);
        return Run(network, seed, leaders, who => network.Tell("all", NameOf(SynodRole.Proposer, who), new Synod.Request($"V{who}")),
            message => message is Synod.Response);
    }

    private static string NameOf(SynodRole role, NodeId id) => $"{SynodLink.Name(role)}{id}";

    // Multi-Paxos' leaders.
    private static TimeSpan? Leaders(int seed, int leaders)
    {
        var (network, founding, settings) = (new SteppingNetwork(), MultiPaxosNode.Founding(Nodes.Length), MultiPaxosNode.Settings());
        foreach (var id in Nodes)
            network.AddNode($"n{id}",
                start => MultiPaxosNode.Roles(start, id.Value, founding, settings, () => new Kv.KvStateMachine(), seed));
        network.AddClient("c");
        return Run(network, seed, leaders, who =>
        {
            network.Ask($"n{who}", "leader", MultiPaxos.Lead.InsteadOfAnybody);
            network.Send("c", $"n{who}", "replica", new MultiPaxos.Request([new Command(0, who.Value, 1, default)]));
        }, message => message is Decision);
    }

    private static TimeSpan? Run(SteppingNetwork network, int seed, int leaders, Action<NodeId> begin, Func<object, bool> tells)
    {
        var (random, known, told) = (new Random(seed), 0L, (TimeSpan?)null);
        network.Happened += what => told ??= what is MessageLeft left && tells(left.Message.Message) ? left.At : null;
        var beginnings = new Queue<(TimeSpan At,
            NodeId Who)>(Nodes[..leaders].Select(
                who => (who == Nodes[0] ? TimeSpan.Zero : TimeSpan.FromMilliseconds(4) * random.NextDouble(), who)).OrderBy(b => b.Item1));
        while (told is null && network.Now < Limit)
        {
            while (beginnings.TryPeek(out var next) && next.At <= network.Now) begin(beginnings.Dequeue().Who);
            foreach (var message in network.InFlight.Where(m => m.Id > known))
            {
                network.Delay(message.Id, TimeSpan.FromMilliseconds(0.1 + 2.9 * random.NextDouble()));
                known = message.Id;
            }
            var at = network.InFlight.Select(m => m.NotBefore).Concat(network.Timers.Select(t => t.Due))
                .Append(beginnings.TryPeek(out var later) ? later.At : Limit).Min();
            network.Advance(at - network.Now);
        }
        return told;
    }
}
