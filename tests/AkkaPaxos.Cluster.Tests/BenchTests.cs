using System.CommandLine;
using System.Globalization;
using AkkaPaxos.Benchmarks;
using AkkaPaxos.Benchmarks.Service;
using AkkaPaxos.Benchmarks.Tenfold;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// scripts/bench and scripts/soak: what they make of their options and figures, and that nothing that they start outlives them.
/// </summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
[Trait("Guards", "benchmarks")]
public class BenchTests : RealProcesses
{
    [Fact]
    public void The_median_of_an_odd_number_is_in_the_middle_and_of_an_even_one_between_the_two_there()
    {
        Assert.Equal(new Spread(3, 1, 10), Spread.Of([10, 1, 3]));
        Assert.Equal(new Spread(2.5, 1, 10), Spread.Of([10, 1, 3, 2]));
        Assert.Null(Spread.Of([]));
    }

    [Fact]
    public void Ratios_are_of_the_figures_of_the_same_round_and_rounds_without_either_do_not_count()
    {
        // Rounds that differ by ten times, in which both differ alike.
        Assert.Equal(new Spread(2, 2, 2), Spread.OfRatios([200, 20, 2], [100, 10, 1]));
        Assert.Equal(new Spread(3, 2, 4), Spread.OfRatios([2, 4, null, 5, 7], [1, 1, 1, null, 0]));
        Assert.Null(Spread.OfRatios([1], [0]));
    }

    [Theory]
    [InlineData("", "1,64,256", "put,get", 5)]
    [InlineData("--clients 2,8 --op get --rounds 3", "2,8", "get", 3)]
    [InlineData("--embedded", "256", "put,get", 5)]
    [InlineData("--embedded --clients 4", "4", "put,get", 5)]
    [InlineData("--grpc", "1,256", "put,get,put-watched,put-idle", 5)]
    [InlineData("--grpc --op put-told,get-follower", "1,256", "put-told,get-follower", 5)]
    [InlineData("--plot x.svg", "1,2,4,8,16,32,64,128,256,512,1024", "put", 5)]
    [InlineData("--plot x.svg --clients 1,16 --op get", "1,16", "get", 5)]
    [InlineData("--smoke --rounds 7", "64", "put,get", 1)]
    public async Task Options_say_what_is_measured(string line, string clients, string ops, int rounds)
    {
        Options? options = null;
        var command = new RootCommand();
        Options.AddTo(command, (read, _) =>
        {
            options = read;
            return Task.FromResult(0);
        });
        Assert.Equal(0, await command.Parse(line).InvokeAsync());
        Assert.Equal((clients, ops, rounds), (string.Join(',', options!.Clients), string.Join(',', options.Ops), options.Rounds));
    }

    [Theory]
    [InlineData("--clients 1,x", "--clients: 1,x is not a comma-separated list of integers from 1 to 100000")]
    [InlineData("--op delete", "--op: delete is not put, get or put,get")]
    [InlineData("--rounds 0", "--rounds: 0 is not an integer from 1 to 1000")]
    [InlineData("--plot /no/such/x.svg", "--plot: the directory of /no/such/x.svg does not exist")]
    [InlineData("--embedded --against HEAD", "--embedded and --against cannot be combined")]
    [InlineData("--op put-idle", "--op: put-idle is not put, get or put,get")]
    [InlineData("--grpc --op get-follower --nodes 1", "--op get-follower requires a follower: use --nodes 2 or more")]
    [InlineData("--grpc --against HEAD", "--grpc and --against cannot be combined")]
    public void What_options_cannot_be_is_said(string line, string error)
    {
        var command = new RootCommand();
        Options.AddTo(command, (_, _) => Task.FromResult(0));
        Assert.Equal([error], command.Parse(line).Errors.Select(e => e.Message));
    }

    [Theory]
    [InlineData(1, 15, 100, 1500, false)]
    [InlineData(1, 16, 100, 100, true)]
    [InlineData(1, 10, 100, 1600, true)]
    [InlineData(0.001, 0.5, -2, 300, false)] // the figures at N are noise
    [InlineData(0.001, 7.8, 0, 0, true)]
    public void Tenfold_fails_if_CPU_time_or_memory_grows_more_than_15_times(
        double smallCpu, double largeCpu, double smallMiB, double largeMiB, bool fails) =>
        Assert.Equal(fails, new Increase(new(smallCpu, smallMiB), new(largeCpu, largeMiB)).IsTooSteep);

    [Fact]
    public void Score_table_shows_medians_and_ratios_within_each_round()
    {
        var table = new ScoreTable(("native", "etcd"), ("jit", "etcd"));
        foreach (var (round, jit, etcd) in ((int, double, double)[])[(1, 3000, 1000), (2, 400, 200), (3, 2000, 500)])
        {
            table.Add("puts/s", "jit", round, jit);
            table.Add("puts/s", "etcd", round, etcd);
        }
        table.Add("start, s", "jit", 2, 1.234);
        var text = new StringWriter { NewLine = "\n" };
        table.Print(["native", "jit", "etcd"], text);
        Assert.Equal("""

            | | jit | jit / etcd | etcd |
            |---|---:|---:|---:|
            | puts/s | 2,000 | 3.00 (2.00-4.00) | 500 |
            | start, s | 1.23 |  |  |

            """, text.ToString());
    }

    [Fact]
    public void Score_table_names_a_section_once_and_has_the_ratio_of_two_systems_last()
    {
        var table = ScoreTable.Against("theirs", ["ours", "theirs"]);
        foreach (var (system, figure) in ((string, double)[])[("ours", 3), ("theirs", 2)])
        {
            table.Add(new("p50", "reads", "N1"), system, 1, figure);
            table.Add(new("p99", "reads"), system, 1, figure);
            table.Add(new("p50", "writes"), system, 1, figure);
            table.Add("not measured", system, 1, null);
        }
        var text = new StringWriter { NewLine = "\n" };
        table.Print(["ours", "theirs"], text);
        Assert.Equal("""

            | | ours | theirs | ratio |
            |---|---:|---:|---:|
            | **reads**: p50 | 3.0 | 2.0 | 1.50 |
            | p99 | 3.00 | 2.00 | 1.50 |
            | **writes**: p50 | 3.00 | 2.00 | 1.50 |

            """, text.ToString());
    }

    [Fact]
    public async Task Systems_take_turns_in_an_order_that_reverses_each_round()
    {
        List<string> turns = [];
        await new Alternation().RunAsync([new FakeSystem("a"), new("b")], 3, (system, round) =>
        {
            turns.Add($"{system.Name}{round}");
            return Task.CompletedTask;
        }, default);
        Assert.Equal(["a1", "b1", "b2", "a2", "a3", "b3"], turns);
    }

    [Fact]
    public async Task Turn_waits_for_the_background_work_of_the_previous_system_and_does_not_count_it_as_waiting()
    {
        FakeSystem[] systems = [new("a"), new("b")];
        var alternation = new Alternation();
        await alternation.OnceAsync(systems, system =>
        {
            system.BusyReadings = system == systems[0] ? 2 : 0;
            return Task.CompletedTask;
        }, default);
        Assert.Equal(0, systems[0].BusyReadings);
        Assert.Contains(" used 0.0 % ", alternation.Summary);
    }

    [Theory]
    [InlineData("--columns 4,8 --columns standbys,default,plain,one-server", null)]
    [InlineData("--columns 4 --columns 4,0",
        "--columns: 4,0 is not a list of standbys, one-server, default, plain and numbers of groups from 1 to 1024")]
    [InlineData("--against HEAD --rounds 1", null)]
    [InlineData("--against HEAD --columns 4", "--against cannot be combined with --only, --columns or --plot")]
    public void Service_columns_are_accepted_or_rejected(string line, string? error)
    {
        var command = new RootCommand();
        ServiceCommand.AddTo(command);
        Assert.Equal(error, command.Parse($"service {line}").Errors.SingleOrDefault()?.Message);
    }

    [Theory]
    [InlineData("--rows idle,get --seconds 0.5", "idle,get-1,get-64,get-256 for 0.5")]
    [InlineData("--rows put-1m", "put-1m for 1.5")]
    [InlineData("--rows real-put", "real-put for 1.5")]
    [InlineData("--rows real",
        "real-first-puts,real-put,real-put-1000-connections,real-get,real-update,real-steady,real-check-perf for 1.5")]
    [InlineData("--rows put-2", "--rows: put-2 is not a list of rows")]
    [InlineData("--seconds NaN", "--seconds: NaN is not a number from 0.1 to 3600")]
    public async Task Scorecard_options_select_rows_or_are_rejected(string line, string expected)
    {
        var (command, selected) = (new RootCommand(), "");
        ScorecardOptions.AddTo(command, (options, _) =>
        {
            selected = FormattableString.Invariant($"{string.Join(',', options.Rows)} for {options.Seconds}");
            return Task.FromResult(0);
        });
        var parsed = command.Parse($"etcd {line}");
        if (parsed.Errors.Count == 0) await parsed.InvokeAsync();
        Assert.Equal(expected, parsed.Errors.SingleOrDefault()?.Message ?? selected);
    }

    [Theory]
    [InlineData("before", "--only: unknown system other; expected one of native, jit, before, etcd, dotnext")]
    [InlineData("native", "--against: native is the name of another system; rename the file or directory")]
    public async Task Scorecard_names_a_native_executable_after_its_file(string name, string error)
    {
        var executable = Path.Combine(Directory.CreateDirectory(Folder).FullName, name);
        File.WriteAllText(executable, "");
        var options = new ScorecardOptions(["start"], ["other"], 1, 1, 0, 1, 1, executable, Folder);
        var thrown = await Assert.ThrowsAnyAsync<Exception>(() => Scorecard.Run(options, TextWriter.Null, TextWriter.Null, default));
        Assert.Equal(error, thrown.Message);
    }

    [Trait("Cost", "full")]
    [FactWithH2Load]
    public async Task Scorecard_measures_each_selected_row()
    {
        var output = new StringWriter();
        var options = new ScorecardOptions(["start", "pages", "put-64k", "failover", "restart"], ["jit"], 1, 3, 0, 1000, 1, null, Folder);
        Assert.True(await Scorecard.Run(options, output, TextWriter.Null, default) == 0, output.ToString());
        var figures = output.ToString().Split('\n').Where(line => line.StartsWith("| ", StringComparison.Ordinal)).Skip(1)
            .Select(line => double.Parse(line.Split('|')[2], CultureInfo.InvariantCulture)).ToList();
        Assert.Equal(5, figures.Count);
        Assert.All(figures, figure => Assert.True(figure > 0, output.ToString()));
    }

    [Trait("Cost", "full")]
    [FactWithClientv3]
    public async Task Scorecard_measures_workloads_of_the_Go_client()
    {
        var output = new StringWriter();
        var options = new ScorecardOptions(["real-get", "real-update", "real-steady"], ["jit"], 1, 0.1, 0, 1, 1, null, Folder);
        Assert.True(await Scorecard.Run(options, output, TextWriter.Null, default) == 0, output.ToString());
        var rows = output.ToString().Split('\n').Where(line => line.StartsWith("| ", StringComparison.Ordinal)).Skip(1)
            .Select(line => line.Split('|')).ToList();
        Assert.Equal(5 + 5 + 4, rows.Count); // a steady load has no requests/s
        Assert.Equal(["**reads of 20,000 keys**: requests/s", "CPU per request, µs", "p99 latency, ms", "p99.9 latency, ms",
            "peak memory, MB"], rows.Take(5).Select(cells => cells[1].Trim()));
        Assert.All(rows, cells => Assert.True(double.Parse(cells[2], CultureInfo.InvariantCulture) > 0, output.ToString()));
    }

    [Theory]
    [InlineData("PASS: Throughput is 14000 writes/s\nPASS", 14000.0, 0L, "")]
    [InlineData("FAIL: ERROR(busy (a)) -> 3\nFAIL: ERROR(b) -> 4\nFAIL: Throughput too low: 900 writes/s\nFAIL", 900.0, 7L, "busy (a)")]
    public void Check_perf_reports_throughput_and_failed_requests(string output, double perSecond, long failed, string firstError) =>
        Assert.Equal((perSecond, failed, firstError), CheckPerf.Parse(new ToolRun(1, output, "")));

    [Fact]
    public void Growth_plot_names_each_step_contender_and_rate()
    {
        var file = Path.Combine(Folder, "keys.svg");

        Growth.Draw("keys", [new("few", "ours", 1234, 1, 2, 0), new("many", "ours", 567, 1, 2, 0), new("few", "etcd", 0, 1, 2, 9)], file);

        Assert.All((string[])["few", "many", "ours", "etcd", "1,234", "567"], text => Assert.Contains($">{text}<", File.ReadAllText(file)));
    }

    [Fact]
    public void A_soak_names_what_has_grown_and_takes_no_wait_for_other_programs_for_it()
    {
        var tenth = new Footprint(200_000, 10_000, Disk: 100, Memory: 100, Restart: 2, RestartCpu: 3);
        Assert.Empty((tenth with { Disk = 150, Memory = 90, Restart = 20, RestartCpu = 3.1 }).GrownSince(tenth, 1.5));
        Assert.Equal(
            ["a node's disk: 1.6 times its value after 200,000 commands", "a node's memory: 2.0 times its value after 200,000 commands",
                "a node's restart: 2.0 times its value after 200,000 commands"],
            (tenth with { Disk = 160, Memory = 200, Restart = 5, RestartCpu = 6 }).GrownSince(tenth, 1.5));
        Assert.Equal(["a node's live heap: 1.31 times its value after 200,000 commands"],
            (tenth with { Heap = 131 }).GrownSince(tenth with { Heap = 100 }, 1.3));
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task Told_to_stop_it_ends_the_nodes_that_it_has_started()
    {
        string[] arguments = [typeof(Options).Assembly.Location, "--only", "akkapaxos", "--smoke", "--directory", Folder];
        using var bench = Programs.Start(".", ["sh", "-c", "exec \"$@\" 2>&1", "sh", "dotnet", .. arguments]);
        bench.Timeout = 2 * Patience;
        await bench.ReadUntilAsync(line => line.Contains("cold", StringComparison.Ordinal));
        Assert.Equal(3, Nodes().Count);
        Assert.Equal(143, await bench.StopAsync());
        Assert.Empty(Nodes());
    }

    /// <summary>Uses an hour of CPU time before each of its next <see cref="BusyReadings"/>.</summary>
    private sealed class FakeSystem(string name) : IRunningSystem
    {
        private TimeSpan _cpu;

        public string Name => name;

        public int BusyReadings { get; set; }

        public TimeSpan Cpu()
        {
            if (BusyReadings == 0) return _cpu;
            BusyReadings--;
            return _cpu += TimeSpan.FromHours(1);
        }
    }

    private sealed class FactWithH2LoadAttribute : FactAttribute
    {
        public FactWithH2LoadAttribute() => Skip = H2Load.Missing;
    }

    /// <summary>The processes whose command line names a file in this test's folder.</summary>
    private List<int> Nodes() =>
    [
        .. Directory.GetDirectories("/proc").Select(Path.GetFileName).Where(name => int.TryParse(name, out _))
        .Select(name => int.Parse(name!)).Where(id =>
        {
            try
            {
                var line = File.ReadAllText($"/proc/{id}/cmdline");
                return line.Contains(Path.Combine(Folder, "akkapaxos"), StringComparison.Ordinal)
                    && line.Contains("AkkaPaxos.Cli.dll", StringComparison.Ordinal);
            }
            catch (IOException)
            {
                return false; // it has just ended
            }
        }),
    ];
}
