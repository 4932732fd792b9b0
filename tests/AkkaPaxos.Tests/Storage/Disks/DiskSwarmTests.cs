using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>
/// Nodes that greet each other, stop, start, lose their disks and get older copies of them back, in seeded runs without actors: none votes
/// with a disk that has forgotten a vote (M2), and when all are left alone all vote again, each with what it has or with an empty disk that
/// the log has admitted.
/// </summary>
public sealed class DiskSwarmTests
{
    private const int Steps = 300;
    private static readonly int Runs = Suite.IsFull ? 400 : 40;

    /// <summary>What a folder holds.</summary>
    private sealed record Folder(DiskMemory Memory, int Votes)
    {
        public static readonly Folder Empty = new(DiskMemory.Empty, 0);
    }

    private sealed class Node(int id)
    {
        public NodeId Id { get; } = new(id);
        public Folder Folder { get; set; } = Folder.Empty;
        public PaxosSettings? Settings { get; set; } // null while it is down
        public DiskStanding? Standing { get; set; }
        public SortedDictionary<NodeId, int> HeardAt { get; } = [];
        public SortedDictionary<NodeId, string?> Against { get; } = []; // what others last said of its disk
    }

    private sealed class Swarm
    {
        private readonly Random _random;
        private readonly List<Node> _nodes;
        private readonly Dictionary<DiskId, Folder> _latest = []; // each disk as it was last
        private ConfigurationHistory? _log; // who takes part, once the cluster is founded
        private ulong _drawn;
        private readonly Dictionary<DiskId, int> _votes = []; // how many each disk has given
        private readonly List<string> _trail = [];
        private int _step;

        public Swarm(int seed, int nodes)
        {
            _random = new Random(seed);
            _nodes = [.. Enumerable.Range(1, nodes).Select(id => new Node(id))];
        }

        public string Trail => string.Join('\n', _trail.TakeLast(60));

        public int SetAside { get; private set; }

        public int Voted { get; private set; }

        // One disk goes wrong at a time, and not before all have heard of all: an older copy is found out only where one of each majority
        // knows better (docs/reference/limits.md).
        private bool IsSound => _log is not null && _nodes.All(n => IsRight(n)
            && _nodes.All(other => other == n
                || other.Folder.Memory.Peers.GetValueOrDefault(n.Id) is { } known && known == n.Folder.Memory.Own));

        private bool IsRight(Node node) => node.Folder.Memory is { IsMember: true, Own: { } own }
            && _log!.Latest.Counts(node.Id, own.Disk) && node.Folder == _latest[own.Disk];

        private Node Any() => _nodes[_random.Next(_nodes.Count)];

        public void Run()
        {
            if (_random.Next(4) > 0) Settle(rounds: _random.Next(12)); // else they are yet to found the cluster when it goes wrong
            for (_step = 0; _step < Steps; _step++)
            {
                var node = Any();
                switch (_random.Next(32))
                {
                    case 0: Stop(node); break;
                    case 1 or 2 or 3 when node.Settings is null: Start(node); break;
                    case 4 when _random.Next(4) == 0: LoseDisk(node, Folder.Empty, "emptied"); break;
                    case 5 when _random.Next(4) == 0:
                        Stop(node);
                        LoseDisk(node, node.Folder, "put back");
                        break;
                    case < 24: Greet(node, Any()); break;
                    default: Act(node); break;
                }
            }
        }

        private void LoseDisk(Node node, Folder earlier, string how)
        {
            Settle(rounds: 3);
            Stop(node);
            if (IsSound) Put(node, earlier, how);
        }

        /// <summary>Nothing goes wrong any more.</summary>
        public void Settle(int rounds = 60)
        {
            for (var round = 0; round < rounds; round++, _step++)
            {
                foreach (var node in _nodes)
                {
                    if (node.Settings is null) Start(node);
                    foreach (var other in _nodes) Greet(node, other);
                }
                foreach (var node in _nodes) Act(node);
            }
        }

        public IEnumerable<string> ThatDoNotVote() => _nodes.Where(n => !Votes(n))
            .Select(n => $"node {n.Id} on {n.Folder.Memory.Own}: {n.Standing?.Now}; {string.Join("; ", n.Against)}");

        /// <summary>
        /// Whether what must be there to come back by themselves is there: a majority whose disks are those that the log knows.
        /// </summary>
        public bool HasMajority() =>
            _log?.Latest.Phase1.IsMetBy(_nodes.Where(IsRight).Select(n => n.Id).ToHashSet()) == true;

        private void Note(Node node, object what) => _trail.Add($"{_step,4} node {node.Id}: {what}");

        private void Put(Node node, Folder folder, string how)
        {
            node.Folder = folder;
            Note(node, $"{how}: {folder.Memory.Own}, {folder.Votes} votes");
        }

        private void Start(Node node)
        {
            var members = _nodes.Select(n => $$"""{ id = {{n.Id}}, address = "akka.tcp://a@10.0.0.{{n.Id}}:4053" }""");
            node.Settings = new PaxosSettings(ConfigurationFactory.ParseString($$"""
                akkapaxos {
                  node-id = {{node.Id}}
                  members = [{{string.Join(", ", members)}}]
                  state-machine = "AkkaPaxos.Tests.ListMachine, AkkaPaxos.Tests"
                }
                """));
            node.Standing = new DiskStanding(node.Settings);
            node.HeardAt.Clear();
            var own = node.Folder.Memory.Own;
            Write(node, new DiskStarted(own?.Next(node.Folder.Memory.IsWelcomed, ++_drawn)
                ?? new DiskStart(new DiskId(++_drawn), 1, ++_drawn), node.Folder.Memory.IsAdopted));
        }

        private void Stop(Node node)
        {
            if (node.Settings is null) return;
            (node.Settings, node.Standing) = (null, null);
            Note(node, $"stops with {node.Folder.Votes} votes");
        }

        private void Keep(Node node, Folder folder)
        {
            node.Folder = folder;
            _latest[folder.Memory.Own!.Disk] = folder;
        }

        // As the node does with what its disk says.
        private void Write(Node node, IPaxosRecord record)
        {
            Note(node, record);
            var memory = node.Folder.Memory.With(record);
            Keep(node, node.Folder with { Memory = memory });
            if (memory is { IsMember: true, Founding: { } founding }) node.Settings!.Membership.Found(founding);
            if (memory.Configurations is { } configurations) node.Settings!.Membership.Learn(configurations);
            node.Standing!.Remember(memory);
        }

        private void Greet(Node from, Node to)
        {
            if (from == to || from.Standing is null || to.Standing is null || _random.Next(5) == 0) return;
            to.HeardAt[from.Id] = _step;
            var (reason, all) = to.Standing.Claimed(from.Id, from.Standing.Claim([]));
            from.Against[to.Id] = reason;
            foreach (var news in all)
                if (to.Folder.Memory.IsNews(news.Node, news.Start)) Write(to, new PeerStarted(news.Node, news.Start));
        }

        private void Act(Node node)
        {
            if (node is not { Standing: { } standing, Settings: { } settings }) return;
            switch (standing.Next([]))
            {
                case RecordFounding m when node.Folder.Memory.Founding is null: Write(node, new FoundingRecorded(m.Configuration)); break;
                case Found when !node.Folder.Memory.IsFounded: Write(node, new ClusterFounded()); break;
                case Join m:
                    Write(node, new ClusterJoined(m.Founding));
                    if (m.Configurations is { } configurations) Write(node, new MembersChanged(configurations.Entries));
                    break;
            }
            standing.Judge(node.HeardAt.Where(h => h.Value > _step - 30).Select(h => h.Key).ToHashSet(),
                new Dictionary<NodeId, string>(), hasWaited: true);
            if (standing.Now is { IsOver: true, OthersSuffice: true })
            {
                SetAside++;
                Put(node, Folder.Empty, "set aside");
                Start(node);
                return;
            }
            if (_log is null && node.Folder.Memory is { IsFounded: true, Founding: { } founding })
                _log = new ConfigurationHistory(founding);
            if (!standing.Now.MayRun) return;
            if (!node.Folder.Memory.IsWelcomed) Write(node, new StartWelcomed());
            standing.IsSound = true;
            if (Votes(node)) Vote(node);
            else if (_nodes.Where(Votes).Select(n => n.Id).ToHashSet() is var voters && _log!.Latest.Phase1.IsMetBy(voters)) Readmit(node);
            settings.Membership.Learn(_log!); // its replica fetches what was decided
            if (node.Folder.Memory.IsNews(settings.Membership.History))
                Write(node, new MembersChanged(settings.Membership.History.Entries));
        }

        private bool Votes(Node node) =>
            node.Standing is { Now.MayRun: true } && node.Folder.Memory.Own is { } own && _log?.Latest.Counts(node.Id, own.Disk) == true;

        private void Vote(Node node)
        {
            var disk = node.Folder.Memory.Own!.Disk;
            Assert.True(node.Folder.Votes >= _votes.GetValueOrDefault(disk),
                $"step {_step}: node {node.Id} votes with disk {disk}, which has forgotten some votes");
            _votes[disk] = node.Folder.Votes + 1;
            Keep(node, node.Folder with { Votes = node.Folder.Votes + 1 });
            Voted++;
        }

        // As the role Admission has the log do it.
        private void Readmit(Node node)
        {
            var disk = node.Folder.Memory.Own!.Disk;
            MemberChange change = _log!.Latest.Find(node.Id)!.Disk == disk
                ? new(MemberChangeKind.Promote, node.Id) : new(MemberChangeKind.Readmit, node.Id, Disk: disk);
            Note(node, $"has the log {change}");
            _log = _log.Decided(_log.LatestFrom + 64, MemberChange.Apply(_log.Latest, [change], out _)!);
        }
    }

    [Theory]
    [InlineData(3)]
    [FullData(5)]
    public void No_disk_that_has_forgotten_a_vote_votes_and_a_majority_that_has_not_brings_all_back(int nodes)
    {
        var (setAside, voted, healed) = (0, 0, 0);
        for (var seed = 0; seed < Runs; seed++)
        {
            var swarm = new Swarm(seed, nodes);
            try
            {
                swarm.Run();
                var canHeal = swarm.HasMajority();
                swarm.Settle();
                if (canHeal)
                {
                    healed++;
                    Assert.True(!swarm.ThatDoNotVote().Any(), string.Join('\n', swarm.ThatDoNotVote()));
                }
            }
            catch (Xunit.Sdk.XunitException e)
            {
                throw new Xunit.Sdk.XunitException($"seed {seed}: {e.Message}\n{swarm.Trail}");
            }
            (setAside, voted) = (setAside + swarm.SetAside, voted + swarm.Voted);
        }
        Assert.True(setAside > Runs / 20 && voted > Runs * 10 && healed > Runs / 4,
            $"{setAside} disks were put aside, {voted} votes given, {healed} runs came to an end that heals");
    }
}
