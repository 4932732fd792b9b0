using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Unicode;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos;

/// <summary>Shows the pending and the parked work of a service, and retries, discards or pauses it. It works on any node.</summary>
/// <remarks>Reads are linearizable per group, and wake idle groups. Each group must answer within <c>akkapaxos.call-timeout</c>.</remarks>
public sealed class PaxosOutbox
{
    private readonly NodeOutboxes _outboxes;
    private readonly PaxosNode _node;
    private readonly ConcurrentDictionary<(IOutboxHost, bool), FailureLog> _logs = [];

    private PaxosOutbox(NodeExtension node) =>
        (_outboxes, _node) = (node.Node.Outboxes as NodeOutboxes ?? new NodeOutboxes(node), node.Node);

    /// <summary>The outboxes of the groups that an actor system's node is configured with.</summary>
    public static PaxosOutbox Get(ActorSystem system) => new(NodeExtension.Of(system));

    /// <summary>Limits the listings to one group, so that the others are neither woken nor awaited.</summary>
    internal string? OnlyGroup { get; set; }

    /// <summary>
    /// Reads each group that declares messages or effects, or has parked work. One that fails has a <see cref="OutboxStatus.Problem"/>, and
    /// so has a placed entity type that no node runs.
    /// </summary>
    public async Task<IReadOnlyList<OutboxStatus>> GetStatusAsync(CancellationToken cancellationToken = default) =>
    [
        .. (await ReadAllAsync(cancellationToken).ConfigureAwait(false))
            .Where(group => _outboxes.HasOutbox(group.Group) || group is not { Problem: null, Parked: [], Expired: 0 }),
        .. AbandonedTypes(),
    ];

    // ---- effects ----

    /// <summary>Lists the failing effects by group and entity, page by page.</summary>
    /// <exception cref="DeadlineExceededException">A group is unavailable, or no node runs it. The others are listed first.</exception>
    public IAsyncEnumerable<FailingEffect> ListFailingEffectsAsync(CancellationToken cancellationToken = default) =>
        ListAsync(new() { Kind = OutboxQuery.Types.Kind.FailingEffects }, group => group.FailingEffects > 0,
            (host, page, _) => page.Effects.Select(effect => new FailingEffect(new Guid(effect.Id.Span), host.Group, effect.Entity,
                effect.Sequence, effect.Name, TimeOf(effect.EmittedMs), effect.Failures + effect.Interruptions, effect.Error,
                TimeOf(effect.RetryMs))), cancellationToken);

    /// <summary>Lists the attempts that are running, by group and entity, page by page.</summary>
    /// <inheritdoc cref="ListFailingEffectsAsync" path="/exception"/>
    public IAsyncEnumerable<RunningEffect> ListRunningEffectsAsync(CancellationToken cancellationToken = default) =>
        ListAsync(new() { Kind = OutboxQuery.Types.Kind.RunningEffects }, group => group.PendingEffects > 0,
            (host, page, _) => page.Effects.Select(effect => new RunningEffect(new Guid(effect.Id.Span), host.Group, effect.Entity,
                effect.Name, effect.Failures + effect.Interruptions + 1,
                TimeSpan.FromMilliseconds(Math.Max(0, host.Now.ToUnixTimeMilliseconds() - effect.StartedMs)))), cancellationToken);

    /// <summary>Ends an effect's backoff. It does not wait for the attempt.</summary>
    /// <returns>False if the effect is no longer pending.</returns>
    /// <exception cref="DeadlineExceededException">Its group did not answer. The call can be repeated.</exception>
    public Task<bool> RetryEffectAsync(FailingEffect effect, CancellationToken cancellationToken = default) =>
        ChangeAsync(effect, EffectChange.Types.Kind.Retry, cancellationToken);

    /// <summary>Deletes an effect permanently, so that its entity's next one runs. The answer of a running attempt is ignored.</summary>
    /// <returns>False if the effect is no longer pending.</returns>
    /// <exception cref="DeadlineExceededException">Its group did not answer. The call can be repeated.</exception>
    public Task<bool> DiscardEffectAsync(FailingEffect effect, CancellationToken cancellationToken = default) =>
        ChangeAsync(effect, EffectChange.Types.Kind.Remove, cancellationToken);

    // ---- parked work ----

    /// <summary>Lists the parked work by group, type and age, page by page. It omits what a group parks while it is listed.</summary>
    /// <param name="name">The wire name of a command or effect; null for all types.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    /// <exception cref="ArgumentException">No class has such a command or effect.</exception>
    /// <exception cref="DeadlineExceededException">A group is unavailable, or no node runs it. The others are listed first.</exception>
    public IAsyncEnumerable<ParkedItem> ListParkedAsync(string? name = null, CancellationToken cancellationToken = default) =>
        ListAsync(new() { Kind = OutboxQuery.Types.Kind.Parked, Name = name ?? "" },
            group => group.Parked.Any(type => type.Count > 0 && type.Name == (name ?? type.Name)),
            (host, page, first) => page.Parked.Where(item => item.Id.Sequence <= first.ParkedTotals.Sequence)
                .Select(item => Show(host, item)),
            cancellationToken);

    /// <summary>
    /// Retries parked work. A message or an effect joins the end of its queue, and a command is executed at once. If it fails again, it is
    /// parked again under a new id.
    /// </summary>
    /// <returns>False if it is no longer parked.</returns>
    /// <exception cref="DeadlineExceededException">Its group did not answer. The call can be repeated.</exception>
    /// <exception cref="CommandRefusedException">It stays parked: a backlog or the memory is full, or its reply is unreadable.</exception>
    public async Task<bool> RetryAsync(ParkedItem item, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(item);
        cancellationToken.ThrowIfCancellationRequested();
        var host = HostOf(item.Group);
        var isDone = await host.RetryAsync(item.Key, isCommand: item.Kind is not (ParkedKind.Message or ParkedKind.Effect), LogOf(host))
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        if (isDone) LogOf(host, ofRetries: true).Retried($"the parked {item.Name} {item.Id}", item.EntityId);
        return isDone;
    }

    /// <summary>Deletes parked work permanently. Its onReply and onFailure commands do not run.</summary>
    /// <returns>False if it is no longer parked.</returns>
    /// <exception cref="DeadlineExceededException">Its group did not answer. The call can be repeated.</exception>
    public async Task<bool> DiscardAsync(ParkedItem item, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(item);
        cancellationToken.ThrowIfCancellationRequested();
        var host = HostOf(item.Group);
        var isDone = await host.ChangeAsync(new() { Discard = item.Key }).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (isDone) LogOf(host).Discarded($"the parked {item.Name} {item.Id}", item.EntityId);
        return isDone;
    }

    /// <summary>
    /// Pauses a type in all groups. Its effects and timers stay pending. Its messages and other commands without a caller are parked, so
    /// later work overtakes them.
    /// </summary>
    /// <param name="name">The wire name of a command or effect.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentException">No class has such a command or effect.</exception>
    /// <exception cref="DeadlineExceededException">A group did not answer. The call can be repeated.</exception>
    public Task PauseAsync(string name, CancellationToken cancellationToken = default) =>
        SetPausedAsync(name, isPaused: true, cancellationToken);

    /// <summary>Ends a pause. What it has parked stays parked until it is retried.</summary>
    /// <inheritdoc cref="PauseAsync"/>
    public Task ResumeAsync(string name, CancellationToken cancellationToken = default) =>
        SetPausedAsync(name, isPaused: false, cancellationToken);

    private async Task SetPausedAsync(string name, bool isPaused, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var hosts = GroupsWith(name, await ReadAllAsync(cancellationToken).ConfigureAwait(false)).ConvertAll(group => HostOf(group.Group));
        await Task.WhenAll(hosts.Select(host => host.ChangeAsync(isPaused ? new() { Pause = name } : new() { Resume = name })))
            .WaitAsync(cancellationToken).ConfigureAwait(false);
        hosts[0].Log.Warning("{0} was {1} by an operator", name, isPaused ? "paused" : "resumed");
    }

    // A pause may outlive its type.
    private List<OutboxStatus> GroupsWith(string name, OutboxStatus[] groups) =>
        groups.Where(group => _outboxes.Knows(group.Group, name) || group.Parked.Any(type => type.Name == name)).ToList() is [_, ..] found
            ? found : throw new ArgumentException($"no class has a command or effect with the wire name \"{name}\"");

    private Task<OutboxStatus[]> ReadAllAsync(CancellationToken cancellationToken) =>
        Task.WhenAll((OnlyGroup is null ? _outboxes.Hosts : [HostOf(OnlyGroup)]).Select(_outboxes.ReadAsync)).WaitAsync(cancellationToken);

    private IEnumerable<OutboxStatus> AbandonedTypes() =>
        (_node.Placement?.State.Map?.AbandonedSets ?? []).Select(set => new OutboxStatus(set.Name, [], 0, 0, 0, 0)
        {
            Problem = $"no node has the entity type {set.Name}, so its timers, messages and effects are neither executed nor counted; "
                + "deploy a release that has it under that name",
        });

    /// <param name="query">The query of a first page.</param>
    /// <param name="hasAny">Whether a group must be read.</param>
    /// <param name="itemsOf">The items of a group's page. It also gets the group's first page.</param>
    /// <param name="cancellationToken">Ends the listing.</param>
    private async IAsyncEnumerable<T> ListAsync<T>(OutboxQuery query, Func<OutboxStatus, bool> hasAny,
        Func<IOutboxHost, OutboxView, OutboxView, IEnumerable<T>> itemsOf, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var groups = await ReadAllAsync(cancellationToken).ConfigureAwait(false);
        groups = query.Name.Length > 0 ? [.. GroupsWith(query.Name, groups)] : [.. groups, .. AbandonedTypes()];
        foreach (var host in groups.Where(hasAny).Select(group => HostOf(group.Group)))
        {
            var next = new OutboxQuery(query);
            for (OutboxView? first = null; first is null || !next.Cursor.IsEmpty;)
            {
                var page = await host.QueryAsync(next, isLocal: false).WaitAsync(cancellationToken).ConfigureAwait(false);
                foreach (var item in itemsOf(host, page, first ??= page)) yield return item;
                next.Cursor = page.Cursor;
            }
        }
        if (groups.Where(group => group.Problem is not null).ToList() is [var failed, ..] silent)
            throw new DeadlineExceededException(
                $"{BackupText.List(silent.ConvertAll(group => group.Group))} cannot be read: {failed.Problem}", false);
    }

    private static ParkedItem Show(IOutboxHost host, ParkedEntry item)
    {
        var (entity, content) = item.Message is { } message ? (message.Sender, message.Call.Content)
            : item.Effect is { } effect ? (effect.Entity, effect.Content) : (item.Command.Entity, item.Command.Content);
        var id = ParkedItem.IdOf(host.Group, item);
        return new(id, host.Group, item.Id.Sequence, (ParkedKind)item.Kind, item.Id.Name, entity, TimeOf(item.ParkedMs),
            item.Id.IsPaused ? null : Replies.Describe(item.Reason), TextOf(content))
        {
            Reply = item.Command?.Outcome is { Result.IsEmpty: false } outcome ? TextOf(outcome.Result) : null,
            Receiver = item.Message is null ? null : item.Receiver,
            ReceiverId = item.Message?.Call.Entity is [_, ..] receiver ? receiver : null,
        };

        static string TextOf(ByteString bytes) => Utf8.IsValid(bytes.Span) ? bytes.ToStringUtf8() : bytes.ToBase64();
    }

    private async Task<bool> ChangeAsync(FailingEffect effect, EffectChange.Types.Kind kind, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(effect);
        cancellationToken.ThrowIfCancellationRequested();
        var host = HostOf(effect.Group);
        var now = host.Now.ToUnixTimeMilliseconds();
        var change = new EffectChange { Kind = kind, Entity = effect.EntityId, Sequence = effect.Sequence, RetryMs = now };
        var isDone = await host.ChangeAsync(new() { Effect = change }).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (isDone && kind == EffectChange.Types.Kind.Remove) LogOf(host).Discarded($"effect {effect.Name} {effect.Id}", effect.EntityId);
        return isDone;
    }

    // Each has its own rate limit, so that many retries do not suppress the lines of those that fail again.
    private FailureLog LogOf(IOutboxHost host, bool ofRetries = false) => _logs.GetOrAdd((host, ofRetries), _ => new(host));

    private static DateTimeOffset TimeOf(long ms) => DateTimeOffset.FromUnixTimeMilliseconds(ms);

    private IOutboxHost HostOf(string group) => _outboxes.Hosts.FirstOrDefault(host => host.Group == group)
        ?? throw new ArgumentException($"this node has no typed group \"{group}\"; pass an item that this class has listed");
}
