using Akka.Actor;
using Akka.Persistence;

namespace AkkaPaxos.Node;

/// <summary>Reads and writes the rows of one persistence id by position, which is their sequence number. Each row is bytes.</summary>
internal sealed class JournalRows(ExtendedActorSystem system, IActorRef journal, string persistenceId)
{
    public sealed record Row(long Position, byte[] Bytes);

    /// <summary>The rows that were asked for, and the highest position ever written.</summary>
    public sealed record Page(IReadOnlyList<Row> Rows, long Highest);

    // Akka's replay filter would discard rows if writers with different ids alternated.
    private const string Writer = "akkapaxos";

    // A journal reports its own timeouts. This one is for a journal that has restarted and lost the request.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public Task<Page> ReadAsync(long from, long to) =>
        CallAsync(replyTo => new ReplayMessages(from, to, to - from + 1, persistenceId, replyTo));

    public async Task<long> ReadHighestAsync() => (await ReadAsync(from: 1, to: 0).ConfigureAwait(false)).Highest;

    public Task WriteAsync(long position, byte[] bytes) => CallAsync(replyTo =>
        new WriteMessages([new AtomicWrite(new Persistent(bytes, position, persistenceId, writerGuid: Writer))], replyTo, 0));

    public Task DeleteToAsync(long position) => CallAsync(replyTo => new DeleteMessagesTo(persistenceId, position, replyTo));

    private Task<Page> CallAsync(Func<IActorRef, object> request)
    {
        var done = new TaskCompletionSource<Page>(TaskCreationOptions.RunContinuationsAsynchronously);
        var replyTo = system.SystemActorOf(Props.Create(typeof(Call), persistenceId, done));
        journal.Tell(request(replyTo), replyTo);
        return done.Task;
    }

    /// <summary>Collects the journal's replies to one request.</summary>
    private sealed class Call(string id, TaskCompletionSource<Page> done) : UntypedActor
    {
        private readonly List<Row> _rows = [];

        protected override void PreStart() => SetReceiveTimeout(Timeout);

        protected override void PostStop() => done.TrySetCanceled();

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case ReplayedMessage { Persistent: { Payload: byte[] bytes } row }: _rows.Add(new Row(row.SequenceNr, bytes)); break;
                case ReplayedMessage: done.TrySetException(new IOException($"{id} has an unknown record")); break;
                case RecoverySuccess m: done.TrySetResult(new Page(_rows, m.HighestSequenceNr)); break;
                case WriteMessageSuccess or DeleteMessagesSuccess: done.TrySetResult(new Page([], 0)); break;
                case ReplayMessagesFailure m: done.TrySetException(m.Cause); break;
                case WriteMessageFailure m: done.TrySetException(m.Cause); break;
                case WriteMessageRejected m: done.TrySetException(m.Cause); break;
                case DeleteMessagesFailure m: done.TrySetException(m.Cause); break;
                case ReceiveTimeout: done.TrySetException(new TimeoutException($"the journal did not answer a request for {id}")); break;
                case WriteMessagesSuccessful or WriteMessagesFailed: break; // the row's own result follows
                default: Unhandled(message); break;
            }
            if (done.Task.IsCompleted) Context.Stop(Self);
        }
    }
}
