using System.IO.Hashing;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A service with two plain groups, a composite and entities on disk. The script <c>record-service</c> compiles this file against a
/// released commit and runs <see cref="Write"/>, so it must use only the API of 350cb5b.
/// </summary>
public static class ServiceOf350cb5b
{
    private const int SnapshotSlots = 20;
    private const int Accounts = 8;

    /// <summary>A list of lines, each with the slot, epoch and time of its operation. The answer is the line's number.</summary>
    public sealed class Ledger : IStateMachine
    {
        private readonly List<string> _lines = [];

        public ulong Checksum { get; private set; }

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            Add($"{Text(operation)} {at.Slot} {at.Epoch} {at.Time.ToUnixTimeMilliseconds()}");
            return Bytes($"{_lines.Count}");
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Bytes(string.Join(',', _lines));

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
        {
            var whole = Query(default);
            return () => [whole];
        }

        public void Restore(ReadOnlyMemory<byte> part)
        {
            foreach (var line in Text(part).Split(',', StringSplitOptions.RemoveEmptyEntries)) Add(line);
        }

        private void Add(string line)
        {
            _lines.Add(line);
            Checksum = XxHash3.HashToUInt64(Bytes(line), (long)Checksum);
        }
    }

    /// <summary>A ledger as an entity.</summary>
    public sealed class Account : IEntity
    {
        private readonly Ledger _ledger = new();

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => _ledger.Apply(operation, at);

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _ledger.Query(query);

        public ReadOnlyMemory<byte> Save() => _ledger.Query(default);

        public void Restore(ReadOnlyMemory<byte> state) => _ledger.Restore(state);
    }

    public sealed class AccountsOnDisk : DurableEntityStateMachine<Account>;

    /// <summary><see cref="Write"/> never calls "returns".</summary>
    public sealed class Shop() : CompositeStateMachine(("carts", new Ledger()), ("returns", new Ledger()), ("stock", new Ledger()));

    /// <summary>Every ledger of the service: a group, a machine of the composite, or an entity.</summary>
    public static IEnumerable<string> Ledgers =>
        ["bills", "orders", "shop/carts", "shop/returns", "shop/stock", .. Enumerable.Range(0, Accounts).Select(i => $"accounts/{i}")];

    public static ActorSystem Start(string folder, int port, string more = "") =>
        ActorSystem.Create("service", ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.loglevel = ERROR
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, maximum-frame-size = 4 MiB }
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://service@127.0.0.1:{{port}}" }]
              data-directory = "{{folder}}"
              journal-log.segment-bytes = 64 KiB
              snapshot.slots = {{SnapshotSlots}}
              groups.bills.state-machine = "{{typeof(Ledger).AssemblyQualifiedName}}"
              groups.orders.state-machine = "{{typeof(Ledger).AssemblyQualifiedName}}"
              groups.shop.state-machine = "{{typeof(Shop).AssemblyQualifiedName}}"
              groups.accounts { state-machine = "{{typeof(AccountsOnDisk).AssemblyQualifiedName}}", count = 2 }
              {{more}}
            }
            """).WithFallback(PaxosSettings.DefaultConfig()));

    /// <summary>Writes until every group has a snapshot, and then a log tail behind it.</summary>
    public static async Task Write(ActorSystem system)
    {
        var (groups, written) = (Paxos.GetAll(system), 0);
        var byGroup = new List<(Paxos Group, string Ledger)>();
        foreach (var ledger in Ledgers.Where(name => name != "shop/returns"))
            byGroup.Add((ledger.Split('/') is ["accounts", var id]
                ? await PaxosEntities.Get(system, "accounts").GroupOf(id) : Paxos.Get(system, ledger.Split('/')[0]), ledger));
        foreach (var group in groups)
        {
            var ledgers = byGroup.Where(l => l.Group == group).Select(l => l.Ledger).ToList();
            for (var i = 0; i < SnapshotSlots + 2; i++) await Append(system, ledgers[i % ledgers.Count], $"early-{++written}");
            while ((await group.Status()).SnapshotSlot == 1) await Task.Delay(100);
            foreach (var ledger in ledgers.Concat(ledgers)) await Append(system, ledger, $"late-{++written}");
        }
        await Task.Delay(3000); // a further snapshot would be saved by now
        foreach (var status in await Task.WhenAll(groups.Select(group => group.Status())))
        {
            Console.Error.WriteLine($"{status.Group}: snapshot before slot {status.SnapshotSlot}, log before slot {status.SlotOut}");
            if (status.SnapshotSlot >= status.SlotOut) throw new InvalidOperationException($"group {status.Group} has no log tail");
        }
    }

    /// <summary>Adds a line to a ledger, and returns its number.</summary>
    public static async Task<string> Append(ActorSystem system, string ledger, string line) => Text(ledger.Split('/') switch
    {
        ["accounts", var id] => await PaxosEntities.Get(system, "accounts").Submit(id, Bytes(line)),
        [var group, var machine] =>
            CompositeStateMachine.Answer(await Paxos.Get(system, group).Submit(CompositeStateMachine.Call(machine, Bytes(line)))),
        _ => await Paxos.Get(system, ledger).Submit(Bytes(line)),
    });

    /// <summary>The contents of all ledgers, each as <c>name=line,line</c>.</summary>
    public static Task<string[]> Read(ActorSystem system) => Task.WhenAll(Ledgers.Select(async ledger => $"{ledger}=" + Text(
        ledger.Split('/') switch
        {
            ["accounts", var id] => await PaxosEntities.Get(system, "accounts").Query(id, default),
            [var group, var machine] =>
                CompositeStateMachine.Answer(await Paxos.Get(system, group).Query(CompositeStateMachine.Call(machine, default))),
            _ => await Paxos.Get(system, ledger).Query(default),
        })));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
