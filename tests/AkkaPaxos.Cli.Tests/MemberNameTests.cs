using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Commands at a node that has a name.</summary>
public sealed class MemberNameTests : NodeTestBase
{
    [Fact, Trait("Cost", "slow")]
    public async Task A_name_is_shown_last_and_is_not_taken_for_a_hexadecimal_ID()
    {
        using var stop = new CancellationTokenSource();
        var log = new LineWriter(TestLogs.FileOf("node"));
        var node = Program.Run(Words($"etcd --name b --data-dir '{Data}' --listen-peer-urls http://127.0.0.1:{Ports.Free()} "
            + $"--listen-client-urls http://{Endpoint}"), new Terminal(null, Stream.Null, TextWriter.Null, log), stop.Token);
        try
        {
            await Eventually.Holds(() => node.IsCompleted || log.Lines.Any(line => line.Contains("ready to serve client requests")));
            Assert.Equal(0, (await Cli($"member add 11 {Address}")).Code);
            Assert.Matches(@"behind \| +\| name \|\n.*\n.*\| b +\|\n.*\| - +\|\n", (await Cli("member list")).Output);
            Assert.Matches(@"reaches \| name \|\n.*\n.*\| b +\|\n", (await Cli("status")).Output);
            Assert.Contains("b is the name of node 1, and the hexadecimal ID 11", (await Cli("member remove b")).Error);
            Assert.StartsWith("node 11 was removed", (await Cli("member remove 0xb")).Output);
        }
        finally
        {
            await stop.CancelAsync();
            await node;
        }
    }

    private Task<Outcome> Cli(string line) => Run([.. Words(line), "--endpoints", Endpoint, "--command-timeout", "1m"]);
}
