using System.IO.Hashing;
using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using Google.Protobuf;
using Map = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// Logs whose results depend on an old rule, and that a cluster writes too rarely to be recorded. They compile with the release's
/// internals and with the current ones.
/// </summary>
internal static class RulesOf03dd34c0
{
    private const ulong Cluster = 47;

    public static IEnumerable<string> Logs => ["map-1", "map-2", "map-3", "map-4", "map-5", "map-6", "order", "answers"];

    /// <summary>Executes a log, and returns a line for each slot, with the state's checksum and a hash of the answers.</summary>
    public static IEnumerable<string> Execute(string log)
    {
        var (machine, slots) = log.Split('-') switch
        {
            ["map", var rules] => ((IStateMachine)new PlacementStateMachine(), ChangesOfMap(int.Parse(rules))),
            ["order"] => (new Counter(), Overtaking()),
            _ => (new Counter(), Unacknowledged()),
        };
        var state = new ReplicatedState(machine, 100, new(new Configuration([new Member(new NodeId(1), "akka://n1")])));
        foreach (var commands in slots)
        {
            var answers = new XxHash3();
            state.Execute(Value.Batch(commands), (_, answer) => answers.Append([(byte)answer.Outcome, .. answer.Result.Span]));
            yield return $"{log} {state.SlotOut - 1} {state.Checksum:x16} {answers.GetCurrentHashAsUInt64():x16}";
        }
    }

    // Each change after the first two is refused, or has another effect, below some version of the rules.
    private static IEnumerable<Command[]> ChangesOfMap(int rules)
    {
        Map.Change[] changes =
        [
            new() { Initialize = new() { Cluster = Cluster } },
            Register(1, "akka://n1"),
            Register(2, "akka://n1"),
            Register(1, "akka://moved"),
            new() { Moves = Map.Moves.Pause },
            new() { Resize = new() { Set = "accounts", Replicas = 1 } },
            new() { Discard = 1 },
            new() { Regroup = new() { Set = "accounts", Id = 1, Begin = 4 } },
            new() { Drop = "accounts" },
        ];
        yield return [Record(rules), OpenSession(1)];
        foreach (var (index, change) in changes.Index())
            yield return [new(1, index + 1, 1, new Map.Changes { Cluster = Cluster, Changes_ = { change } }.ToByteArray())];
    }

    private static Map.Change Register(int node, string address) => new()
    {
        Register = new()
        {
            Node = new() { Id = node, Address = address, Sets = { "accounts" }, ClusterName = new() { Text = "bank" } },
            Sets = { new Map.Set { Name = "accounts", Count = 2, Replicas = 3, StateMachine = "Account" } },
            HasRegistered = true,
        },
    };

    // A command overtakes its predecessor before the order record, and another one after it.
    private static IEnumerable<Command[]> Overtaking() =>
        [[OpenSession(1)], [After(1)], [After(0)], [Record(1L << 31)], [After(3)], [After(2)], [After(3)]];

    private static Command After(long predecessor) => new(1, predecessor + 1, 1, default) { After = predecessor };

    // The sessions keep more answers than they may from the send-back record on.
    private static IEnumerable<Command[]> Unacknowledged() => Enumerable.Range(1, 34).Select(client => (Command[])
        [OpenSession(client), .. Enumerable.Range(1, 8000).Select(sequence => new Command(client, sequence, 1, default))]);

    private static Command OpenSession(long token) => new(0, token, 0, default);

    private static Command Record(long sequence) => new(-1, sequence, 0, default);

    private sealed class Counter : IStateMachine
    {
        public ulong Checksum { get; private set; }

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => BitConverter.GetBytes(++Checksum);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => default;

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => throw new NotSupportedException();

        public void Restore(ReadOnlyMemory<byte> part) => throw new NotSupportedException();
    }
}
