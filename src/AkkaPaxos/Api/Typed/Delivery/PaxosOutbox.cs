using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos;

/// <summary>An effect whose last attempt has failed. The later effects of its entity wait for it.</summary>
/// <param name="Id">See <see cref="EffectContext.Id"/>.</param>
/// <param name="Group">The group that stores it.</param>
/// <param name="EntityId">The entity that emitted it; empty if the state machine has no entities.</param>
/// <param name="Sequence">See <see cref="EffectContext.Sequence"/>.</param>
/// <param name="Name">The wire name of its class.</param>
/// <param name="EmittedAt">The log's time when it was emitted.</param>
/// <param name="Failures">The number of attempts that have failed.</param>
/// <param name="Error">The type and message of the last exception.</param>
/// <param name="RetryAt">When the next attempt is due.</param>
public sealed record FailingEffect(Guid Id, string Group, string EntityId, long Sequence, string Name, DateTimeOffset EmittedAt,
    int Failures, string Error, DateTimeOffset RetryAt);

/// <summary>Shows the pending messages and effects of a service, and retries or discards failing effects. It works on any node.</summary>
/// <remarks>Reads are linearizable per group, and wake idle groups. Each group must answer within <c>akkapaxos.call-timeout</c>.</remarks>
public sealed class PaxosOutbox
{
    private readonly NodeOutboxes _outboxes;

    private PaxosOutbox(NodeOutboxes outboxes) => _outboxes = outboxes;

    /// <summary>The outboxes of the groups that an actor system's node is configured with.</summary>
    public static PaxosOutbox Get(ActorSystem system) =>
        new(NodeExtension.Of(system).Node.Outboxes as NodeOutboxes ?? new NodeOutboxes([], NodeExtension.Of(system).Entities));

    /// <summary>Reads each group that declares messages or effects. One that fails has a <see cref="OutboxStatus.Problem"/>.</summary>
    public async Task<IReadOnlyList<OutboxStatus>> GetStatusAsync(CancellationToken cancellationToken = default) =>
        await Task.WhenAll(_outboxes.Hosts.Select(_outboxes.ReadAsync)).WaitAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Lists the failing effects by group and entity, page by page.</summary>
    /// <exception cref="DeadlineExceededException">A group is unavailable. The effects of the available ones are listed first.</exception>
    public async IAsyncEnumerable<FailingEffect> ListFailingEffectsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var groups = await GetStatusAsync(cancellationToken).ConfigureAwait(false);
        foreach (var host in groups.Where(group => group.FailingEffects > 0).Select(group => HostOf(group.Group)))
        {
            var query = new OutboxQuery { Kind = OutboxQuery.Types.Kind.FailingEffects };
            do
            {
                var page = await host.QueryAsync(query, isLocal: false).WaitAsync(cancellationToken).ConfigureAwait(false);
                foreach (var effect in page.Effects)
                    yield return new FailingEffect(new Guid(effect.Id.Span), host.Group, effect.Entity, effect.Sequence, effect.Name,
                        DateTimeOffset.FromUnixTimeMilliseconds(effect.EmittedMs), effect.Failures, effect.Error,
                        DateTimeOffset.FromUnixTimeMilliseconds(effect.RetryMs));
                query.Cursor = page.Cursor;
            }
            while (!query.Cursor.IsEmpty);
        }
        if (groups.Where(group => group.Problem is not null).ToList() is [var first, ..] silent)
            throw new DeadlineExceededException(
                $"the effects of {BackupText.List(silent.ConvertAll(group => group.Group))} cannot be read: {first.Problem}", false);
    }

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

    private async Task<bool> ChangeAsync(FailingEffect effect, EffectChange.Types.Kind kind, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(effect);
        cancellationToken.ThrowIfCancellationRequested();
        var host = HostOf(effect.Group);
        var now = host.Now.ToUnixTimeMilliseconds();
        var change = new EffectChange { Kind = kind, Entity = effect.EntityId, Sequence = effect.Sequence, RetryMs = now };
        var isDone = await host.ChangeAsync(new() { Effect = change }).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (isDone && kind == EffectChange.Types.Kind.Remove)
            host.Log.Warning("{0} was discarded by an operator",
                host.Describe($"effect {effect.Name} {effect.Id}", effect.EntityId).ReplaceLineEndings(" "));
        return isDone;
    }

    private IOutboxHost HostOf(string group) => _outboxes.Hosts.FirstOrDefault(host => host.Group == group)
        ?? throw new ArgumentException($"this node has no group \"{group}\" with effects; pass an effect from ListFailingEffectsAsync");
}
