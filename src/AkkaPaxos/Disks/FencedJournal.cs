using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// Forwards the roles' requests to the application's journal until another process makes a <see cref="JournalClaim"/>. Two containers of
/// one node share no file that they could lock.
/// </summary>
/// <remarks>
/// Of two writes with one sequence number the journal fails one, and that role recovers again. Invariant: a recovery completes only if the
/// claim is still the latest afterwards, so no role continues from a successor's entries. Reads and snapshots do not conflict like that, so
/// the claim is also polled, and a successor waits for <see cref="Lease"/>.
/// </remarks>
internal sealed class FencedJournal : UntypedActor, IWithTimers
{
    public const string PluginId = "akkapaxos.fenced-journal";

    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(3);

    // Dozens of groups that recover at once would make calls time out, and open the circuit breaker of the application's actors.
    private const int MaxRecoveries = 8;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1), CheckTimeout = TimeSpan.FromSeconds(30);

    private sealed record Claims(IReadOnlyDictionary<string, long> SequenceNrs, TaskCompletionSource Superseded) : INodeMessage;

    private sealed record Held(IActorRef Receiver, object Message, IActorRef Sender) : INodeMessage;

    /// <summary>The result of a check, which is null if the journal has failed, and the messages that were held before it began.</summary>
    private sealed record Checked(bool? IsLatest, TimeSpan StartedAt, int HeldBefore) : INodeMessage;

    private readonly IActorRef _journal = Persistence.Instance.Apply(Context.System).JournalFor("");
    private readonly Queue<Held> _held = [];
    private Claims _claims = null!; // the first message
    private TimeSpan? _confirmedAt;
    private bool _isChecking;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    /// <summary>Starts the plugin. The task completes when one of these persistence ids gets a higher sequence number.</summary>
    public static Task Start(ExtendedActorSystem system, IReadOnlyDictionary<string, long> sequenceNrs)
    {
        var config = system.Settings.Config;
        var timeout = config.GetString($"{Durability.PluginOf(config, "journal")}.recovery-event-timeout");
        system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString($$"""
            {{PluginId}} {
              class = "{{typeof(FencedJournal).FullName}}, AkkaPaxos"
              plugin-dispatcher = "akka.actor.default-dispatcher"
              max-concurrent-recoveries = {{MaxRecoveries}}
              {{(timeout is null ? "" : $"recovery-event-timeout = {HoconText.Quote(timeout)}")}}
            }
            """));
        var claims = new Claims(sequenceNrs, new(TaskCreationOptions.RunContinuationsAsynchronously));
        Persistence.Instance.Apply(system).JournalFor(PluginId).Tell(claims, ActorRefs.NoSender);
        return claims.Superseded.Task;
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Claims claims:
                _claims = claims;
                Timers.TickAfter(PollInterval);
                break;
            case Tick:
                Timers.TickAfter(PollInterval);
                Check();
                break;
            case Checked { IsLatest: false }:
                _claims.Superseded.SetResult();
                Become(_ => true);
                break;
            case Checked result: OnChecked(result); break;
            case ReplayMessages replay:
                var relay = Context.ActorOf(Props.Create(typeof(Relay), replay.PersistentActor));
                _journal.Forward(new ReplayMessages(replay.FromSequenceNr, replay.ToSequenceNr, replay.Max, replay.PersistenceId, relay));
                break;
            case not Held when Now - _confirmedAt < Lease: _journal.Forward(message); break;
            default:
                _held.Enqueue(message as Held ?? new(_journal, message, Sender));
                Check();
                break;
        }
    }

    private void Check()
    {
        if (_isChecking) return;
        _isChecking = true;
        var result = new Checked(null, Now, _held.Count);
        Task.WhenAll(_claims.SequenceNrs.Select(claim => IsLatestAsync(claim.Key, claim.Value)))
            .PipeTo(Self, success: all => result with { IsLatest = !all.Contains(false) }, failure: _ => result);
    }

    private async Task<bool> IsLatestAsync(string id, long number) =>
        await _journal.Ask<object>(replyTo => new ReplayMessages(number + 1, long.MaxValue, 0, id, replyTo), CheckTimeout, default)
            .ConfigureAwait(false) switch
        {
            RecoverySuccess success => success.HighestSequenceNr <= number,
            ReplayedMessage => false,
            var failure => throw new IOException($"{failure}"),
        };

    private void OnChecked(Checked result)
    {
        _isChecking = false;
        if (result.IsLatest is null) return;
        _confirmedAt = result.StartedAt;
        for (var i = 0; i < result.HeldBefore; i++)
        {
            var (receiver, message, sender) = _held.Dequeue();
            receiver.Tell(message, sender);
        }
        if (_held.Count > 0) Check();
    }

    /// <summary>Passes a replay to its role, and its successful end to the fence.</summary>
    private sealed class Relay(IActorRef role) : UntypedActor
    {
        protected override void PreStart() => Context.Watch(role);

        protected override void OnReceive(object message)
        {
            if (message is RecoverySuccess) Context.Parent.Tell(new Held(role, message, Sender), Self);
            else if (message is not Terminated) role.Forward(message);
            if (message is not ReplayedMessage) Context.Stop(Self);
        }
    }
}
