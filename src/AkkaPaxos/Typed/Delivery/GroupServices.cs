using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>The background work of a typed group on one node: its timers, maintenance, messages and effects.</summary>
internal sealed class GroupServices : IConnectsGroups, IAsyncDisposable
{
    // Shorter than the time after which a group becomes idle.
    private static readonly TimeSpan StatusInterval = TimeSpan.FromSeconds(1);

    private readonly Paxos _group;
    private readonly BackgroundLoops _loops;
    private volatile OutboxView? _localView;

    public GroupServices(Paxos group, Contract contract, bool isInMemory, Action<Exception> failed)
    {
        (_group, Contract, _loops) = (group, contract, new BackgroundLoops(group.Runtime, failed));
        Outbox = new NodeOutboxHost(group, contract, _loops.Stopping);
        new TimerService(Outbox, _loops).Start();
        new MaintenanceService(group, _loops).Start(isInMemory);
    }

    public Contract Contract { get; }

    public NodeOutboxHost Outbox { get; }

    public IStateSweeper? Sweeper { get; private set; }

    public IRegroupingInspector? Regrouping { get; private set; }

    /// <summary>The outbox of this node's replica, about a second ago; null if it has none.</summary>
    public OutboxView? LocalView => _localView;

    /// <exception cref="ConfigurationException">A message has no receiver, or an effect has no handler.</exception>
    public void Connect(NodeExtension node)
    {
        var outboxes = (NodeOutboxes)(node.Node.Outboxes ??= new NodeOutboxes(node));
        // All groups of a set of entities have the same class.
        if (Contract.Outbox.IsUsed && outboxes.Receivers[Contract.Name].Any(receiver => receiver.First == _group)
            && (Contract.Outbox.WhyUndeliverable(outboxes.Contracts) ?? outboxes.Handlers.WhyIncomplete(Contract)) is { } why)
            throw new ConfigurationException(why);
        Outbox.Receivers = outboxes.Receivers;
        Outbox.Entities = _group.Settings.PartOf is { } set ? node.Entities[set] : null;
        Sweeper = new StateSweeper(Outbox, () => Outbox.Entities?.Groups.ToList().IndexOf(_group) ?? 0, outboxes.FindHostsOfType)
        {
            Effects = Contract.Outbox.IsUsed ? outboxes.Effects : null,
        };
        Regrouping = Contract.IsEntity ? outboxes.Regrouper : null;
        _loops.Repeat("reading the outbox's status", WatchStatusAsync);
        if (!Contract.Outbox.IsUsed) return;
        var settings = _group.Settings.Protocol;
        new OutboxService(Outbox, _loops)
        {
            AllowsRenamedReceivers = settings.AllowRenamedReceivers,
            VerifiesValues = settings.VerifyValues,
        }.Start(outboxes.Effects);
    }

    // A query wakes an idle group, so the status is read after each change, and not when it is needed.
    private async Task WatchStatusAsync()
    {
        try
        {
            await foreach (var answer in _loops.Subscribe(Typed.Outbox.WorkQuery).ConfigureAwait(false))
            {
                var hasParked = answer.Span[1] > 0;
                _localView = Contract.Outbox.IsUsed || hasParked
                    ? await Outbox.QueryAsync(new(), isLocal: true).ConfigureAwait(false) : null;
                await Task.Delay(StatusInterval, _loops.Stopping).ConfigureAwait(false);
            }
        }
        finally
        {
            _localView = null;
        }
    }

    public ValueTask DisposeAsync() => _loops.DisposeAsync();
}
