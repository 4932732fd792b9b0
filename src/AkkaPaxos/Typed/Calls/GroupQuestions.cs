using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Reads facts about a type's groups for the application, within the call timeout.</summary>
internal static class GroupQuestions
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The query for a group's <see cref="Proto.RegroupView"/>, which every typed group answers in every stage.</summary>
    public static byte[] View { get; } = new Proto.Call { Regroup = new() }.ToByteArray();

    /// <param name="settings">Those of any of the type's groups.</param>
    /// <param name="ask">Gets a token with the deadline.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static Task<int> AskAsync(PaxosSettings settings, Func<CancellationToken, Task<int>> ask, CancellationToken cancellationToken) =>
        Deadline.RunAsync(ask, settings.CallTimeout, () => throw new DeadlineExceededException(
            $"the groups of {settings.PartOf ?? settings.Group} did not answer within {settings.CallTimeout.TotalSeconds:0.###} s; see "
            + "`akkapaxos status`", isOutcomeUnknown: false), cancellationToken);

    /// <summary>The lowest version among some groups. They are found again if a regrouping removes one meanwhile.</summary>
    public static Task<int> ReadVersionAsync(PaxosSettings settings, Func<CancellationToken, ValueTask<IReadOnlyList<Paxos>>> find,
        CancellationToken cancellationToken) => AskAsync(settings, async cancel =>
    {
        for (; ; await Task.Delay(RetryInterval, cancel).ConfigureAwait(false))
        {
            try
            {
                var groups = await find(cancel).ConfigureAwait(false);
                var answers = await Task.WhenAll(groups.Select(group => group.Query(View, serializable: false, cancel)))
                    .ConfigureAwait(false);
                return answers.Min(answer => Proto.Reply.Parser.ParseFrom(answer.Span).Regroup.Version);
            }
            catch (RegroupingException)
            {
                // The node has the next layout by now.
            }
        }
    }, cancellationToken);
}
