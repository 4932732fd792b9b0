using System.Runtime.CompilerServices;
using AkkaPaxos.Consensus;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>A node without Paxos, with a store of its own, and switches for failures.</summary>
internal class FakeNode : IKvBackend
{
    private TaskCompletionSource _executed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string? _url;

    public KvStateMachine Machine { get; } = new();

    public MeterOwner MeterOwner => new(Node, this);

    public Task Woken => Task.CompletedTask;

    public IReadOnlyList<Paxos> Groups => [];

    public Paxos? StoreGroup => null;

    public PaxosPlacement? Placement => null;

    public long Quota => new Kv.Upkeep.UpkeepSettings().Quota;

    public string? WhyRestartIsNeeded => null;

    // Subclasses implement members of the interface again.
    private IKvBackend Backend => this;

    /// <summary>Whether there is no majority: then no request that needs one is answered.</summary>
    public bool Stalled { get; set; }

    /// <summary>Whether changes of the members are not answered, although reads are.</summary>
    public bool StallsChanges { get; set; }

    /// <summary>Answers that need the leader wait for this task.</summary>
    public Task Delay { get; set; } = Task.CompletedTask;

    public int Leader { get; set; } = 3;

    public Exception? Failure { get; set; }

    public int Submitted { get; private set; }

    public int Queried { get; private set; }

    public Configuration Members { get; private set; } = new(
        [new(new NodeId(1), "akka.tcp://akkapaxos@127.0.0.1:4051"),
            new(new NodeId(2), "akka.tcp://akkapaxos@127.0.0.1:4052", Disk: new DiskId(7))]);

    /// <summary>The texts with which the next member changes are refused.</summary>
    public Queue<string> Refusals { get; } = new();

    /// <summary>Thrown by the next membership changes, before <see cref="Refusals"/>.</summary>
    public Queue<Exception> ChangeFailures { get; } = new();

    /// <summary>The member changes that came with force.</summary>
    public List<MemberChange> Forced { get; } = [];

    public ulong ClusterId { get; init; } = 14841639068965178418;

    public int Node => 2;

    public long Round => 7;

    public string? Problem { get; set; }

    /// <summary>Why the next node must not be stopped yet, as the node itself says.</summary>
    public string? NotReady { get; set; }

    public Task<ReadOnlyMemory<byte>> Execute(ClientCall call, CancellationToken cancel) => call switch
    {
        { Kind: not CallKind.Command } => Backend.Query(call.Operation, call.Kind == CallKind.SerializableRead, cancel),
        { Epoch: > 0 } => Submit(call.Operation, call.Epoch, cancel),
        _ => Submit(call.Operation, cancel),
    };

    public async Task<Answered> QueryWithEpoch(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel) =>
        new(await Backend.Query(query, serializable, cancel), 0);

    public virtual async IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        yield return await Backend.HeldQuery(query, cancel);
    }

    public Task<bool?> HasLeader() => Task.FromResult<bool?>(Leader != 0);

    public Task<IReadOnlyList<NodeReport>> OtherGroups(CancellationToken cancel) => Task.FromResult<IReadOnlyList<NodeReport>>([]);

    public virtual Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, long epoch, CancellationToken cancel) =>
        throw new EpochOverException(epoch, 0);

    public virtual Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, CancellationToken cancel)
    {
        Submitted++;
        return Answer(false, () => Apply(operation), cancel);
    }

    /// <summary>Executes an operation at once, whatever the switches say.</summary>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        lock (Machine)
        {
            var answer = Machine.Apply(operation);
            _executed.TrySetResult();
            _executed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return answer;
        }
    }

    public Task<ReadOnlyMemory<byte>> HeldQuery(ReadOnlyMemory<byte> query, CancellationToken cancel) =>
        Next(Machine.HeldQuery(query)!, cancel);

    protected async Task<ReadOnlyMemory<byte>> Next(Func<bool, ReadOnlyMemory<byte>?> held, CancellationToken cancel)
    {
        while (true)
        {
            if (Failure is not null) throw Failure;
            Task executed;
            lock (Machine)
            {
                if (held(false) is { } answer) return answer;
                executed = _executed.Task;
            }
            await executed.WaitAsync(cancel);
        }
    }

    public Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel)
    {
        Queried++;
        return Answer(serializable, () => Machine.Query(query), cancel);
    }

    public long? SecondsLeft(long lease, long change) => Left.TryGetValue(lease, out var seconds) ? seconds : null;

    /// <summary>The seconds that leases have left by this node's count.</summary>
    public Dictionary<long, long> Left { get; } = [];

    /// <summary>Whether the node runs an acceptor alone.</summary>
    public bool OnlyVotes { get; set; }

    /// <summary>Whether the node reads its disk or catches up.</summary>
    public bool IsStarting { get; set; }

    public Task<NodeReport> Status(CancellationToken cancel) => Task.FromResult(new NodeReport(
        2,
        "akka.tcp://akkapaxos@127.0.0.1:4052",
        "default",
        [
            new RoleReport("acceptor", true, null) { Class = "My.Acceptor, My" },
            .. OnlyVotes ? [] : (RoleReport[])[new("leader", false, "no disk"), new("replica", true, null)],
        ],
        "7.3",
        Leader,
        18,
        17,
        Machine.Checksum.ToString("x16"),
        1,
        [
            .. Members.Members.Select(m => new PeerReport(
                m.Id.Value, m.Address, m.Id.Value != 1, m.Id.Value != 1, m.Id.Value == 1 ? 12 : 17, Votes: m.Votes,
                Disk: m.Disk == DiskId.None ? null : $"{m.Disk}", ClientUrl: m.Id.Value == 2 ? _url : null)),
        ],
        null,
        Configuration: Members.Version,
        NotReady: NotReady)
    {
        Build = "JIT",
        IsStarting = IsStarting,
    });

    public async Task<Configuration> Reconfigure(IReadOnlyList<MemberChange> changes, bool force, CancellationToken cancel)
    {
        if (Stalled || StallsChanges) await Task.Delay(Timeout.Infinite, cancel);
        if (changes.FirstOrDefault(c => c.Address.Contains("://") && !c.Address.StartsWith("akka", StringComparison.Ordinal)) is { } wrong)
            throw new ArgumentException($"\"{wrong.Address}\" is not an address");
        if (ChangeFailures.TryDequeue(out var failure)) throw failure;
        if (Refusals.TryDequeue(out var refusal) || MemberChange.Apply(Members, changes, out refusal) is not { } next)
            throw new ReconfigurationRefusedException(refusal);
        if (force) Forced.AddRange(changes);
        return Members = next;
    }

    public async Task MoveLeader(int node, CancellationToken cancel)
    {
        if (node is < 1 or > 3) throw new ArgumentException($"node {node} is not a member; the members are 1, 2, 3");
        if (Stalled) await Task.Delay(Timeout.Infinite, cancel);
        Leader = node;
    }

    public async Task Snapshot(Func<string, StateSnapshot, Task> send, CancellationToken cancel)
    {
        await Answer(true, () => default, cancel);
        var state = new ReplicatedState(Machine, 1, new ConfigurationHistory(Members)); // before slot 1
        await send("default", new StateSnapshot(17, StateStream.Chunks(state.Snapshot()(), StateSnapshot.ChunkBytes)));
    }

    public void ServesAt(string url) => _url = url;

    public ResourceReport Resources() => new(1, 2.5, 3_000_000_000, 4, 5, 6, 7, [8, 9, 10], 0.5);

    public Task<string?> Problems() => Task.FromResult(Problem);

    public Task<IReadOnlyList<TraceEntry>> Trace(long fromSlot, long toSlot, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<TraceEntry>>(
        [.. new[] { 4L, 5, 6 }.Where(s => s >= fromSlot && s <= toSlot)
            .Select(s => new TraceEntry(DateTimeOffset.UnixEpoch, 3, "commander", 2, "acceptor", s, $"Accept(7.3, {s})"))]);

    private async Task<ReadOnlyMemory<byte>> Answer(bool local, Func<ReadOnlyMemory<byte>> answer, CancellationToken cancel)
    {
        if (Failure is not null) throw Failure;
        if (Stalled && !local) await Task.Delay(Timeout.Infinite, cancel);
        if (!local) await Delay.WaitAsync(cancel);
        lock (Machine) return answer();
    }
}

/// <summary>A <see cref="FakeNode"/> that pushes the store's changes as a real node does; the other one is asked again and again.</summary>
internal sealed class PushingNode : FakeNode
{
    public int Subscribed { get; private set; }

    public override async IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        Subscribed++;
        for (var held = Machine.HeldQuery(query)!; ;) yield return await Next(held, cancel);
    }
}
