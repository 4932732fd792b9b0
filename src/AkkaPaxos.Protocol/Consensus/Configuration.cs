namespace AkkaPaxos.Consensus;

/// <summary>
/// The members of the cluster, and which of their sets are quorums. A configuration is the value of a slot like any other: decided in slot
/// s, it governs the slots from s + <see cref="Window"/> on (PMMC 2.4 and 4.4).
/// </summary>
/// <remarks>Immutable. Every role gets the same configuration for a slot (M1). Lamport, Malkhi and Zhou call the window α.</remarks>
public sealed class Configuration : IEquatable<Configuration>
{
    /// <summary>The default number of slots between a change and its effect.</summary>
    public const long DefaultWindow = 64;

    private readonly NodeId[] _ids; // in the order of the members
    private readonly NodeId[] _voters;

    /// <summary>A configuration with these members.</summary>
    /// <param name="members">In whatever order.</param>
    /// <param name="version">The number of changes so far: 0 for the initial configuration.</param>
    /// <param name="window">Slots between a change and its effect; the same for as long as the cluster lives.</param>
    /// <param name="quorums">Which sets of those that vote are quorums; null: majorities.</param>
    /// <exception cref="ArgumentException">
    /// No member votes, an id is not positive, two members share an id or an address, the window is not positive, or the voters cannot have
    /// such quorums.
    /// </exception>
    public Configuration(IEnumerable<Member> members, long version = 0, long window = DefaultWindow, QuorumSystem? quorums = null)
    {
        Members = [.. members.OrderBy(m => m.Id)];
        (Version, Window, Quorums) = (version, window, quorums ?? QuorumSystem.Majority);
        if (Members.Count == 0) throw new ArgumentException("a membership must have at least one member", nameof(members));
        if (Members[0].Id.Value <= 0) throw new ArgumentException($"a node id must be positive, found {Members[0].Id}", nameof(members));
        if (Sharing(m => m.Id) is [var first, ..] sameId)
            throw new ArgumentException($"node id {first.Id} is used by {string.Join(" and ", sameId.Select(m => m.Address))}",
                nameof(members));
        if (Sharing(m => m.Address) is [var one, ..] sameAddress)
            throw new ArgumentException($"address {one.Address} is used by nodes {string.Join(" and ", sameAddress.Select(m => m.Id))}",
                nameof(members));
        if (window <= 0) throw new ArgumentException($"the window must be a positive number of slots, found {window}", nameof(window));
        _ids = [.. Members.Select(m => m.Id)];
        _voters = [.. Members.Where(m => m.Votes).Select(m => m.Id)];
        if (_voters.Length == 0) throw new ArgumentException("at least one member must be a voter", nameof(members));
        if (Quorums.Against(_voters) is { } against) throw new ArgumentException(against, nameof(quorums));
        (Phase1, Phase2) = Quorums.Over(_voters);
        HasAttributes = Members.Any(m => m.Attributes != MemberAttributes.None);
    }

    // The members with the first key that is repeated. Every handshake decodes several configurations, so this avoids GroupBy.
    private Member[] Sharing<TKey>(Func<Member, TKey> keyOf)
    {
        HashSet<TKey> seen = new(Members.Count);
        foreach (var member in Members)
            if (!seen.Add(keyOf(member))) return [.. Members.Where(other => Equals(keyOf(other), keyOf(member)))];
        return [];
    }

    /// <summary>Whether a member has attributes. A release without them would compute another checksum for this configuration.</summary>
    internal bool HasAttributes { get; }

    /// <summary>All members, by id.</summary>
    public IReadOnlyList<Member> Members { get; }

    /// <summary>The number of changes since the initial configuration.</summary>
    public long Version { get; }

    /// <summary>
    /// PMMC's WINDOW: the number of slots between the one that decides a configuration and the first that it governs. No slot further
    /// beyond the executed ones is proposed.
    /// </summary>
    public long Window { get; }

    /// <summary>The nodes of all members, by id.</summary>
    public IReadOnlyList<NodeId> Ids => _ids;

    /// <summary>The nodes that vote and may lead, by id.</summary>
    public IReadOnlyList<NodeId> Voters => _voters;

    /// <summary>How <see cref="Phase1"/> and <see cref="Phase2"/> follow from who votes.</summary>
    public QuorumSystem Quorums { get; }

    /// <summary>The acceptors whose promises make a leader.</summary>
    public Quorum Phase1 { get; }

    /// <summary>The acceptors whose acceptance decides a slot.</summary>
    public Quorum Phase2 { get; }

    /// <summary>
    /// Whether these nodes form a quorum of both phases. Every quorum then includes one of them, so they can hold what any quorum must
    /// know: snapshots of truncated slots, and the members' disk ids.
    /// </summary>
    public bool IsKeptBy(IReadOnlySet<NodeId> who) => Phase1.IsMetBy(who) && Phase2.IsMetBy(who);

    /// <summary>The member with this id, or null.</summary>
    // Each vote and each message to another node asks for a member.
    public Member? Find(NodeId node) => Array.BinarySearch(_ids, node) is >= 0 and var at ? Members[at] : null;

    /// <summary>Whether this node votes.</summary>
    public bool HasVoter(NodeId node) => Find(node) is { Votes: true };

    /// <summary>Whether a vote of this node counts: only from the disk that the log knows it by (M2).</summary>
    public bool Counts(NodeId node, DiskId disk) =>
        Find(node) is { Votes: true } voter && (voter.Disk == DiskId.None || voter.Disk == disk);

    /// <summary>Whether the same votes count in the other one, and the same sets of them are quorums.</summary>
    public bool HasQuorumsOf(Configuration other) => ReferenceEquals(this, other) || Quorums.Equals(other.Quorums) &&
        Members.Where(m => m.Votes).Select(m => (m.Id, m.Disk))
        .SequenceEqual(other.Members.Where(m => m.Votes).Select(m => (m.Id, m.Disk)));

    /// <summary>The configuration after this one, with these members.</summary>
    /// <exception cref="ArgumentException">As the constructor's.</exception>
    public Configuration Next(IEnumerable<Member> members) => new(members, Version + 1, Window, Quorums);

    /// <summary>The encoding of consensus.proto.</summary>
    internal Proto.Configuration ToProto() => new()
    {
        Version = Version,
        Window = Window,
        Quorums = Quorums.ToText(),
        Members = { Members.Select(m => new Proto.Member
        {
            Id = m.Id.Value,
            Address = m.Address,
            Learner = !m.Votes,
            Disk = m.Disk.Value,
            Returns = m.Returns,
            Attributes = m.Attributes.ToProto(),
        }) },
    };

    /// <summary>What <see cref="ToProto"/> made.</summary>
    /// <exception cref="FormatException">It is no configuration.</exception>
    internal static Configuration FromProto(Proto.Configuration? encoded)
    {
        if (encoded is null) throw new FormatException("the configuration is missing");
        try
        {
            return new Configuration(
                encoded.Members.Select(m => new Member(new NodeId(m.Id), m.Address, !m.Learner, new DiskId(m.Disk), m.Returns)
                {
                    Attributes = MemberAttributes.FromProto(m.Attributes),
                }),
                encoded.Version, encoded.Window, QuorumSystem.FromText(encoded.Quorums));
        }
        catch (ArgumentException e)
        {
            throw new FormatException($"invalid configuration: {e.Message}", e);
        }
    }

    /// <inheritdoc/>
    public bool Equals(Configuration? other) =>
        other is not null && Version == other.Version
            && Window == other.Window && Quorums.Equals(other.Quorums) && Members.SequenceEqual(other.Members);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Configuration);

    /// <inheritdoc/>
    public override int GetHashCode() => Version.GetHashCode();

    /// <summary><c>configuration 3 of 1, 2, 4, 5 (learner)</c>.</summary>
    public override string ToString() =>
        $"configuration {Version} of {string.Join(", ", Members.Select(m => m.Votes ? $"{m.Id}" : $"{m.Id} (learner)"))}";
}
