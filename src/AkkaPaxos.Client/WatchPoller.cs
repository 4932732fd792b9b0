using System.Runtime.CompilerServices;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Client;

/// <summary>Implements watches with long polls. Each poll names the next revision, so a watch can continue on any node.</summary>
internal sealed class WatchPoller(PaxosSession session, AuthenticatedCalls calls)
{
    private const long MaxBytesPerPoll = 1 << 20;
    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(100);

    public async IAsyncEnumerable<WatchResponse> Watch(WatchCreateRequest request, [EnumeratorCancellation] CancellationToken cancel)
    {
        var allowed = await calls.Ask<AuthorizationResponse>(request.Authorization(), cancel).ConfigureAwait(false);
        var (present, authority) = (allowed.Header, allowed.Authority);
        yield return new WatchResponse { Header = present, WatchId = request.WatchId, Created = true };
        var next = request.StartRevision > 0 ? request.StartRevision : present.Revision + 1;
        for (var isQuiet = false; ;)
        {
            var changes = await NextChanges(request.Changes(next, MaxBytesPerPoll), isQuiet, cancel).ConfigureAwait(false);
            if (changes.CompactRevision > next)
            {
                yield return new WatchResponse
                {
                    Header = changes.Header,
                    WatchId = request.WatchId,
                    Canceled = true,
                    CompactRevision = changes.CompactRevision
                };
                yield break;
            }
            if (changes.Authority != authority)
                await calls.Ask<AuthorizationResponse>(request.Authorization(), cancel).ConfigureAwait(false);
            authority = changes.Authority;
            isQuiet = changes.Events.Count == 0 && !isQuiet;
            next = Math.Max(next, changes.NextRevision);
            var response = new WatchResponse
            {
                Header = new() { Revision = next - 1 },
                WatchId = request.WatchId,
                Events = { changes.Events.Select(request.Sees).OfType<Event>() }
            };
            var isReached = response.Header.Revision <= changes.Header.Revision; // not while the watch waits for a future revision
            if (response.Events.Count > 0 || (request.ProgressNotify && isQuiet && isReached)) yield return response;
        }
    }

    // The node answers once it has executed a change. A node that was quiet for a while may be cut off from the others: a linearizable read
    // finds out, and goes to another node then.
    private async Task<EventsResponse> NextChanges(EventsRequest request, bool isQuiet, CancellationToken cancel)
    {
        var question = KvOperations.Encode(new Operation { Events = request });
        while (true)
        {
            // A node of an earlier release answers at once, even without changes. An overloaded node refuses, and so does one whose disk is
            // not admitted yet.
            var pause = Task.Delay(MinPollInterval, cancel);
            try
            {
                var answer = await (isQuiet ? session.Query(question, cancellation: cancel) : session.HeldQuery(question, cancel))
                    .ConfigureAwait(false);
                var changes = KvOperations.Decode<EventsResponse>(answer);
                if (isQuiet || changes.NextRevision > request.StartRevision || changes.CompactRevision > request.StartRevision)
                    return changes;
                await pause.ConfigureAwait(false);
                return changes;
            }
            catch (OverloadedException)
            {
                await pause.ConfigureAwait(false);
            }
        }
    }
}
