using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Benchmarks;

/// <summary>A request to a node process.</summary>
[JsonDerivedType(typeof(Start), "start"), JsonDerivedType(typeof(IsCaller), "is-caller")]
[JsonDerivedType(typeof(Load), "load"), JsonDerivedType(typeof(Snapshots), "snapshots")]
internal abstract record Request
{
    /// <summary>The first request. It is answered when the node serves calls.</summary>
    /// <param name="Store">The data directory, or a silo's connection string.</param>
    public sealed record Start(string Kind, int Id, int[] Ports, string Store) : Request;

    /// <summary>Asks whether the callers belong in this process: it is the leader, or the silo with the grains.</summary>
    public sealed record IsCaller : Request;

    /// <summary>Runs callers, and returns their <see cref="Figures"/>.</summary>
    public sealed record Load(string Contender, int Clients, double Seconds) : Request;

    /// <summary>Returns the rounds of <see cref="SnapshotPause"/>.</summary>
    public sealed record Snapshots(Options Options) : Request;
}

/// <summary>The node inside a node process.</summary>
internal interface INode
{
    Task<object> AnswerAsync(Request request);
}

/// <summary>A child process with one node. Requests and answers are lines of JSON on its standard input and output.</summary>
internal sealed class NodeProcess
{
    public const string Argument = "--node";

    // Far above the longest measurement.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(3);

    private readonly string _name;
    private readonly ChildProcess _child;

    private NodeProcess(string name)
    {
        _name = name;
        _child = Programs.Start(".", ["dotnet", typeof(NodeProcess).Assembly.Location, Argument]);
        Started.Add(_child.Process);
    }

    public Process Process => _child.Process;

    /// <summary>Starts one process per port, and waits until all serve calls.</summary>
    public static Task<NodeProcess[]> StartClusterAsync(
        string kind, int[] ports, Func<int, string> store, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(1, ports.Length).Select(async id =>
        {
            var node = new NodeProcess($"{kind} node {id}");
            await node.AskAsync<bool>(new Request.Start(kind, id, ports, store(id)), cancellationToken);
            return node;
        }));

    /// <summary>The child's side: answers requests until its standard input ends.</summary>
    /// <remarks>It blocks the main thread, because a pool thread that waits for input would be missing from the measurement.</remarks>
    public static int Serve()
    {
        var answers = Console.Out;
        Console.SetOut(Console.Error); // for logs
        try
        {
            var start = (Request.Start)Read()!;
            var node = Wait(start.Kind switch
            {
                OrleansNode.Kind or Transfers.Transactions => OrleansNode.StartAsync(start),
                Transfers.Messages => EntityWallets.StartAsync(start),
                _ => SeatsNode.StartAsync(start),
            });
            answers.WriteLine("true");
            while (Read() is { } request) answers.WriteLine(JsonSerializer.Serialize(Wait(node.AnswerAsync(request))));
            return 0;
        }
        catch (Exception e)
        {
            Console.Error.WriteLine(Program.OneLine(e.Message));
            return 1;
        }

        static T Wait<T>(Task<T> task) => task.GetAwaiter().GetResult();
        static Request? Read() => Console.ReadLine() is { } line ? JsonSerializer.Deserialize<Request>(line) : null;
    }

    public async Task<T> AskAsync<T>(Request request, CancellationToken cancellationToken)
    {
        _child.Timeout = request is Request.Start ? StartTimeout : AnswerTimeout;
        try
        {
            await _child.Input.WriteLineAsync(JsonSerializer.Serialize(request));
            return JsonSerializer.Deserialize<T>(await _child.ReadLineAsync().WaitAsync(cancellationToken))!;
        }
        catch (TimeoutException)
        {
            _child.Kill();
            var (_, _, log) = await _child.ReadToEndAsync();
            var minutes = _child.Timeout.TotalMinutes;
            throw new TimeoutException($"{_name} did not answer within {minutes} minutes; it last logged: {LastLine(log)}");
        }
        catch (IOException)
        {
            var (code, _, log) = await _child.ReadToEndAsync().WaitAsync(cancellationToken);
            throw new IOException($"{_name} exited with code {code}: {LastLine(log)}");
        }

        static string LastLine(string log) => log.Split('\n', StringSplitOptions.RemoveEmptyEntries).LastOrDefault("no output");
    }
}
