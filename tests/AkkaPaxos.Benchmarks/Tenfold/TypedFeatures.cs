using AkkaPaxos.Benchmarks.Service;

namespace AkkaPaxos.Benchmarks.Tenfold;

/// <summary>The features of typed entities, in a new node of <see cref="ServiceProgram"/>.</summary>
internal sealed class TypedFeatures(Trial trial, ServiceNode node)
{
    private const int BusyAccounts = 100, UsualGroups = 4;

    private int _numbered; // so that each round has new entities, rows, timers and keys

    /// <param name="program">Returns the service's assembly, once it is built.</param>
    public static IEnumerable<Feature> All(Func<string> program)
    {
        LoadPlan busy = new(Operation.Save) { Accounts = BusyAccounts, Callers = 256 };
        var spread = busy with { Accounts = 0 };
        return
        [
            Load("commands", 10_000, busy),
            Load("entities", 10_000, spread),
            Load("entities-on-disk", 5_000, spread, "--OnDisk=true"),
            Load("rows", 50, new(Operation.AddRows) { Accounts = 1, Callers = 1, Bytes = 20 }), // N is in thousands
            Load("large-results", 200, new(Operation.Render) { Accounts = 1, Callers = 2000, Bytes = 100_000 }),
            Load("idempotency-keys", 5_000, busy with { Operation = Operation.KeyedSave }),
            Load("timers", 3_000, busy with { Operation = Operation.RemindSoon }),
            Load("messages", 3_000, busy with { Operation = Operation.Transfer }),
            Load("effects", 3_000, busy with { Operation = Operation.Notify }),
            InNode("scans", 10_000, (typed, accounts) => typed.PrepareScanningAsync(spread with { Count = accounts })),
            InNode("watchers", 1_000, (typed, accounts) => typed.PrepareWatchingAsync(spread with { Count = accounts })),
            new("groups", 100, trial => trial.InNewProcessesAsync(async groups =>
            {
                using var cluster = await StartAsync(trial, groups, []);
                await cluster.Nodes[0].LoadAsync(spread with { Count = 20 * groups }, trial.Cancel);
                return Usage.Of(cluster.Nodes[0].Process);
            })),
        ];

        Feature Load(string name, int size, LoadPlan plan, params string[] arguments) =>
            InNode(name, size, (typed, count) => Task.FromResult(() => typed.LoadAsync(plan with { Count = count })), arguments);

        Feature InNode(string name, int size, Func<TypedFeatures, int, Task<Func<Task>>> prepare, params string[] arguments) =>
            new(name, size, async trial =>
            {
                using var cluster = await StartAsync(trial, UsualGroups, arguments);
                var typed = new TypedFeatures(trial, cluster.Nodes[0]);
                return await trial.InNodeAsync(cluster.Nodes[0].Process, n => prepare(typed, n));
            });

        async Task<ServiceCluster> StartAsync(Trial trial, int groups, string[] arguments)
        {
            var cluster = new ServiceCluster(program(), trial.Folder, null,
                [$"--Groups={groups}", "--Replicas=1", "--AkkaPaxos:Placement:Replicas=1", .. arguments]);
            try
            {
                await cluster.StartAsync(nodes: 1, trial.Cancel);
                return cluster;
            }
            catch
            {
                cluster.Dispose();
                throw;
            }
        }
    }

    private async Task LoadAsync(LoadPlan plan)
    {
        await node.LoadAsync(plan with { From = _numbered }, trial.Cancel);
        _numbered += plan.Count;
        if (plan.Operation is Operation.RemindSoon or Operation.Transfer or Operation.Notify)
            await trial.WaitUntilAsync(async () => (await node.GetAsync<Totals>("/totals", trial.Cancel)).Balance == 0);
    }

    // Each round overwrites the previous one's entities, so that it scans only its own number.
    private async Task<Func<Task>> PrepareScanningAsync(LoadPlan create)
    {
        await node.LoadAsync(create, trial.Cancel);
        return async () =>
        {
            await node.GetAsync<int>("/count", trial.Cancel);
            await node.GetAsync<Totals>("/totals", trial.Cancel);
        };
    }

    // Each new entity gets a watcher, which sees one command.
    private Task<Func<Task>> PrepareWatchingAsync(LoadPlan save) => Task.FromResult<Func<Task>>(async () =>
    {
        await node.PostAsync($"/watch?accounts={_numbered + save.Count}", trial.Cancel);
        await LoadAsync(save);
        await trial.WaitUntilAsync(async () => await node.GetAsync<long>("/watched", trial.Cancel) >= _numbered);
    });
}
