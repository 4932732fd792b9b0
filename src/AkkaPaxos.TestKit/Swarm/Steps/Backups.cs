using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// An operator takes backups at any time. In the end each is restored, also over the running groups or for one group alone, and its
/// pending work must leave the books balanced.
/// </summary>
internal sealed class Backups(SwarmRun run) : BankStep(run)
{
    private const int MaxBackups = 2;
    private static readonly TimeSpan MaxCaptureDelay = TimeSpan.FromMilliseconds(800);

    private readonly List<(TestApplication Application, List<ObservedGroup> Groups)> _backups = [];
    private int _begun;

    public override void Begin() => Run.Every(TimeSpan.FromSeconds(4), Random, () =>
    {
        if (_backups.Count < MaxBackups && Bank.AnyNodeWith([.. Bank.TypesWithData]) is { } node)
            _ = node.RunAsync(() => BackUpAsync(node, $"backup-{++_begun}"));
    });

    public override void Check()
    {
        foreach (var (application, groups) in _backups.ToList())
        {
            Cluster.Faults.Count(groups.Exists(group => group.Replica.Work != OutboxWork.None) ? "restore with pending work" : "restore");
            var (restored, again, latest) = (Restore(application, groups), groups[0].Copy(), Bank.Groups);
            var replacesRunningGroups = Random.Next(3) > 0 && latest.Select(NameOf).SequenceEqual(groups.Select(NameOf));
            var problem = !replacesRunningGroups ? restored.Run()
                : restored.Replace(Restore(application, latest.ConvertAll(group => group.Copy())), AnyCommand, Random);
            if (replacesRunningGroups) Cluster.Faults.Count("roll-back of running groups");
            problem ??= restored.RollBack(again, AnyCommand) ?? Bank.Outside.Provider.Problem;
            Run.Require("restore", problem is null ? null : $"after the restore of a backup, {problem}");
        }

        static string NameOf(ObservedGroup group) => group.Name;
    }

    private async Task BackUpAsync(BankNode node, string id)
    {
        var application = Bank.Application;
        var groups = Bank.TypesWithData.SelectMany(node.GroupsOf, (type, name) => (Type: type, Outbox: node.OutboxOf(name))).ToList();
        ObservedGroup[] captured = [];
        await BackupCut.CaptureAsync([.. groups.Where(group => group.Type != Treasury.Name).Select(group => group.Outbox)], id, async () =>
            captured = await Task.WhenAll(groups.Select(group => CaptureAsync(group.Type, group.Outbox))).ConfigureAwait(false))
            .ConfigureAwait(false);
        _backups.Add((application, [.. captured]));

        async Task<ObservedGroup> CaptureAsync(string type, IOutboxHost outbox)
        {
            await node.Waiter.Delay(MaxCaptureDelay * Random.NextDouble(), CancellationToken.None).ConfigureAwait(false);
            await outbox.QueryAsync(new OutboxQuery(), isLocal: false).ConfigureAwait(false);
            var current = Bank.IsCreated(type) ? Bank.GroupsOf(type).Find(group => group.Name == outbox.Group) : null;
            return current is { Replica.Store.IsActive: true } ? current.Copy() : throw new RegroupingException(type);
        }
    }

    private RestoredBackup Restore(TestApplication application, List<ObservedGroup> groups) =>
        new(application, groups, DeliveryLedger.Disabled())
        {
            HasOperator = true,
            Decorate = Bank.Flaw.Host,
            BeforeEffect = (effect, context, waiter) => Bank.Outside.Provider.RequestAsync(effect, context.Id, TimeSpan.Zero, waiter),
        };

    private TestCommand AnyCommand(ApplicationState state)
    {
        while (true)
        {
            var order = Run.Find<Clients>()!.AnyOrder();
            if (order.Command is not IRequest) continue;
            if (order.Type == Checking.Name) return TestCommand.To<Checking>(order.Entity, order.Command);
            if (order.Type == Savings.Name) return TestCommand.To<Savings>(order.Entity, order.Command);
        }
    }
}
