using System.Runtime.CompilerServices;
using AkkaPaxos.Node;
using static AkkaPaxos.Typed.GroupQuestions;

namespace AkkaPaxos.Typed;

/// <summary>Lets the calls that a regrouping has refused wait before they are sent again. They share one poll of their group.</summary>
internal static class RegroupingWait
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);
    private static readonly ConditionalWeakTable<Paxos, StrongBox<Task<bool>>> Polls = [];

    /// <summary>Returns once the group serves, has failed, or is no longer in the node's layout.</summary>
    /// <remarks>No call is sent meanwhile, so one that reaches its deadline here is known not to have been executed.</remarks>
    public static async Task WaitAsync(Paxos group, CancellationToken cancellationToken)
    {
        var isOver = false;
        while (!isOver) isOver = await JoinPoll(group).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the number of groups once the node has a layout that is not retired.</summary>
    public static async Task<int> ReadGroupCountAsync(PaxosEntities entities, CancellationToken cancellationToken)
    {
        for (; ; await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false))
        {
            var layout = await entities.ResolveAsync(cancellationToken).ConfigureAwait(false);
            try
            {
                var answer = await layout.Groups[0].Query(View, serializable: false, cancellationToken).ConfigureAwait(false);
                if (Proto.Reply.Parser.ParseFrom(answer.Span).Regroup?.Layout.Stage != Proto.LayoutState.Types.Stage.Retired)
                    return layout.Count;
            }
            catch (PaxosException) when (layout != entities.Layout)
            {
                // The node has learned of the next layout meanwhile.
            }
        }
    }

    private static Task<bool> JoinPoll(Paxos group)
    {
        var poll = Polls.GetValue(group, _ => new(Task.FromResult(false)));
        lock (poll)
        {
            if (poll.Value!.IsCompleted)
                using (ExecutionContext.SuppressFlow()) poll.Value = Task.Run(() => PollAsync(group));
            return poll.Value;
        }
    }

    // It ends after a while, because its callers may have given up.
    private static async Task<bool> PollAsync(Paxos group)
    {
        using var limit = new CancellationTokenSource(MaxWait);
        try
        {
            do await Task.Delay(PollInterval, limit.Token).ConfigureAwait(false);
            while (group.Runtime.Node.Settings.IsCurrent(group.Settings) && !await IsActiveAsync().ConfigureAwait(false));
            return true;
        }
        catch (Exception e) when (e is PaxosException or OperationCanceledException)
        {
            return !limit.IsCancellationRequested; // the calls find out about a failure for themselves
        }

        async Task<bool> IsActiveAsync() =>
            Proto.Reply.Parser.ParseFrom((await group.Query(View, serializable: true, limit.Token).ConfigureAwait(false)).Span)
                .Regroup?.Layout.Stage is null or Proto.LayoutState.Types.Stage.Active;
    }
}
