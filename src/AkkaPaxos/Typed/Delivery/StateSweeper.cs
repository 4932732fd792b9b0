using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>A typed group's part of an erasure. It removes only what no caller can read any more, and reports the rest.</summary>
/// <param name="host">The group.</param>
/// <param name="index">Returns its number among the groups of its class.</param>
/// <param name="findSenders">See <see cref="NodeOutboxes.FindHostsOfType"/>.</param>
internal sealed class StateSweeper(IOutboxHost host, Func<int> index, Func<string, IReadOnlyList<IOutboxHost>?> findSenders) : IStateSweeper
{
    /// <summary>Those of this node; null if it runs none.</summary>
    public NodeEffects? Effects { get; init; }

    // The log has given these up, but a late success would write the entity's id and the answer to it again.
    private IEnumerable<StoredEffect> Overdue =>
        Effects?.Overdue.Where(attempt => attempt.Value == host.Contract.Name).Select(attempt => attempt.Key.Effect) ?? [];

    public async Task<string?> FindPendingWorkAsync(DateTimeOffset before)
    {
        var view = await QueryAsync().ConfigureAwait(false);
        var beforeMs = before.ToUnixTimeMilliseconds();
        var hasEffect = view.Erasable.HasOldestEffectMs && view.Erasable.OldestEffectMs <= beforeMs;
        if (hasEffect || view.Batches.Any(backlog => backlog.OldestMs <= beforeMs))
            return "earlier messages or effects are still pending, and may quote deleted data; see `akkapaxos entity stuck`";
        return Overdue.FirstOrDefault(effect => effect.EmittedMs <= beforeMs) is not { } overdue ? null
            : $"a handler of effect {overdue.Name} still runs after its timeout, and its answer may quote deleted data; repeat once it "
                + "has ended, and make it observe its cancellation token";
    }

    public async Task<bool> IsQuietAsync(TimeSpan time, CancellationToken cancellationToken)
    {
        var before = await QueryAsync().ConfigureAwait(false);
        if (before.Batches.Count > 0 || before.Erasable.HasOldestEffectMs || Overdue.Any()) return false;
        if (!host.Contract.Outbox.IsUsed) return true;
        await host.Waiter.Delay(time, cancellationToken).ConfigureAwait(false);
        return (await QueryAsync().ConfigureAwait(false)).Erasable.Changes == before.Erasable.Changes;
    }

    public async Task SweepAsync(ErasureOptions options, GroupFindings findings, CancellationToken cancellationToken)
    {
        var startedMs = host.Now.ToUnixTimeMilliseconds();
        var view = await QueryAsync().ConfigureAwait(false);
        if (view.Layout.Stage != LayoutState.Types.Stage.Active) throw new RegroupingException(host.Group);
        Dictionary<IOutboxHost, OutboxView> senders = [];
        foreach (var inbox in view.Erasable.Inboxes)
            await ForgetSettledAsync(inbox, view, senders, options, findings).ConfigureAwait(false);
        await ScrubAsync(view, options, findings, cancellationToken).ConfigureAwait(false);
        while (FindDueSweep(view.Erasable, startedMs) is { } sweep)
        {
            cancellationToken.ThrowIfCancellationRequested();
            await host.SubmitAndReportAsync(new Call { Maintenance = sweep }).ConfigureAwait(false);
            view = await QueryAsync().ConfigureAwait(false);
        }
        if (view.ParkedTypes.Any(type => type.Failed + type.Held > 0))
            findings.AddOfGroup("parked work may quote deleted data; retry or discard it with `akkapaxos outbox`");
        if (view.Erasable.LastKeyExpiryMs > 0)
            findings.AddNote("idempotency keys stay with their entity ids and results until they expire", view.Erasable.LastKeyExpiryMs);
    }

    private async Task ScrubAsync(OutboxView view, ErasureOptions options, GroupFindings findings, CancellationToken cancellationToken)
    {
        var step = new Scrub { Version = view.Version };
        foreach (var removed in view.Erasable.Removed)
        {
            var paths = string.Join(", ", removed.Paths.Select(path => path.TrimStart('$', '.')));
            if (removed.HasTimer) findings.AddNote($"timers with command {removed.Timer} keep the removed {paths} until they fire", 0);
            else if (options.DropsRemovedProperties) step.Collections.Add(removed.Collection);
            else findings.AddNote($"collection \"{removed.Collection}\" may still have the removed {paths}; pass --drop-removed", 0);
        }
        do
        {
            cancellationToken.ThrowIfCancellationRequested();
            var call = new Call { Scrub = step, History = view.History, Verify = true };
            var reply = await host.SubmitAndReportAsync(call).ConfigureAwait(false);
            if (reply.Status != Status.Ok) findings.AddOfGroup(reply.Message.ReplaceLineEndings(" "));
            step.After = reply.Result;
        }
        while (!step.After.IsEmpty);
    }

    private static Maintenance? FindDueSweep(Erasable erasable, long nowMs)
    {
        if (erasable.HasDeletedRows) return Maintenance.Sweep;
        return erasable.FirstKeyExpiryMs > 0 && erasable.FirstKeyExpiryMs <= nowMs ? Maintenance.ExpireKeys : null;
    }

    // The sender is asked after the inbox was read, so a channel without a backlog has settled all that the inbox has received.
    private async Task ForgetSettledAsync(SettledInbox inbox, OutboxView own, Dictionary<IOutboxHost, OutboxView> views,
        ErasureOptions options, GroupFindings findings)
    {
        var name = inbox.Source[..inbox.Source.LastIndexOf('@')];
        var type = GroupRange.SetOf(name) ?? name;
        if ((findSenders(name) ?? (options.Destroyed.Contains(name) || options.Destroyed.Contains(type) ? [] : null)) is not { } senders)
        {
            findings.AddOfGroup($"the results of messages are kept for {type}, which is not configured; configure or drop it, or if its "
                + $"data no longer exists, pass --destroyed {type}");
            return;
        }
        var channel = new ChannelId { Receiver = host.Contract.Name, Group = index() };
        inbox.Settled = inbox.State.Sequence;
        if (senders.FirstOrDefault(sender => sender.Group == name) is { } named
            && await ViewOfAsync(named).ConfigureAwait(false) is var view
            && view.Routes.Any(route => route.Source == inbox.Source && route.Receiver == channel.Receiver))
            inbox.Settled = view.Batches.FirstOrDefault(backlog => backlog.Channel.Equals(channel))?.State.Settled ?? inbox.Settled;
        else
            foreach (var sender in senders)
            {
                if (!MayNeedFormerInboxes(await ViewOfAsync(sender).ConfigureAwait(false), own.Layout.Id)) continue;
                findings.AddOfGroup("messages from before a regrouping are still pending, so the results of others are kept; repeat later");
                return;
            }

        await host.ChangeAsync(new() { Forget = inbox }, own.History).ConfigureAwait(false);

        async Task<OutboxView> ViewOfAsync(IOutboxHost sender)
        {
            if (!views.ContainsKey(sender)) views[sender] = await QueryAsync(sender).ConfigureAwait(false);
            return views[sender].Layout.Stage == LayoutState.Types.Stage.Active ? views[sender]
                : throw new RegroupingException(sender.Group);
        }
    }

    // A message needs them if it has moved to another channel, or has yet to move.
    private bool MayNeedFormerInboxes(OutboxView sender, ulong layout) => sender.Batches.Any(backlog =>
        backlog.Channel.Receiver == host.Contract.Name && (backlog.State.MovedThrough > backlog.State.Settled
            || sender.Routes.FirstOrDefault(route => route.Receiver == host.Contract.Name)?.Layout != layout));

    private Task<OutboxView> QueryAsync() => QueryAsync(host);

    private static Task<OutboxView> QueryAsync(IOutboxHost group) =>
        group.QueryAsync(new() { Kind = OutboxQuery.Types.Kind.Erasable }, isLocal: false);
}
