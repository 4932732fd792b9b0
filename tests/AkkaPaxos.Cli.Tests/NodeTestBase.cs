using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>A base for tests that run a node in this process, as a cluster of one. It has the node's folder and ports.</summary>
public abstract class NodeTestBase : IDisposable
{
    // A node's process may have this setting, but not one in which others use a database's client.
    static NodeTestBase() => Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "0");

    private readonly int[] _ports = Ports.Free(2);

    protected string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose()
    {
        TestLogs.KeepAndDelete(Folder);
        GC.SuppressFinalize(this);
    }

    protected string Endpoint => $"127.0.0.1:{_ports[1]}";

    protected string Address => $"akka.tcp://akkapaxos@127.0.0.1:{_ports[0]}";

    protected string Data => Path.Combine(Folder, "data");

    /// <summary>Settings that every node of the class has.</summary>
    private protected virtual string More => "";

    /// <summary>The log of the node that ran last.</summary>
    private protected IReadOnlyList<string> LastLog { get; private set; } = [];

    /// <summary>Writes the node's configuration file.</summary>
    /// <param name="more">Further settings.</param>
    protected string Config(string more = "")
    {
        var file = Path.Combine(Folder, "node.conf");
        File.WriteAllText(file, $$"""
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "{{Address}}" }]
              data-directory = "{{Data}}"
              gateway.port = {{_ports[1]}}
              trace-slots = 100
              journal-log.segment-bytes = 1 MiB
            }
            {{More}}
            {{more}}

            """);
        return file;
    }

    /// <summary>Starts a node that must refuse to run, with exit code 2, and returns its one line of error.</summary>
    private protected async Task<string> Refusal(params string[] arguments)
    {
        var outcome = await Run(["node", "--config", Config(), .. arguments]);
        Assert.Equal(2, outcome.Code);
        return Assert.Single(outcome.ErrorLines);
    }

    private protected Task WhileNodeRuns(Func<Task> act, params string[] arguments) => WhileNodeRuns(Config(), act, arguments);

    private protected async Task WhileNodeRuns(string config, Func<Task> act, params string[] arguments)
    {
        using var stop = new CancellationTokenSource();
        var (output, error) = (new LineWriter(TestLogs.FileOf("node")), new StringWriter());
        var node = Program.Run(["node", "--config", config, .. arguments], new Terminal(Stream.Null, Stream.Null, output, error),
            stop.Token);
        using var http = new HttpClient();
        var deadline = DateTime.UtcNow.AddSeconds(60);
        while (!await IsHealthy() || !output.Lines.Any(l => l.EndsWith("node 1 is ready", StringComparison.Ordinal)))
        {
            if (node.IsCompleted) Assert.Fail($"the node ended with {await node}: {error}");
            Assert.True(DateTime.UtcNow < deadline, "the node does not become healthy");
            await Task.Delay(50);
        }
        await act();
        await stop.CancelAsync();
        Assert.Equal(0, await node);
        LastLog = [.. output.Lines];
        var log = string.Join('\n', output.Lines);
        foreach (var said in (string[])["node 1 of group default, alone", "durability is ", Address, $"http://{Endpoint}"])
            Assert.Contains(said, log);
        // On a busy machine the disk may be late, which the log reports as an error.
        Assert.DoesNotContain(output.Lines, l => l.Contains(" ERROR ") && !l.Contains(" has not answered for "));
        Assert.Equal("", error.ToString());

        async Task<bool> IsHealthy()
        {
            try
            {
                using var response = await http.GetAsync($"http://{Endpoint}/health");
                return response.IsSuccessStatusCode;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }
    }
}
