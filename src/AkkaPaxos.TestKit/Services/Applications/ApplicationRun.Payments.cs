using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit;

// This part puts a PaymentProvider behind the effects (X3).
internal sealed partial class ApplicationRun
{
    private const int CalmCommands = 8;
    // Longer than a leader waits for a renewal. The application's timeout must lie between the two.
    private static readonly TimeSpan CalmPayment = TimeSpan.FromSeconds(9), MaxPayment = TimeSpan.FromSeconds(16);

    private readonly List<(PlacedNode Node, EffectContext Context)> _successes = [];
    private bool _isCalm;

    /// <summary>Null if the fakes answer at once. With one, groups are also recovered and rolled back while they run.</summary>
    public PaymentProvider? Provider { get; init; }

    /// <summary>The latest state of the cluster.</summary>
    public ApplicationState State => _state;

    private Task PayAsync(PlacedNode node, object effect, EffectContext context) =>
        Provider?.RequestAsync(effect, context.Id, _isCalm ? CalmPayment : MaxPayment * _random.NextDouble(), node.Waiter)
        ?? Task.CompletedTask;

    // Without faults, every leader hands over while payments are running.
    private void CheckPayments(PaymentProvider provider, Func<TestCommand> generate)
    {
        if (Cluster.Observer.Destroyed.Count > 0) return;
        _isCalm = true;
        var (conflicts, nodes) = (provider.Conflicts, Cluster.Running.ToList());
        for (var i = 0; i < CalmCommands; i++) Submit(generate());
        Cluster.RunFor(TimeSpan.FromSeconds(1));
        foreach (var node in Cluster.Running)
            foreach (var held in _placedNames.Select(node.FindHeld).OfType<GroupRuntime>()) Watch(node.Waiter.Run(held.HandOver));
        Cluster.RunFor(CalmPayment);
        Settle();
        if (provider.Conflicts > conflicts && nodes.TrueForAll(node => node.IsAlive))
            _problem ??= "X3: a new leader has repeated an attempt that was running on a live node";
        Await("X3", () => _successes.Where(success => success.Node.IsAlive)
            .Select(success => _ledger.WhyDropped(success.Context)).FirstOrDefault(why => why is not null));
    }
}
