using System.Buffers.Binary;
using System.Diagnostics;
using System.Text;
using Akka.TestKit;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit;

/// <summary>A client of the replicas of <see cref="RoleTestBase.StartCluster"/>. It retries a call until it has a reply.</summary>
/// <remarks>Make one call at a time. With virtual time, a call advances the clock while it waits.</remarks>
public sealed class RoleClient
{
    private const int PollsPerRetry = 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    private readonly TestProbe _inbox;
    private readonly IPeerDirectory _peers;
    private readonly Action<TimeSpan>? _advance;
    private long _session;
    private long _sequence;
    private long _queries;

    internal RoleClient(TestProbe inbox, IPeerDirectory peers, Action<TimeSpan>? advance)
    {
        _inbox = inbox;
        _peers = peers;
        _advance = advance;
        Timeout = inbox.TestKitSettings.DefaultTimeout;
    }

    /// <summary>How much real time a call waits for a reply; initially <c>akka.test.default-timeout</c>.</summary>
    public TimeSpan Timeout { get; set; }

    /// <summary>Submits a command to a node's replica, and returns its result. The first call also opens a session.</summary>
    /// <exception cref="TimeoutException">The replica did not reply.</exception>
    /// <exception cref="InvalidOperationException">The replica refused the command.</exception>
    public string Submit(string operation, int node = 1) =>
        Encoding.UTF8.GetString(SubmitBytes(Encoding.UTF8.GetBytes(operation), node).Span);

    /// <inheritdoc cref="Submit"/>
    public ReadOnlyMemory<byte> SubmitBytes(ReadOnlyMemory<byte> operation, int node = 1)
    {
        if (_session == 0) _session = BinaryPrimitives.ReadInt64BigEndian(Execute(new Command(0, 1, 1, default), node).Span);
        _sequence++;
        return Execute(new Command(_session, _sequence, _sequence, operation), node);
    }

    /// <summary>Makes a linearizable read at a node's replica.</summary>
    /// <exception cref="TimeoutException">The replica did not reply.</exception>
    /// <exception cref="InvalidOperationException">The replica refused the query.</exception>
    public string Read(string query = "", int node = 1) => Encoding.UTF8.GetString(ReadBytes(Encoding.UTF8.GetBytes(query), node).Span);

    /// <inheritdoc cref="Read"/>
    public ReadOnlyMemory<byte> ReadBytes(ReadOnlyMemory<byte> query, int node = 1)
    {
        var id = ++_queries;
        var reply = Call(new QueryRequest([new Query(id, Serializable: false, query)]), node,
            message => (message as QueryResponse)?.Results.FirstOrDefault(result => result.Id == id));
        return reply.Status == QueryStatus.Ok ? reply.Result : throw Refused(reply.Status, node);
    }

    private ReadOnlyMemory<byte> Execute(Command command, int node)
    {
        var reply = Call(new Request([command]), node,
            message => (message as Response)?.Replies.FirstOrDefault(one => new CommandId(one.Client, one.Sequence) == command.Id));
        return reply.Status == ReplyStatus.Ok ? reply.Result : throw Refused(reply.Status, node);
    }

    private T Call<T>(object request, int node, Func<object?, T?> findReply) where T : class
    {
        var waited = Stopwatch.StartNew();
        for (var polls = 0; waited.Elapsed < Timeout; polls++)
        {
            if (polls % PollsPerRetry == 0) _peers.Replica(new NodeId(node)).Tell(request, _inbox.Ref);
            if (findReply(_inbox.ReceiveOne(PollInterval)) is { } reply) return reply;
            _advance?.Invoke(PollInterval);
        }
        throw new TimeoutException($"the replica of node {node} did not reply within {Timeout.TotalSeconds} s; check that it, a leader "
            + "and a quorum of acceptors are running actors, and see the log for their errors");
    }

    private static InvalidOperationException Refused(Enum status, int node) =>
        new($"the replica of node {node} replied {status}; to test such a reply, send the request from a probe");
}
