using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Swarm;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;
using Receipt = AkkaPaxos.Typed.Proto.Receipt;

namespace AkkaPaxos.TestKit.Tests.Swarm;

/// <summary>A change that closely follows another wakes nothing.</summary>
internal sealed class SleepyLoops(GroupRuntime group, Action<Exception> failed) : BackgroundLoops(group, failed)
{
    public override async IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query)
    {
        var quietUntil = TimeSpan.Zero;
        await foreach (var answer in base.Subscribe(query).ConfigureAwait(false))
        {
            if (Waiter.Now < quietUntil) continue;
            quietUntil = Waiter.Now + TimeSpan.FromMilliseconds(500);
            yield return answer;
        }
    }
}

/// <summary>Breaks one rule of messages, effects or backups, by changing the calls and answers that carry it.</summary>
internal sealed class FlawedHost(IOutboxHost host, string flaw) : IOutboxHost
{
    public string Group => host.Group;

    public Contract Contract => host.Contract;

    public Waiter Waiter => host.Waiter;

    public DateTimeOffset Now => host.Now;

    public ILoggingAdapter Log => host.Log;

    public string TargetOf(string receiver) => host.TargetOf(receiver);

    public Contract ContractOf(string receiver) => host.ContractOf(receiver);

    public Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver) => host.LayoutOfAsync(receiver);

    public IOutboxHost? FindHeir(string entity) => host.FindHeir(entity);

    public (long Own, long Receiver) EpochsInMap(ChannelId receiver) => host.EpochsInMap(receiver);

    public async Task<Reply> SubmitAsync(Call call, ChannelId? to)
    {
        if (flaw == "ids-by-position" && call.Envelope is not null) call.HasContentIds = false;
        if (flaw == "unfenced") call.History = 0;
        if (flaw == "late-success-dropped") call.Attempt = null;
        if (flaw == "certain" && call.Attempt is not null) call.Outcome?.IsCertain = true;
        if (flaw == "keeps-abandoned-effects" && call.Scrub is { After.IsEmpty: true } scrub) scrub.After = ByteString.CopyFromUtf8("az");
        // A backup does not suspend delivery.
        if (flaw == "unheld" && call.OutboxChange is { Hold: not null } or { Release.Length: > 0 })
            return new Reply { Receipt = Receipt.Done };
        // A retry looks like a new message.
        if (flaw == "repeated" && call.Envelope is { } envelope) envelope.Epoch = host.Waiter.Now.Ticks;
        // Only its epoch and number tell a message from a duplicate.
        if (flaw == "unstamped" && call.Envelope is { Stamp: > 0 }) (call.Envelope.Stamp, call.Envelope.PreviousStamp) = (1, 0);
        if (flaw is "dropped" or "deadlocked")
        {
            var outcome = await host.SubmitAsync(call, to).ConfigureAwait(false);
            // A message that finds no room is settled, or no cycle of waiting is found.
            if (flaw == "deadlocked") outcome.WaitDepth = 0;
            else if (outcome.WaitDepth > 0) outcome.Receipt = Receipt.Done;
            return outcome;
        }
        if (flaw != "lost" || call.Envelope is null) return await host.SubmitAsync(call, to).ConfigureAwait(false);
        // A message is settled without waiting for its receiver. Only fees, because they need no refund.
        var reply = host.SubmitAsync(call, to);
        return call.Name == nameof(Fee) ? new Reply { Receipt = Receipt.Done } : await reply.ConfigureAwait(false);
    }

    public async Task<OutboxView> QueryAsync(OutboxQuery query, bool isLocal)
    {
        var view = await host.QueryAsync(query, isLocal).ConfigureAwait(false);
        foreach (var effect in view.Effects.Where(_ => flaw == "impatient")) effect.Runner = 0;
        foreach (var batch in view.Batches.Where(_ => flaw == "any-reply")) batch.Version = Contract.Version;
        // The first two messages of a batch change places.
        foreach (var messages in view.Batches.Select(batch => batch.Rows))
            if (flaw == "reordered" && messages.Count > 1) (messages[0], messages[1]) = (messages[1], messages[0]);
        return view;
    }
}
