using System.Diagnostics;
using System.Text.Json;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>Nodes that are processes of this program, the leader's with the callers in it.</summary>
internal sealed class EmbeddedContender : Contender
{
    private readonly string _name, _durability;
    private readonly Func<string, int, IReadOnlyList<string[]>> _commands;
    private readonly Dictionary<Process, ChildProcess> _hosts = [];
    private string _folder = "";

    /// <param name="name">What it is called.</param>
    /// <param name="durability">What is durable.</param>
    /// <param name="commands">By folder and number of nodes: this program's arguments for each node.</param>
    private EmbeddedContender(string name, string durability, Func<string, int, IReadOnlyList<string[]>> commands) =>
        (_name, _durability, _commands) = (name, durability, commands);

    private bool HasTemplateSettings { get; init; }

    /// <summary>Ours.</summary>
    public static EmbeddedContender AkkaPaxos(string name, IReadOnlyList<string> settings) => new(
        name, "durable: each node verifies at startup that its stores sync each write, and otherwise refuses to start",
        (folder, nodes) =>
        {
            using var files = new LocalCluster(nodes, folder);
            return [.. files.Nodes.Select(n => (string[])["host", "akkapaxos", n.ConfigFile, .. settings])];
        });

    /// <summary>DotNext's.</summary>
    public static EmbeddedContender DotNext(bool flush) => new(
        flush ? "dotnext-flushed" : "dotnext",
        flush
            ? "DotNext.AspNetCore.Cluster 6.12.0, durable: a follower flushes its log before it replies (our addition), and the leader "
                + "before it commits"
            : "DotNext.AspNetCore.Cluster 6.12.0 with defaults, durable on the leader only: a follower replies before flushing its log",
        (folder, nodes) =>
        {
            var ports = string.Join(',', LocalPorts.Free(nodes));
            return [.. Enumerable.Range(0, nodes)
                .Select(i => (string[])["host", "dotnext", ports, $"{i}", Path.Combine(folder, $"dotnext{i}"),
                    flush ? "flush" : "as-it-comes"])];
        });

    /// <summary>Services whose keys are entities. Started again on its folder, it is the same cluster.</summary>
    /// <param name="kind">Where the entities are: <c>memory</c>, <c>disk</c> or <c>placed</c> for ours, or <c>sharding</c>.</param>
    /// <param name="groups">The number of groups or shards.</param>
    public static EmbeddedContender Entities(string kind, int groups)
    {
        string? ports = null;
        return new($"entities ({kind})", "durable", (folder, nodes) =>
        {
            ports ??= string.Join(',', LocalPorts.Free(nodes));
            return [.. Enumerable.Range(0, nodes).Select(i => (string[])["host", "entities", ports, $"{i}", folder, kind, $"{groups}"])];
        })
        { HasTemplateSettings = true };
    }

    /// <summary>Writes each key once.</summary>
    public async Task Fill(int keys, int bytes, CancellationToken cancel) =>
        await Ask<bool>(await FindLeader(cancel), $"fill {keys} {bytes}", cancel);

    /// <summary>Reads a key, linearizably.</summary>
    public async Task Read(int key, CancellationToken cancel) => await Ask<bool>(await FindLeader(cancel), $"read {key}", cancel);

    /// <summary>Measures while the last node, which must not be the callers', gets SIGKILL after a second.</summary>
    public async Task<Figures> MeasureOverKill(Work work, CancellationToken cancel)
    {
        var figures = Ask<Figures>(await FindLeader(cancel), JsonSerializer.Serialize(work with { WarmUp = 0 }), cancel);
        await Task.Delay(TimeSpan.FromSeconds(1), cancel);
        Kill(Processes[^1]);
        return await figures;
    }

    /// <inheritdoc/>
    public override string Allocations => "callers and nodes together";

    /// <inheritdoc/>
    public override async Task Start(string folder, int nodes, CancellationToken cancel)
    {
        (_folder, Durability) = (folder, $"{_name}: {_durability}");
        foreach (var (i, arguments) in _commands(folder, nodes).Index())
        {
            string[] line = ["dotnet", typeof(EmbeddedContender).Assembly.Location, .. arguments];
            // The service template's runtime settings differ from this program's only in this one.
            var host = Programs.Start(".", ["/bin/sh", "-c", "exec \"$@\" 2>>\"$0\"", Log(i), .. line],
                HasTemplateSettings ? [("DOTNET_GCConserveMemory", "0")] : []);
            host.Timeout = Timeout.InfiniteTimeSpan;
            _hosts[Own(host.Process)] = host;
        }
        await FindLeader(cancel);
    }

    /// <inheritdoc/>
    public override async Task<Figures> Measure(Work work, CancellationToken cancel)
    {
        if (work.WarmUp > 0)
            await Ask<Figures>(await FindLeader(cancel), JsonSerializer.Serialize(work with { Seconds = work.WarmUp, WarmUp = 0 }), cancel);
        var leader = await FindLeader(cancel);
        var (before, cpu) = (await Allocated(cancel), Cpu());
        var figures = await Ask<Figures>(leader, JsonSerializer.Serialize(work with { WarmUp = 0 }), cancel);
        return figures with
        {
            NodeMicros = figures.Operations > 0 ? (Cpu() - cpu).TotalMicroseconds / figures.Operations : null,
            AllocatedBytes = figures.Operations > 0
            ? Math.Round((await Allocated(cancel) - before) / (double)figures.Operations) : null
        };
    }

    private string Log(int i) => Path.Combine(_folder, $"host{i + 1}.log");

    private async Task<Process> FindLeader(CancellationToken cancel)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < TimeSpan.FromSeconds(60); await Task.Delay(50, cancel))
            foreach (var (i, process) in Processes.Index())
            {
                if (process.HasExited) throw new InvalidOperationException($"{_name}: node {i + 1} exited: {Started.LastLine(Log(i))}");
                if (await Ask<bool>(process, "leads", cancel)) return process;
            }
        throw new TimeoutException($"{_name}: no leader within 60 s; logs are in {_folder}");
    }

    private async Task<long> Allocated(CancellationToken cancel)
    {
        var sum = 0L;
        foreach (var process in Processes) sum += await Ask<long>(process, "allocated", cancel);
        return sum;
    }

    private async Task<T> Ask<T>(Process process, string question, CancellationToken cancel)
    {
        var host = _hosts[process];
        await host.Input.WriteLineAsync(question.AsMemory(), cancel);
        try
        {
            return JsonSerializer.Deserialize<T>(await host.ReadLineAsync().WaitAsync(cancel))!;
        }
        catch (IOException e)
        {
            throw new InvalidOperationException($"{_name}: a node exited during a request", e);
        }
    }
}
