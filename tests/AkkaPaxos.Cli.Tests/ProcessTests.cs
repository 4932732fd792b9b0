using System.Diagnostics;
using System.Net;
using System.Text;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Journal;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli.Tests;

/// <summary>
/// Runs the program as a process of its own, for what a command line in this process cannot have: raw arguments, standard input, signals.
/// </summary>
[Trait("Cost", "process")]
public sealed class ProcessTests : NodeTestBase
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>Starts a shell that becomes the program.</summary>
    /// <param name="line">The shell's command: <c>exec "$@"</c>, which becomes the program with its arguments.</param>
    /// <param name="arguments">The program's arguments.</param>
    private static ChildProcess Start(string line, params string[] arguments) =>
        Programs.Start(".", ["/bin/sh", "-c", line, "sh", .. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), .. arguments]);

    private static async Task<(int Code, string Output, string Error)> End(ChildProcess process)
    {
        using (process) return await process.ReadToEndAsync();
    }

    [Fact]
    public async Task Keys_and_values_are_stored_with_the_bytes_that_they_were_given_in()
    {
        var node = new FakeNode();
        await using var gateway =
            await HttpGateway.StartAsync(node, new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0")));
        var ended = await End(Start("""exec "$@" "$(printf 'k\377')" "$(printf '\303v\357\277\275')" """,
            "put", "--endpoints", gateway.Address["http://".Length..]));
        Assert.Equal((0, "OK\n", ""), (ended.Code, ended.Output, ended.Error));
        var stored = Assert.Single(KvOperations.Decode(node.Machine.Query(KvOperations.Encode(
            new RangeRequest { Key = KvOperations.FromKey, RangeEnd = KvOperations.FromKey }))).ResponseRange.Kvs);
        Assert.Equal([(byte)'k', 0xff], stored.Key.ToByteArray());
        Assert.Equal([0xc3, (byte)'v', 0xef, 0xbf, 0xbd], stored.Value.ToByteArray());
    }

    [Theory]
    [InlineData("put", "k")]
    [FullData("txn")]
    public async Task Standard_input_that_is_empty_is_wrong_usage(params string[] command)
    {
        var ended = await End(Start("exec \"$@\" </dev/null", [.. command, "--endpoints", KvCommandTests.ClosedEndpoint()]));
        Assert.Equal((2, ""), (ended.Code, ended.Output));
        Assert.Contains("standard input, which is empty", ended.Error);
    }

    [Fact]
    public async Task Bench_says_in_a_line_that_nobody_is_there()
    {
        // Akka would log each failed connection on standard output, with a stack trace.
        var ended = await End(Start(
            "exec \"$@\"", "bench", "--contact-points", $"akka.tcp://akkapaxos@{KvCommandTests.ClosedEndpoint()}",
            "--command-timeout", "3s"));
        Assert.Equal((1, ""), (ended.Code, ended.Output));
        Assert.Equal("akkapaxos: the first writes were not acknowledged within 3 s (--command-timeout)\n", ended.Error);
    }

    [Fact]
    public async Task A_command_that_waits_for_input_ends_when_it_is_told_to()
    {
        using var process = Start("sleep 60 | (echo reads; exec \"$@\")", "put", "k");
        Assert.Equal("reads", await process.ReadLineAsync());
        // The shell waits for the pipe; its child is the program.
        var child = "";
        for (var waited = Stopwatch.StartNew(); child.Length == 0 && waited.Elapsed < Patience; await Task.Delay(50))
            child = Children(process.Process.Id)
                .FirstOrDefault(c => File.ReadAllText($"/proc/{c}/cmdline").Contains("AkkaPaxos.Cli.dll")) ?? "";
        using var program = Process.GetProcessById(int.Parse(child));
        Programs.Signal("TERM", program.Id);
        using var patience = new CancellationTokenSource(Patience);
        await program.WaitForExitAsync(patience.Token);
        foreach (var left in Children(process.Process.Id)) Process.GetProcessById(int.Parse(left)).Kill();
        await End(process);

        static string[] Children(int of) =>
            File.ReadAllText($"/proc/{of}/task/{of}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    // The tests may run where signals are ignored, and a signal that is ignored at a node's start stays so.
    private const string HearsSignals = "exec env --default-signal=HUP,INT,TERM \"$@\"";

    /// <summary>
    /// The first line of a node's log comes while it starts, and the last one when it serves. Other tests stop a node that serves by
    /// SIGTERM and by SIGHUP.
    /// </summary>
    [Theory]
    [InlineData("INT", "node 1 of group default")]
    [FullData("INT", "node 1 is ready")]
    [FullData("TERM", "node 1 of group default")]
    [FullData("TERM", "node 1 is ready")]
    [FullData("HUP", "node 1 of group default")]
    [FullData("HUP", "node 1 is ready")]
    public async Task A_node_that_is_told_to_stop_while_it_starts_or_serves_leaves(string signal, string said)
    {
        using var process = Start(HearsSignals, "node", "--config", Config());
        await process.ReadUntilAsync(line => line.Contains(said));
        process.Signal(signal);
        await Leaves(process);
    }

    private static async Task Leaves(ChildProcess process)
    {
        var ended = await End(process);
        Assert.Equal((0, ""), (ended.Code, ended.Error));
        Assert.Contains("is shutting down", ended.Output);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_second_process_gets_neither_the_port_nor_the_folder_of_one_that_runs_nor_another_nodes_folder()
    {
        var config = Config();
        using var process = Start("exec \"$@\"", "node", "--config", config);
        await process.ReadUntilAsync(line => line.Contains("node 1 is ready"));
        var folder = Path.Combine(Path.GetDirectoryName(config)!, "data of another");
        var port = await End(Start("exec \"$@\"", "node", "--config", config, "--set", "akkapaxos.gateway.port=0",
            "--set", $"akkapaxos.data-directory=\"{folder}\""));
        Assert.Equal(2, port.Code);
        Assert.Matches("^akkapaxos: cannot listen on akka.tcp://akkapaxos@[^ ]* .*: the port is in use\n$", port.Error);
        Assert.Equal("", port.Output);
        // These refusals come before there is an actor system, so a node in this process can get them, which is cheaper.
        var http = await Run("node", "--config", config, "--set", $"akkapaxos.data-directory=\"{folder}\"");
        Assert.Equal((2, ""), (http.Code, http.Output));
        Assert.Matches("^akkapaxos: cannot serve HTTP on [^ ]* .*: the port is in use\n$", http.Error);
        var same = await Run("node", "--config", config, "--set", "akkapaxos.gateway.port=0");
        Assert.Equal(2, same.Code);
        Assert.Matches("^akkapaxos: akkapaxos.data-directory .* is in use by process [0-9]+; each node needs its own data "
            + "directory\n$", same.Error);
        process.Signal("KILL");
        await End(process);
        var other = await Run("node", "--config", config, "--set", "akkapaxos.group=other");
        Assert.Equal(2, other.Code);
        Assert.Matches("^akkapaxos: akkapaxos.data-directory .*: the group other would start empty, while this release removes default, ",
            other.Error);
        // A node that was killed and is started again at once gets its port and folder back.
        using var restarted = Start(HearsSignals, "node", "--config", config);
        await restarted.ReadUntilAsync(line => line.Contains("node 1 is ready"));
        restarted.Signal("HUP");
        await Leaves(restarted);
    }

    [Fact]
    public async Task A_folder_is_anothers_also_where_the_runtime_passes_over_locks()
    {
        var log = Path.Combine(Data, "log");
        Directory.CreateDirectory(log);
        const string line = "export DOTNET_SYSTEM_IO_DISABLEFILELOCKING=1; exec \"$@\"";
        using (LockFile.Take(Path.Combine(Data, "node.lock")))
        {
            var node = await End(Start(line, "node", "--config", Config()));
            Assert.Equal(2, node.Code);
            Assert.Contains("is in use", node.Error);
        }
        using (new DiskFolder(log, sync: false)) // a program that has the log alone
        {
            using var process = Start(line, "node", "--config", Config(), "--set", "akkapaxos.journal=log");
            var said = await process.ReadUntilAsync(
                printed => printed.Contains("node 1 is waiting for its storage: ") || printed.Contains("is ready"));
            process.Signal("TERM");
            await End(process);
            Assert.Contains("is in use", said);
        }
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Under_nohup_a_node_outlives_its_terminal()
    {
        using var process = Start("trap '' HUP; exec \"$@\"", "node", "--config", Config());
        await process.ReadUntilAsync(line => line.Contains("node 1 is ready"));
        process.Signal("HUP");
        Assert.Equal(0, (await Run("put", "k", "v", "--endpoints", Endpoint)).Code);
        process.Signal("TERM");
        await Leaves(process);
    }

    [Fact]
    public async Task A_receiver_of_spans_must_be_a_URL()
    {
        var ended = await End(Start("OTEL_EXPORTER_OTLP_ENDPOINT=collector exec \"$@\"", "node", "--config", Config()));
        Assert.Equal((2, ""), (ended.Code, ended.Output));
        Assert.Equal("akkapaxos: environment variable OTEL_EXPORTER_OTLP_ENDPOINT: \"collector\" is not a URL like http://127.0.0.1:4317\n",
            ended.Error);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task The_receiver_of_spans_is_ignored_if_their_exporter_is_off()
    {
        using var process = Start($"export OTEL_TRACES_EXPORTER=none OTEL_EXPORTER_OTLP_ENDPOINT=collector; {HearsSignals}",
            "node", "--config", Config());
        await process.ReadUntilAsync(line => line.Contains("node 1 is ready"));
        process.Signal("TERM");
        await Leaves(process);
    }

    [Theory, InlineData("OTEL_EXPORTER_OTLP", "", "/v1/traces"), InlineData("OTEL_EXPORTER_OTLP_TRACES", "spans", "/spans")]
    [Trait("Cost", "full")]
    public async Task Spans_go_to_the_receiver_that_the_environment_names(string prefix, string suffix, string path)
    {
        using var receiver = new HttpListener();
        var url = $"http://127.0.0.1:{Ports.Free()}/";
        receiver.Prefixes.Add(url);
        receiver.Start();
        using var process = Start($"export {prefix}_ENDPOINT={url}{suffix} {prefix}_PROTOCOL=http/protobuf; {HearsSignals}",
            "node", "--config", Config());
        await process.ReadUntilAsync(line => line.Contains("node 1 is ready"));
        Assert.Equal(0, (await Run("put", "k", "v", "--endpoints", Endpoint)).Code);
        var left = Task.Run(async () =>
        {
            process.Signal("TERM"); // what has not been sent is sent at the end
            await Leaves(process);
        });

        string[] expected = ["akkapaxos", "etcdserverpb.KV/Put", "session", "replica", "leader", "journal", "answer"];
        var received = "";
        while (!expected.All(received.Contains))
        {
            var request = await receiver.GetContextAsync().WaitAsync(Patience);
            Assert.Equal(path, request.Request.Url!.AbsolutePath);
            using var body = new StreamReader(request.Request.InputStream, Encoding.Latin1);
            received += await body.ReadToEndAsync();
            request.Response.Close();
        }
        await left;
    }

    private static Task<CommandLine.Outcome> Run(params string[] arguments) => CommandLine.Run(arguments);
}
