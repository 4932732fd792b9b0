using Akka.Event;
using AkkaPaxos.Hocon;
using Google.Protobuf;
using Messages = AkkaPaxos.StateMachine.Proto;

namespace AkkaPaxos.Node;

/// <summary>The groups that the entities of one name are spread over between two regroupings, as one node has them. Thread-safe.</summary>
internal sealed class EntityLayout(string name, IReadOnlyList<Paxos> groups, ILoggingAdapter log)
{
    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private Messages.EntityAnswer? _agreed;
    private Inquiry? _inquiry;
    private Task? _ended; // shared, because a wait that is canceled would leave its own behind

    // The calls that come before the first answer share one question, which ends when the last of them has given up.
    private sealed record Inquiry(Task<Messages.EntityAnswer> Answer, CancellationTokenSource Cancellation)
    {
        public int Callers { get; set; }
    }

    /// <summary>The node's groups, in order. Without placement, there may be more than <see cref="Count"/>.</summary>
    public IReadOnlyList<Paxos> Groups => groups;

    /// <inheritdoc cref="NodeSettings.IsLayoutProvisional"/>
    public bool IsProvisional { get; } = groups[0].Runtime.Node.Settings.IsLayoutProvisional(name);

    /// <summary>The number of groups according to the logs; 0 before <see cref="ResolveAsync"/>.</summary>
    public int Count => Volatile.Read(ref _agreed)?.Groups ?? 0;

    /// <summary>Identifies the layout in the logs, after <see cref="ResolveAsync"/>; 0 if the entities were never regrouped.</summary>
    public ulong Id => _agreed?.Layout ?? 0;

    /// <summary>What handlers see added to the slots, after <see cref="ResolveAsync"/>.</summary>
    public long SlotBase => _agreed?.SlotBase ?? 0;

    /// <summary>Completes when the node has learned of the next layout.</summary>
    public Task Replaced => _replaced.Task;

    public static string CountKey(string name) => $"akkapaxos.groups.{HoconText.Key(name)}.count";

    public void MarkReplaced() => _replaced.TrySetResult();

    /// <summary>Waits for <see cref="Replaced"/>.</summary>
    /// <exception cref="NodeFailedException">The node has stopped.</exception>
    public async Task WaitUntilReplacedAsync(CancellationToken cancellation)
    {
        var node = groups[0].Runtime.Node;
        _ended ??= Task.WhenAny(Replaced, node.Stopped, node.System.WhenTerminated);
        await _ended.WaitAsync(cancellation).ConfigureAwait(false);
        if (!Replaced.IsCompleted)
            throw new NodeFailedException($"this node has stopped before it learned the number of groups of {name}; use another one");
    }

    /// <summary>An entity's group, after <see cref="ResolveAsync"/>.</summary>
    public Paxos GroupOf(string id) => groups[PaxosEntities.GroupIndexOf(id, Count)];

    /// <summary>Learns the number of groups from the logs, and fixes it there if this is the first use.</summary>
    /// <exception cref="EntitiesSpreadOtherwiseException">The entities are spread over more groups than this node has.</exception>
    public async ValueTask ResolveAsync(CancellationToken cancellation)
    {
        if (Count == 0)
        {
            var agreed = await JoinInquiryAsync(cancellation).ConfigureAwait(false);
            if (Interlocked.Exchange(ref _agreed, agreed) is null && Count != groups.Count) log.Warning("{0}", Differs(Count));
        }

        if (Count > groups.Count) throw new EntitiesSpreadOtherwiseException(Differs(Count));
    }

    public string Differs(int count) =>
        $"the entities of {name} are spread over {count} groups, but this node has {groups.Count}: set {CountKey(name)} to {count}";

    private async Task<Messages.EntityAnswer> JoinInquiryAsync(CancellationToken cancellation)
    {
        Inquiry inquiry;
        lock (_lock)
        {
            if (_inquiry is null or { Answer.IsFaulted: true })
            {
                var source = new CancellationTokenSource();
                _inquiry = new(Task.Run(() => AskAsync(source.Token), CancellationToken.None), source);
            }
            inquiry = _inquiry;
            inquiry.Callers++;
        }
        try
        {
            return await inquiry.Answer.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (Leave(inquiry)) await inquiry.Cancellation.CancelAsync().ConfigureAwait(false);
        }
    }

    // Returns whether it was the last caller.
    private bool Leave(Inquiry inquiry)
    {
        lock (_lock)
        {
            if (--inquiry.Callers > 0) return false;
            if (ReferenceEquals(_inquiry, inquiry)) _inquiry = null;
            return true;
        }
    }

    // Each group that was used knows what the first one has settled. So all are asked, and none has to be there.
    private async Task<Messages.EntityAnswer> AskAsync(CancellationToken cancellation)
    {
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var call = new Messages.EntityCall { Groups = groups.Count }.ToByteArray();
        var answers = groups.Select(g => g.Query(call, serializable: true, asking.Token))
            .Append(groups[0].Runtime.Session.SubmitIndependent(call, asking.Token));
        Task? failed = null;
        try
        {
            await foreach (var answer in Task.WhenEach(answers).ConfigureAwait(false))
                if (answer.IsFaulted) failed = answer; // that group may have stopped, and another one may know
                else if (Messages.EntityAnswer.Parser.ParseFrom((await answer.ConfigureAwait(false)).Span) is { Groups: > 0 } agreed)
                    return agreed;
            if (failed is not null) await failed.ConfigureAwait(false);
        }
        finally
        {
            await asking.CancelAsync().ConfigureAwait(false);
        }

        throw groups[0].Settings.Wrong("state-machine",
            " does not host entities: derive it from ReplicatedEntity or EntityStateMachine<T>");
    }
}
