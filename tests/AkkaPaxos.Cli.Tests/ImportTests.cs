using System.Text;
using System.Text.RegularExpressions;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Kv;
using Google.Protobuf;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>akkapaxos import</c> from a real etcd, which the program's other commands fill.</summary>
public sealed class ImportTests : NodeTestBase
{
    private static async Task<string> Said(string endpoint, params string[] arguments)
    {
        // A busy machine takes longer than the default to list 100,000 keys.
        var outcome = await Run([.. arguments, "--endpoints", endpoint, "--command-timeout", "120s"]);
        Assert.True(outcome.Code == 0, outcome.Error);
        return outcome.Output;
    }

    private async Task Refused(int code, string why, params string[] arguments)
    {
        var outcome = await Run(["import", "--endpoints", Endpoint, .. arguments]);
        Assert.Equal(code, outcome.Code);
        Assert.Contains(why, Assert.Single(outcome.ErrorLines));
    }

    private async Task HoldsTheSameAs(RealEtcd etcd)
    {
        foreach (var what in (string[][])[["get", "", "--from-key"], ["role", "list"], ["user", "list"]])
            Assert.Equal(await Said(etcd.Address, what), await Said(Endpoint, what));
    }

    /// <summary>Starts an import, and returns once it follows etcd's changes.</summary>
    private async Task<(Task<int> Import, StringWriter Error)> Follows(RealEtcd etcd, CancellationToken cancel)
    {
        var (said, error) = (new LineWriter(TestLogs.FileOf("node")), new StringWriter());
        var import = Program.Run(["import", "--from", etcd.Address, "--endpoints", Endpoint],
            new Terminal(Stream.Null, Stream.Null, said, error), cancel);
        await Eventually.Holds(() => import.IsCompleted || said.Lines.Any(line => line.StartsWith("following", StringComparison.Ordinal)));
        Assert.False(import.IsCompleted, error.ToString());
        return (import, error);
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    [Trait("Cost", "full")]
    public async Task An_import_may_restart_the_revisions(string program)
    {
        using var etcd = await RealEtcd.Start(program);
        await Said(etcd.Address, "put", "/h", "value");

        await WhileNodeRuns(async () =>
        {
            Assert.Contains("so restart all clients",
                await Said(Endpoint, "import", "--from", etcd.Address, "--until-equal", "--restart-revisions"));
            await HoldsTheSameAs(etcd);
        });
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    [Trait("Cost", "full")]
    public async Task An_import_that_was_left_off_goes_on_and_ends_when_both_hold_the_same(string program)
    {
        using var etcd = await RealEtcd.Start(program);
        for (var i = 0; i < 20; i++) await Said(etcd.Address, "put", $"k{i}", $"value {i}");
        var lease = (await Said(etcd.Address, "lease", "grant", "1000")).Split(' ')[1];
        await Said(etcd.Address, "put", "leased", "1", "--lease", lease);
        var revoked = (await Said(etcd.Address, "lease", "grant", "1000")).Split(' ')[1];
        await Said(etcd.Address, "role", "add", "reader");
        await Said(etcd.Address, "role", "grant-permission", "reader", "read", "k", "--prefix");
        await Said(etcd.Address, "user", "add", "ann:secret");
        await Said(etcd.Address, "user", "grant-role", "ann", "reader");
        await WhileNodeRuns(async () =>
        {
            await Refused(2, "refer to the same cluster", "--from", $"http://{Endpoint}");
            await Refused(1, "no endpoint answers: ", "--from", $"127.0.0.1:{Ports.Free()}");
            using var leavesOff = new CancellationTokenSource();
            var (first, error) = await Follows(etcd, leavesOff.Token);
            await Said(etcd.Address, "put", "k1", "followed");
            await Eventually.Holds(async () => (await Said(Endpoint, "get", "k1")).Contains("followed"));
            await leavesOff.CancelAsync();
            Assert.Equal(Signals.Ended, await first);
            Assert.Contains("copied so far: everything up to etcd revision 23; run the same command again", error.ToString());

            await Said(etcd.Address, "put", "k2", "changed meanwhile");
            await Said(etcd.Address, "del", "k3");
            await Said(etcd.Address, "lease", "revoke", revoked);
            var (overtaken, why) = await Follows(etcd, CancellationToken.None);
            var output = await Said(Endpoint, "import", "--from", etcd.Address, "--until-equal");
            Assert.Contains("so set them with `akkapaxos user passwd NAME` for ann", output);
            Assert.Matches(@"both stores match at etcd revision 25:\n  etcd +20 keys +\d+ bytes +hash (\w+)\n  AkkaPaxos +20 .* \1\n",
                output);
            await HoldsTheSameAs(etcd);
            Assert.Equal(await Said(etcd.Address, "role", "get", "reader"), await Said(Endpoint, "role", "get", "reader"));
            Assert.Contains("reader", await Said(Endpoint, "user", "get", "ann"));
            // A node has counted a renewal within a second.
            await Eventually.Holds(async () =>
                Regex.IsMatch(await Said(Endpoint, "lease", "timetolive", lease, "--keys"),
                    $@"^lease {lease} granted with TTL\(1000s\), remaining\(9\d\ds\), attached keys\(\[leased\]\)"));
            await Eventually.Holds(async () => !(await Said(Endpoint, "lease", "list")).Contains(revoked));
            // Who has seen etcd's revisions is told to read anew.
            Assert.Contains("the required revision has been compacted",
                (await Run("watch", "k1", "--rev", "25", "--endpoints", Endpoint)).Error);
            Assert.Contains("import was already complete", await Said(Endpoint, "import", "--from", etcd.Address, "--until-equal"));
            // An import that still runs writes nothing once another one has ended.
            await Said(etcd.Address, "put", "k4", "too late");
            Assert.Equal(1, await overtaken);
            Assert.Contains("another import is writing to the store", why.ToString());
            await Refused(2, "has 20 keys and no import in progress", "--from", etcd.Address);
            Assert.Equal("k4\nvalue 4\n", await Said(Endpoint, "get", "k4"));
        });
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd)), Trait("Cost", "full")]
    public async Task A_hundred_thousand_keys_and_a_thousand_leases_are_copied_under_writes(string program)
    {
        const int Keys = 100_000, Leases = 1000, AtOnce = 100;
        using var etcd = await RealEtcd.Start(program);
        using var http = new HttpClient { BaseAddress = new Uri(etcd.Address) };
        for (var id = 1; id <= Leases; id++) await Post("/v3/lease/grant", new LeaseGrantRequest { ID = id, TTL = 600 });
        for (var i = 0; i < Keys; i += AtOnce)
            await Post("/v3/kv/txn", new TxnRequest { Success = { Enumerable.Range(i, AtOnce).Select(n => Put(n, "first")) } });
        foreach (var user in (string[])["root", "ann", "bob"]) await Said(etcd.Address, "user", "add", $"{user}:secret");
        await WhileNodeRuns(async () =>
        {
            var import = Run("import", "--from", etcd.Address, "--endpoints", Endpoint, "--until-equal");
            for (var i = 0; i < 5000; i++)
            {
                Assert.False(import.IsCompleted, "the import ended while etcd was written to");
                await Post("/v3/kv/txn", new TxnRequest
                {
                    Success = { Put(i * 7 % Keys, $"{i}"), new RequestOp { RequestDeleteRange = new() { Key = Key((i * 7 + 1) % Keys) } } }
                });
            }
            var outcome = await import;
            Assert.True(outcome.Code == 0, outcome.Error);
            Assert.Contains($"{Leases:N0} leases", outcome.Output);
            await HoldsTheSameAs(etcd);
            Assert.StartsWith($"found {Leases} leases", await Said(Endpoint, "lease", "list"));
        });

        async Task Post(string path, IMessage request)
        {
            using var answer = await http.PostAsync(path, new StringContent(KvJson.Format(request), Encoding.UTF8, "application/json"));
            Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
        }

        static ByteString Key(int number) => ByteString.CopyFromUtf8($"/registry/{number:d6}");

        static RequestOp Put(int number, string value) => new()
        {
            RequestPut = new()
            {
                Key = Key(number),
                Value = ByteString.CopyFromUtf8(value),
                Lease = number % 10 == 0 ? 1 + (number % Leases) : 0
            }
        };
    }
}
