using System.Text.Json;
using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The Market sample on five processes under load (X1).</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "market")]
public sealed class MarketLifeTests(ITestOutputHelper output) : RealProcesses
{
    private const int Funds = 100_000, Stock = 100_000, Price = 7;

    private sealed record Order(string Id, string Stage, Guid? Receipt);

    [Fact]
    public async Task Money_is_constant_and_each_paid_order_has_one_receipt_through_kills_moves_an_upgrade_and_a_restore()
    {
        var (first, second) = (await SampleNode.BuildAsync("Market"), await BuildSecondReleaseAsync());
        var backup = Path.Combine(Folder, "market.backup");
        HashSet<string> paidBeforeBackup;
        (string Order, Guid Id)[] mailed;
        using (var cluster = new MarketCluster(5, OwnAddress, Path.Combine(Folder, "original"), first))
        {
            await cluster.StartAsync(cluster.Nodes);
            await cluster.PostAsync($"/products/tea/{Stock}/at/{Price}");
            foreach (var id in MarketLoad.Customers) await cluster.PostAsync($"/wallets/{id}/deposit/{Funds}?key={Guid.NewGuid()}");
            await using (var load = new MarketLoad(cluster))
            {
                await KillAsync(cluster, load, cluster.Nodes[0]);
                await DrainAsync(cluster, cluster.Nodes[1]);
                await UpgradeAsync(cluster, load, second);
                paidBeforeBackup = [.. (await cluster.GetAsync<Order[]>("/report")).Where(o => o.Stage == "Paid").Select(o => o.Id)];
                await RunAsync(cluster.Nodes[2], "snapshot", "save", backup);
                await KillAsync(cluster, load, cluster.Nodes[3]);
            }
            await AuditAsync(cluster, []);
            mailed = [.. cluster.MailedReceipts()];
        }

        using var restored = new MarketCluster(5, OwnAddress, Path.Combine(Folder, "restored"), second);
        await restored.RestoreAsync(backup);
        await restored.StartAsync(restored.Nodes);
        await using (var load = new MarketLoad(restored)) await KillAsync(restored, load, restored.Nodes[4]);
        var orders = await AuditAsync(restored, mailed);

        // A payment after the backup is undone by the restore. If it was in flight, it is executed again, with a new receipt.
        Assert.NotEmpty(paidBeforeBackup);
        Assert.All(mailed.Where(mail => paidBeforeBackup.Contains(mail.Order)),
            mail => Assert.Contains(new Order(mail.Order, "Paid", mail.Id), orders));
        Assert.Equal("Declined Expired Paid SoldOut", string.Join(' ', orders.Select(order => order.Stage).Distinct().Order()));
    }

    [Fact]
    public async Task Money_is_constant_while_the_wallets_go_from_4_to_16_to_2_groups_and_nodes_are_killed()
    {
        using var cluster = new MarketCluster(5, OwnAddress, Folder, await SampleNode.BuildAsync("Market"));
        await cluster.StartAsync(cluster.Nodes);
        await cluster.PostAsync($"/products/tea/{Stock}/at/{Price}");
        foreach (var id in MarketLoad.Customers) await cluster.PostAsync($"/wallets/{id}/deposit/{Funds}?key={Guid.NewGuid()}");
        await using (var load = new MarketLoad(cluster))
        {
            await RegroupAsync(cluster, load, 16, killedIn: [RegroupingState.Preparing, RegroupingState.Finishing]);
            await RegroupAsync(cluster, load, 2, killedIn: [RegroupingState.Copying, RegroupingState.Finishing]);
            await load.WaitForProgressAsync();
        }

        await AuditAsync(cluster, []);
    }

    [Fact]
    public async Task Money_is_constant_while_a_release_is_rolled_back_on_kept_and_new_disks_and_then_held_and_finalized()
    {
        const string Drop = "akkapaxos placement drop Voucher";
        var (first, second) = (await SampleNode.BuildAsync("Market"), await BuildSecondReleaseAsync());
        using var cluster = new MarketCluster(5, OwnAddress, Folder, first);
        var (all, three, settings) = (cluster.Nodes, cluster.Nodes[2..], cluster.Nodes[0].Settings);
        await cluster.StartAsync(all);
        await cluster.PostAsync($"/products/tea/{Stock}/at/{Price}");
        foreach (var id in MarketLoad.Customers) await cluster.PostAsync($"/wallets/{id}/deposit/{Funds}?key={Guid.NewGuid()}");
        await using (var load = new MarketLoad(cluster))
        {
            await DeployAsync(three, second);
            await cluster.PostAsync("/vouchers/a", three[0]);
            await UpgradeShowsAsync("to get the release; this type still allows a rollback to version 1");
            await DeployAsync(three, first);
            Assert.Contains((await StatusAsync()).Warnings, warning => warning.Contains(Drop));
            await cluster.PostAsync("/paxos/placement/drop?name=Voucher");

            await DeployAsync(three, second, isWiped: true);
            await cluster.PostAsync("/vouchers/b", three[0]);
            await ReplaceAsync(three[0], first, isWiped: true);
            await cluster.WaitAsync(async () => await three[0].SendAsync(HttpMethod.Get, "/paxos/readyz") is (false, var why)
                && why.Contains(Drop) ? null : "the rollback does not stall");
            Assert.True(await cluster.GetAsync<bool>("/vouchers/b", three[1]));
            await cluster.PostAsync("/paxos/placement/drop?name=Voucher");
            await cluster.ReadyAsync(three[0]);
            await DeployAsync(three[1..], first, isWiped: true);

            foreach (var node in all) node.Settings = [.. settings, "--AkkaPaxos:HoldUpgrades=true"];
            await DeployAsync(all, second);
            await UpgradeShowsAsync("is held until you run `akkapaxos finalize`; this type still allows a rollback to version 1");
            await DeployAsync(all, first);
            await DeployAsync(all, second);
            Assert.Equal("group Wallet-1 has upgraded", await RunAsync(all[0], "finalize", "Wallet-1"));
            await UpgradeShowsAsync("1 of 4 groups have left version 1");
            await load.WaitForProgressAsync();
            Assert.Equal("9 groups have upgraded", await RunAsync(all[1], "finalize"));
            foreach (var id in MarketLoad.Customers) await cluster.PostAsync($"/ping/{id}");
            await load.WaitForProgressAsync();

            async Task DeployAsync(SampleNode[] nodes, string release, bool isWiped = false)
            {
                foreach (var node in nodes)
                {
                    await ReplaceAsync(node, release, isWiped);
                    await cluster.ReadyAsync(node);
                }
                await load.WaitForProgressAsync();
            }
        }

        await AuditAsync(cluster, []);

        async Task ReplaceAsync(SampleNode node, string release, bool isWiped)
        {
            await node.StopAsync("TERM", Patience);
            if (isWiped) node.Wipe();
            node.Release = release;
            cluster.Start(node);
        }

        Task<PlacementStatus> StatusAsync() => cluster.GetAsync<PlacementStatus>("/paxos/placement");

        Task UpgradeShowsAsync(string text) => cluster.WaitAsync(async () =>
            (await StatusAsync()).Upgrades.FirstOrDefault(upgrade => upgrade.Name == "Wallet")?.Message is var shown
                && shown?.Contains(text) == true ? null : $"the status has \"{shown}\" instead of \"{text}\"");
    }

    // It kills the leader of the first group that gets calls, which is in charge of the regrouping, once that has reached each state.
    private async Task RegroupAsync(MarketCluster cluster, MarketLoad load, int groups, RegroupingState[] killedIn)
    {
        const string Path = "/paxos/placement/regroup?name=Wallet&action=";
        await load.WaitForProgressAsync();
        Dictionary<int, SampleNode> nodes = [];
        foreach (var node in cluster.Nodes) nodes[(await cluster.GetAsync<PlacementStatus>("/paxos/placement", node)).Node] = node;
        var leader = await FindLeaderAsync();
        await cluster.PostAsync($"{Path}start&count={groups}");
        foreach (var state in killedIn)
        {
            var status = await ShowAsync();
            while (status.State != RegroupingState.None && status.State < state) status = await ShowAsync();
            if (status.State == RegroupingState.Finishing) leader = await FindLeaderAsync();
            await leader.StopAsync("KILL", Patience);
            output.WriteLine($"killed node {leader} at: {status.Message}");
            await load.WaitForProgressAsync();
            await cluster.StartAsync(leader);
        }

        await cluster.WaitAsync(async () => await ShowAsync() is { State: not RegroupingState.None } status ? status.Message : null);
        Assert.Equal(groups, (await ShowAsync()).Groups);

        async Task<RegroupingStatus> ShowAsync() =>
            JsonSerializer.Deserialize<RegroupingStatus>(await cluster.PostAsync($"{Path}show"), JsonSerializerOptions.Web)!;

        async Task<SampleNode> FindLeaderAsync()
        {
            var all = (await cluster.GetAsync<PlacementStatus>("/paxos/placement")).Groups.Where(group => group.Name.StartsWith("Wallet-"))
                .OrderBy(group => group.Name.Length).ThenBy(group => group.Name);
            return nodes.GetValueOrDefault(all.TakeLast((await ShowAsync()).Groups).First().Leader) ?? cluster.Nodes[0];
        }
    }

    private static async Task KillAsync(MarketCluster cluster, MarketLoad load, SampleNode node)
    {
        await load.WaitForProgressAsync();
        await node.StopAsync("KILL", Patience);
        await load.WaitForProgressAsync();
        await cluster.StartAsync(node);
    }

    private static async Task DrainAsync(MarketCluster cluster, SampleNode node)
    {
        var id = (await cluster.GetAsync<PlacementStatus>("/paxos/placement", node)).Node;
        await WaitUntilAsync(status => status.Groups > 1, "holds no entities");
        await cluster.PostAsync($"/paxos/placement/drain?node={id}");
        await WaitUntilAsync(status => status.State == PlacedNodeState.Drained, "is not drained");

        Task WaitUntilAsync(Func<PlacedNodeStatus, bool> holds, string otherwise) => cluster.WaitAsync(async () =>
            (await cluster.GetAsync<PlacementStatus>("/paxos/placement")).Nodes.Any(one => one.Id == id && holds(one))
                ? null : $"node {node} {otherwise}");
    }

    private static async Task UpgradeAsync(MarketCluster cluster, MarketLoad load, string release)
    {
        foreach (var node in cluster.Nodes)
        {
            await node.StopAsync("TERM", Patience);
            node.Release = release;
            await cluster.StartAsync(node);
            await load.WaitForProgressAsync();
        }
        foreach (var id in MarketLoad.Customers) await cluster.PostAsync($"/ping/{id}");
    }

    private async Task<string> RunAsync(SampleNode node, params string[] command)
    {
        var (code, printed) = await Programs.Run(Folder,
        [
            .. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), .. command,
            "--endpoints", $"{node.Local.Endpoint}/paxos", "--token-file", node.TokenFile,
        ]);
        Assert.True(code == 0, printed);
        return printed.Trim();
    }

    // Messages may still be in flight, and the reads are not atomic, so the books must balance several times in a row.
    private async Task<Order[]> AuditAsync(MarketCluster cluster, (string Order, Guid Id)[] mailedEarlier)
    {
        Order[] orders = [];
        var passes = 0;
        await cluster.WaitAsync(async () =>
        {
            orders = await cluster.GetAsync<Order[]>("/report");
            var problem = await FindImbalanceAsync(cluster, orders);
            passes = problem is null ? passes + 1 : 0;
            return problem ?? (passes < 3 ? "the books do not stay balanced" : null);
        });
        var receipts = orders.Where(order => order.Stage == "Paid").Select(order => (Order: order.Id, Id: order.Receipt!.Value)).ToList();
        var mailed = cluster.MailedReceipts().ToList();
        Assert.Distinct(orders.Select(order => order.Id));
        Assert.Distinct(receipts.Select(receipt => receipt.Id));
        Assert.Empty(mailed.Except(receipts));
        // The console logger is asynchronous, so a killed node may lose its last lines.
        Assert.InRange(receipts.Except(mailed).Except(mailedEarlier).Count(), 0, 3);
        output.WriteLine($"{string.Join(", ", orders.CountBy(order => order.Stage))}; the mailer ran {mailed.Count} times");
        return orders;
    }

    private static async Task<string?> FindImbalanceAsync(MarketCluster cluster, Order[] orders)
    {
        if (Array.Find(orders, order => order is { Stage: "Placed" or "Reserved" or "Paying" } or { Stage: "Paid", Receipt: null })
            is { } unfinished)
            return $"{unfinished} does not finish";
        var paid = orders.Count(order => order.Stage == "Paid");
        var (revenue, stock) = (await cluster.GetAsync<long>("/wallets/shop"), await cluster.GetAsync<long>("/products/tea"));
        var surplus = revenue;
        foreach (var id in MarketLoad.Customers) surplus += await cluster.GetAsync<long>($"/wallets/{id}") - Funds;
        return surplus != 0 ? $"the sum of all wallets is off by {surplus}"
            : revenue != paid * Price ? $"the shop has {revenue} for {paid} paid orders"
            : stock != Stock - paid ? $"{Stock - stock} items are gone for {paid} paid orders" : null;
    }

    // Version 2 of each class adds a command, the message between wallets gains a property, and vouchers are a new type.
    private static Task<string> BuildSecondReleaseAsync()
    {
        var copy = Directory.CreateDirectory(Repository.PathOf(".build", "Market")).FullName;
        foreach (var file in Directory.GetFiles(Repository.PathOf("samples", "Market")))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)), overwrite: true);
        foreach (var name in (string[])["Wallet", "Product", "Order"])
            Edit(name, $"public {name}()\n    {{", $"public {name}() : base(version: 2) {{ Command<Ping>((_, _) => {{ }});");
        Edit("Wallet", "Credit(int Amount) : ICommand;",
            "Credit(int Amount, [Since(2)] string Currency = \"EUR\") : ICommand; [Since(2)] public sealed record Ping : ICommand;");
        File.WriteAllText(Path.Combine(copy, "Voucher.cs"), """
            using AkkaPaxos;
            public sealed record Issue : ICommand;
            public sealed record IsIssued : IQuery<bool>;
            public sealed class Voucher : ReplicatedEntity
            {
                public Voucher()
                {
                    var issued = Value<bool>("issued");
                    Command<Issue>((_, _) => issued.Value = true);
                    Query<IsIssued, bool>(_ => issued.Value);
                }
            }
            """);
        Edit("Program", "builder.AddPaxos()", "builder.AddPaxos().AddEntities<Voucher>(o => o.Groups = 2)");
        Edit("Program", "app.MapPaxos();", """
            app.MapPaxos();
            app.MapPost("/vouchers/{id}", (IReplicatedEntities<Voucher> v, string id) => v[id].SubmitAsync(new Issue()));
            app.MapGet("/vouchers/{id}", (IReplicatedEntities<Voucher> v, string id) => v[id].QueryAsync(new IsIssued()));
            app.MapPost("/ping/{id}",
                (IReplicatedEntities<Wallet> w, IReplicatedEntities<Product> p, IReplicatedEntities<Order> o, string id) =>
                    Task.WhenAll(w[id].SubmitAsync(new Ping()), p[id].SubmitAsync(new Ping()), o[id].SubmitAsync(new Ping())));
            """);
        return SampleNode.BuildAsync("Market", ".build");

        void Edit(string source, string before, string after)
        {
            var path = Path.Combine(copy, $"{source}.cs");
            var text = File.ReadAllText(path);
            Assert.Contains(before, text);
            File.WriteAllText(path, text.Replace(before, after));
        }
    }
}
