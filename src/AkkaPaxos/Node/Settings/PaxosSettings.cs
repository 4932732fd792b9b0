using System.Globalization;
using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>A group's settings: the <c>akkapaxos</c> section of its configuration, with reference.conf as fallback.</summary>
public sealed class PaxosSettings
{
    private const string MemberExample = "{ id = 1, address = \"akka.tcp://akkapaxos@10.0.0.1:4053\" }";
    private static readonly string[] StandardRoles = ["acceptor", "leader", "snapshotter", "replica", "fetcher"];

    // A replica needs these, so they start with it even if akkapaxos.roles omits them.
    private static readonly string[] RolesOfReplica = ["snapshotter", "fetcher"];

    // The groups of a node share what these settings describe.
    private static readonly string[] OfTheNode =
    [
        "accept-data-loss", "data-directory", "durability", "gateway", "group", "groups", "join-cluster", "journal", "journal-log", "links",
        "links-port", "load", "log", "memory", "node-id", "placement", "storage", "tls",
    ];

    private readonly string _path = "akkapaxos";
    private readonly Config _config;
    private readonly ProtocolSettings _configuredProtocol;
    private readonly Type _stateMachine;
    private readonly bool _spreadsLeaders;
    private readonly bool _isRecoveryAutomatic;
    private StateMachineSetup? _factory;
    private Configuration _configuredMembers;

    /// <summary>Reads the settings.</summary>
    /// <param name="config">A whole configuration, with or without <see cref="DefaultConfig"/> as fallback.</param>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public PaxosSettings(Config config) : this(config.WithFallback(DefaultConfig()), null, 0, 0, null)
    {
    }

    /// <param name="config">A whole configuration.</param>
    /// <param name="group">The name in <c>akkapaxos.groups</c>; null for the default group.</param>
    /// <param name="part">The number of the group if that name stands for several; otherwise 0.</param>
    /// <param name="place">The group's index in the node, which spreads the leaders.</param>
    /// <param name="factory">Creates the state machines; null to call their parameterless constructors.</param>
    private PaxosSettings(Config config, string? group, int part, int place, StateMachineSetup? factory)
    {
        (_config, _factory) = (config, group == ClusterMap.PlacementGroup ? null : factory);
        var section = Section.Of(config, "akkapaxos");
        if (group is not null)
        {
            _path = GroupSections.PathOf(group);
            if (part > 0) PartOf = group;
            var own = Section.Of(config, _path);
            if (OfTheNode.FirstOrDefault(own.Config.HasPath) is { } shared)
                throw Wrong(shared, $": this setting is shared by all groups of a node; set akkapaxos.{shared}");
            section = new Section(own.Config.WithFallback(section.Config), _path);
        }
        var id = section.Whole("node-id", min: 0);
        if (id == 0) throw Wrong("node-id", " is not set; set it to the id that this node has in akkapaxos.members");
        NodeId = new NodeId(id);
        Group = NameOf(section, group, part);
        if (!ActorPath.IsValidPathElement(Group))
            throw group is null ? section.Wrong("group", "a name of letters, digits, - and _")
                : new SettingException(_path, $"{_path}: a group name must consist of letters, digits, - and _");
        Membership = ReadMembers(section, section.Long("window"), ReadQuorums(section));
        _configuredMembers = Membership.Latest;
        Address = Membership.Members.FirstOrDefault(m => m.Id == NodeId)?.Address
            ?? throw Wrong("node-id",
                $" = {id}: not in akkapaxos.members, whose ids are {string.Join(", ", Membership.Members.Select(m => m.Id))}");
        _configuredProtocol = new ProtocolSettings(section.Config);
        Protocol = Akka.Actor.Address.Parse(Address).HasGlobalScope ? FrameLimits.Fit(_configuredProtocol, config) : _configuredProtocol;
        var isPlaced = group is not null && GroupSections.IsPlaced(config, group);
        _spreadsLeaders = group is not null && !isPlaced && !config.HasPath($"{_path}.leader.priority") && Protocol.LeaderPriority == 1;
        SpreadLeader(place);
        Roles = section.Texts("roles");
        if (Roles.Count != Roles.Distinct().Count()) throw Wrong("roles", $" = [{string.Join(", ", Roles)}]: a role is listed twice");
        if (Roles.Contains("replica") && RolesOfReplica.Except(Roles).Any()) Roles = [.. Roles.Union([.. RolesOfReplica, "admission"])];
        UserAssemblies.Load(config);
        Registry = new RoleRegistry(section.Inner("role").Config, Roles);
        RoleRegistry.RequireSnapshotter(Registry.Classes);
        HasCustomRoles = Roles.Any(role => Registry.OtherClass(role) is not null);
        foreach (var (role, type) in Registry.Classes)
            if (FaultyRolesAttribute.Covers(type))
                throw Wrong($"role.{HoconText.Key(role)}", $": class {type.FullName} breaks the protocol on purpose and runs only "
                    + "in simulations; remove this key, or name another class");
        _stateMachine = RoleRegistry.Load(section.Text("state-machine"), section.KeyOf("state-machine"), typeof(IStateMachine));
        if (factory is null && _stateMachine.GetConstructor(Type.EmptyTypes) is null)
            throw Wrong("state-machine", $": class {_stateMachine.FullName} has no public parameterless constructor");
        if (isPlaced) Placed = ReadPlacement(section, group!, part);
        CallTimeout = section.DurationWithUnit("call-timeout");
        Bootstrap = section.Text("bootstrap") == "auto" ? null : section.Switch("bootstrap");
        JoinCluster = section.Switch("join-cluster");
        _isRecoveryAutomatic = section.Text("recover") switch
        {
            "automatic" => true,
            "manual" => false,
            _ => throw section.Wrong("recover", "automatic or manual"),
        };
        RequireReadableFrameSize(config);
        Links = LinkSettings.Read(config, Address, Protocol.UnderWayBytes);
        TraceSlots = section.Whole("trace-slots", min: 0);
        RandomSeed = section.Whole("random-seed", min: int.MinValue);
        (IsDurabilityRelaxed, IsInMemory) = section.Text("durability") switch
        {
            "full" => (false, false),
            "relaxed" => (true, false),
            "memory" => (false, true),
            _ => throw section.Wrong("durability", "full, relaxed or memory"),
        };
        var directory = IsInMemory ? section.Text("data-directory") : section.DirectoryPath("data-directory");
        HasExplicitDirectory = directory.Length > 0;
        DataDirectory = HasExplicitDirectory ? DataLocation.Resolve(directory) : DataLocation.DefaultFor(NodeId);
        Storage = KnownKeys.Fold(section.Text("storage")) switch
        {
            "auto" => StorageMode.Auto,
            "own" => StorageMode.Own,
            "host" => StorageMode.Host,
            "takeover" => StorageMode.TakeOver,
            _ => throw section.Wrong("storage", "auto, own, host or take-over"),
        };
        AcceptedLosses = LossId.ParseAll(section.Text("accept-data-loss"));
        if (isPlaced && Registry.HasLogReplica)
            throw Wrong("role.replica", " is an ILogReplica, which placement does not support; list the members of its group");
        if (isPlaced && !Recovers)
            throw Wrong("recover", " is manual, but nodes join groups with replicas by themselves; remove the setting");
        // Inherited settings are reported once, not for each group.
        if (group is not null && !config.HasPath($"{_path}.members")) return;
        var count = Membership.Members.Count;
        var even = count % 2 == 0 && Membership.Latest.Quorums.Equals(QuorumSystem.Majority)
            ? $"akkapaxos.members: {count} voters tolerate no more failures than {count - 1} would; an odd number is better"
            : null;
        var literalPath = !IsInMemory && TextMistakes.OfPath(directory) is { } mistake
            ? $"akkapaxos.data-directory: the data is in {HoconText.Quote(Path.GetFullPath(directory))} ({mistake}); stop the node and "
                + "move that directory before you correct the setting"
            : null;
        var literalGroup = TextMistakes.OfQuotes(Group) is null ? null
            : $"akkapaxos.group: the quotes in {Group} are part of the name that the data is stored under; only double quotes are removed";
        string?[] warnings = [even, literalPath, literalGroup];
        Warning = string.Join("; ", warnings.OfType<string>()) is { Length: > 0 } warning ? warning : null;
    }

    // Each group prefers another node, so that their leaders spread by themselves.
    private void SpreadLeader(int place)
    {
        if (_spreadsLeaders)
            Protocol = Protocol with { LeaderPriority = Membership.Members[place % Membership.Members.Count].Id == NodeId ? 2 : 1 };
    }

    // The numbered groups of one name share their section, and reading it for each would slow the node's start.
    private PaxosSettings CopyForPart(int part, int place)
    {
        var copy = (PaxosSettings)MemberwiseClone();
        (copy.Group, copy.Membership) = ($"{PartOf}-{part}", new Membership(_configuredMembers));
        copy.Placed = Placed is null ? null : new PlacedGroup(copy.Group, Placed.Set);
        copy.SpreadLeader(place);
        return copy;
    }

    /// <summary>The settings of a placed group of the same entities, which a regrouping has added.</summary>
    internal PaxosSettings CopyAs(PlacedGroup group)
    {
        var copy = (PaxosSettings)MemberwiseClone();
        (copy.Group, copy.Placed, copy.Membership) = (group.Name, group, new Membership(_configuredMembers));
        return copy;
    }

    /// <summary>The settings of the cluster's lease group on this node; null if the node cannot hold it.</summary>
    internal PaxosSettings? ForLeaseGroup(GroupSet agreed) => PlacementDefaults.WithLeaseGroup(_config, agreed.Replicas) is { } config
        && new PaxosSettings(config, agreed.Name, part: 0, place: 0, factory: null) is var settings
        && agreed.DifferenceOf(settings.Placed!.Set) is null ? settings : null;

    private PlacedGroup ReadPlacement(Section section, string name, int part)
    {
        if (!Membership.Latest.Quorums.Equals(QuorumSystem.Majority))
            throw Wrong("quorums", ": groups with replicas need majorities; remove the setting");
        if (RoleRegistry.StandardNames.Except(Roles).FirstOrDefault() is { } missing)
            throw Wrong("roles",
                $" lacks {missing}, which groups with replicas need; use akkapaxos.placement.role for nodes that only route");
        if (Protocol.LeaderPriority != 1) throw Wrong("leader.priority", ": the placement spreads the leaders; remove the setting");
        var count = part == 0 ? 0 : section.Whole("count");
        return new PlacedGroup(Group, new GroupSet(name, count, section.Whole("replicas", max: GroupSet.MaxReplicas), StateMachineName)
        {
            HasDefaultCount = GroupSections.HasDefaultCount(_config, name),
        });
    }

    // Akka reads this key too, and knows fewer units. HoconFile rewrites the others, but a host's own configuration bypasses it.
    private static void RequireReadableFrameSize(Config config)
    {
        try
        {
            _ = config.GetByteSize(FrameLimits.Key);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw new SettingException(FrameLimits.Key,
                $"{FrameLimits.Key}: Akka cannot read \"{config.GetString(FrameLimits.Key)}\"; write a whole number and a unit such as "
                + "MiB or MB", e);
        }
    }

    /// <summary>
    /// Reads the settings of each group of a node: the default group, if <c>akkapaxos.state-machine</c> is set, and those in
    /// <c>akkapaxos.groups</c>, by name.
    /// </summary>
    /// <param name="config">A whole configuration, with or without <see cref="DefaultConfig"/> as fallback.</param>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static IReadOnlyList<PaxosSettings> OfGroups(Config config) => OfGroups(config, null);

    /// <summary>Reads the settings of each group of a node whose state machines come from a factory.</summary>
    internal static IReadOnlyList<PaxosSettings> OfGroups(Config config, StateMachineSetup? factory)
    {
        MisplacedKeys.Refuse(config, Keys);
        var whole = config.WithFallback(DefaultConfig());
        if (PlacementDefaults.IsWanted(whole)) whole = PlacementDefaults.WithPlacementGroup(whole);
        var declared = Declared(whole);
        var all = new PaxosSettings[declared.Count];
        foreach (var (place, (name, part)) in declared.Index())
            all[place] = part > 1 ? all[place - 1].CopyForPart(part, place) : new(whole, name, part, place, factory);
        if (all[0].Protocol.StopAt.FirstOrDefault(point => all.All(group => group.Group != point.Group)) is { } stray)
            throw new SettingException("akkapaxos.stop-at",
                $"akkapaxos.stop-at: there is no group {stray.Group}; copy the value from the node's log");
        return all.GroupBy(g => g.Group).FirstOrDefault(same => same.Count() > 1) is not { } twice ? all
            : throw new SettingException("akkapaxos.groups",
                $"akkapaxos.groups: two groups are named {twice.Key}, because groups with a count are numbered; rename one of them");
    }

    // The group of akkapaxos.state-machine has no name here, and comes first.
    private static List<(string? Name, int Part)> Declared(Config whole)
    {
        var section = Section.Of(whole, "akkapaxos");
        var groups = GroupSections.Names(whole);
        var hasOwnGroup = groups.Count == 0 || section.Text("state-machine").Length > 0;
        if (hasOwnGroup && groups.Contains(section.Text("group")))
            throw new SettingException("akkapaxos.groups",
                $"akkapaxos.groups: akkapaxos.group already uses the name {section.Text("group")}; rename one of them");
        List<(string? Name, int Part)> declared = hasOwnGroup ? [(null, 0)] : [];
        foreach (var name in groups.OrderBy(name => name == ClusterMap.PlacementGroup))
            foreach (var part in PartsOf(section.Inner($"groups.{HoconText.Key(name)}"))) declared.Add((name, part));
        return declared;
    }

    private static string NameOf(Section section, string? group, int part) =>
        group is null ? section.Text("group") : part == 0 ? group : $"{group}-{part}";

    private static IEnumerable<int> PartsOf(Section group) =>
        group.Config.HasPath("count") ? Enumerable.Range(1, group.Whole("count", max: GroupSet.MaxCount)) : [0];

    /// <summary>
    /// Every key of <c>akkapaxos</c> with its default, the serializer's bindings, <c>akka.remote.use-passive-connections = off</c>, and a
    /// TCP transport with which a failed TLS handshake does not shut the actor system down.
    /// </summary>
    public static Config DefaultConfig() =>
        Reference().WithFallback(NodeDefaults.Connections).WithFallback(NodeDefaults.AkkaTls).WithFallback(NodeDefaults.Placement);

    /// <summary>reference.conf, which leaves an actor system's remoting as it is.</summary>
    internal static Config Reference() => ConfigurationFactory.FromResource("AkkaPaxos.reference.conf", typeof(PaxosSettings).Assembly);

    /// <summary>The keys of <see cref="DefaultConfig"/>.</summary>
    internal static KnownKeys Keys => field ??= new(DefaultConfig(), "akkapaxos");

    /// <summary>This node's id.</summary>
    public NodeId NodeId { get; private set; }

    /// <summary>The group's name.</summary>
    public string Group { get; private set; }

    /// <summary>Whether the group is one of <c>akkapaxos.groups</c>, rather than that of <c>akkapaxos.state-machine</c>.</summary>
    internal bool IsNamedGroup => _path != "akkapaxos";

    /// <summary>Whether callers that name no group mean this one. If it is placed, it is one of <c>akkapaxos.groups</c>.</summary>
    internal bool IsDefaultGroup => Group == _config.GetString("akkapaxos.group");

    /// <summary>The names of all groups of the node, including this one.</summary>
    /// <remarks>It loads no state machine, so it also works in a tool that lacks the classes of the other groups.</remarks>
    internal IReadOnlyList<string> GroupsOfNode()
    {
        var section = Section.Of(_config, "akkapaxos");
        return [.. Declared(_config).Select(group => NameOf(section, group.Name, group.Part)).Union([Group])];
    }

    /// <summary>The name of the node's set of entities that a group belongs to; otherwise the group's own name.</summary>
    internal string SetOf(string group) =>
        GroupRange.SetOf(group) is { } set && _config.HasPath($"{GroupSections.PathOf(set)}.count") ? set : group;

    /// <summary>Whether a group belongs to one of the node's placed sets, whose groups the settings do not determine.</summary>
    internal bool IsOfPlacedSet(string group) => (group == ClusterMap.LeaseGroup && PlacementDefaults.IsWanted(_config))
        || GroupSections.Names(_config).Any(set => GroupRange.NumberOf(group, set) is not null && GroupSections.IsPlaced(_config, set));

    /// <summary>The name in <c>akkapaxos.groups</c> that the group shares with others; null if it has its own.</summary>
    internal string? PartOf { get; }

    /// <summary>The group's connection to the placement; null if it has a fixed member list instead of <c>replicas</c>.</summary>
    internal PlacedGroup? Placed { get; private set; }

    /// <summary>The state machine's class.</summary>
    internal Type StateMachineType => _stateMachine;

    /// <summary>The name of the state machine's class, which the members of a group compare.</summary>
    internal string StateMachineName => field ??= WireNameAttribute.Of(_stateMachine);

    /// <summary>The group's members. This is a new instance after the node has replaced a lost disk.</summary>
    public Membership Membership { get; private set; }

    /// <summary>Returns to the configured members. Those that a lost disk listed may belong to another cluster.</summary>
    internal void ResetMembership()
    {
        Membership = new Membership(_configuredMembers) { Changed = Membership.Changed, Configured = Membership.Configured };
        Membership.Changed?.Invoke();
    }

    /// <summary>Replaces the configured members with those that the placement has given the group.</summary>
    internal void UseMembers(IEnumerable<Member> members) => _configuredMembers = new(members, window: _configuredMembers.Window);

    /// <summary>These settings for another group on another node. A simulation starts too many groups to parse those of each.</summary>
    internal PaxosSettings CopyFor(string group, Member self, Configuration members, ProtocolSettings protocol,
        IReadOnlyList<(string Name, Type Class)>? roles, PlacedGroup? placed = null)
    {
        var copy = (PaxosSettings)MemberwiseClone();
        (copy.Placed, copy.Group, copy.NodeId, copy.Address) = (placed, group, self.Id, self.Address);
        (copy._configuredMembers, copy.Protocol) = (members, protocol);
        if (roles is not null) (copy.Roles, copy.Registry) = ([.. roles.Select(role => role.Name)], new RoleRegistry(roles));
        copy.HasCustomRoles = copy.Roles.Any(role => copy.Registry.OtherClass(role) is not null);
        copy.Membership = new Membership(members);
        return copy;
    }

    /// <summary>Completes a copy with what a real node takes from its host and its configuration.</summary>
    /// <param name="factory">Creates the state machines.</param>
    /// <param name="randomSeed">The <see cref="RandomSeed"/>.</param>
    /// <param name="hasCustomRoles">False for a mutant too, so that it runs as the standard roles do.</param>
    internal void CompleteCopy(StateMachineSetup factory, int randomSeed, bool hasCustomRoles)
    {
        _factory = factory;
        RandomSeed = randomSeed;
        HasCustomRoles = hasCustomRoles;
    }

    /// <summary>This node's address, from the member list.</summary>
    public string Address { get; private set; }

    /// <summary>Where a member is now; null if that is unknown. Only the members of a placed group move without the log knowing.</summary>
    internal string? AddressOf(Member member) => Placed is null ? member.Address
        : member.Id == NodeId ? Address
        : Placed.AddressOf(member) is var address && address != Address ? address : null;

    /// <summary>The settings of the roles.</summary>
    public ProtocolSettings Protocol { get; private set; }

    /// <summary>The roles that this node runs, by name.</summary>
    public IReadOnlyList<string> Roles { get; private set; }

    /// <summary>The class of each role.</summary>
    public RoleRegistry Registry { get; private set; }

    internal bool HasCustomRoles { get; private set; }

    /// <summary>Whether all standard roles run, and none is replaced. Only they can do without periodic messages.</summary>
    internal bool HasStandardRoles => Array.TrueForAll(StandardRoles,
        role => Roles.Contains(role) && !(HasCustomRoles && Registry.OtherClass(role) is not null));

    /// <summary>Whether the node recovers from a lost disk without an operator (<c>akkapaxos.recover</c>).</summary>
    public bool Recovers => _isRecoveryAutomatic && !Registry.HasLogReplica; // which could not rejoin with an empty disk

    /// <summary>What to do about a lost disk, as the end of a message.</summary>
    internal string RemedyOfLostDisk => Recovers
        ? "keep its data until a majority of the other nodes is serving; it can then rejoin with an empty disk"
        : "restore the latest contents of its data directory, and keep the present ones: they may be the last copy" + RemedyByNewMember;

    /// <summary>What a custom protocol offers instead of a new disk, as a further alternative in a message; empty if nothing.</summary>
    internal string RemedyByNewMember =>
        Registry.Is<IReconfigurableReplica>("replica") ? ", or stop it and run `akkapaxos member replace` with an unused id" : "";

    /// <summary>The default deadline of typed calls.</summary>
    internal TimeSpan CallTimeout { get; }

    /// <summary><c>akkapaxos.bootstrap</c>; null for <c>auto</c>.</summary>
    internal bool? Bootstrap { get; }

    /// <summary>Whether a group with a member list may be bootstrapped, after any <see cref="BootstrapRequest"/>.</summary>
    internal bool MayBootstrap => Bootstrap != false;

    /// <summary>What the bootstrap waits for; null if it needs no request. The node sets it before the group starts.</summary>
    internal BootstrapRequest? BootstrapRequest { get; set; }

    /// <summary>Whether the node forms an Akka cluster with the other members.</summary>
    public bool JoinCluster { get; }

    /// <summary>How messages travel between nodes.</summary>
    internal LinkSettings Links { get; }

    /// <summary>For how many recent slots messages are kept for tracing; 0: none.</summary>
    public int TraceSlots { get; }

    /// <summary>The seed of random numbers; 0: a random seed.</summary>
    public int RandomSeed { get; private set; }

    /// <summary>Whether <c>akkapaxos.durability</c> allows stores that may lose acknowledged writes when the machine fails.</summary>
    public bool IsDurabilityRelaxed { get; }

    /// <summary>Whether <c>akkapaxos.durability</c> is <c>memory</c>, so that nothing outlives the process.</summary>
    public bool IsInMemory { get; }

    /// <summary>The directory of the journal and snapshots, unless other stores are set: <c>akkapaxos.data-directory</c>.</summary>
    public string DataDirectory { get; }

    internal bool HasExplicitDirectory { get; }

    internal StorageMode Storage { get; }

    internal IReadOnlyList<LossId> AcceptedLosses { get; }

    /// <summary>A warning about settings that work but are unwise; otherwise null.</summary>
    public string? Warning { get; }

    /// <summary>Creates an empty state machine.</summary>
    public IStateMachine NewStateMachine() => _factory?.Create(_stateMachine) ?? (IStateMachine)Activator.CreateInstance(_stateMachine,
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.DoNotWrapExceptions, null, null, null)!;

    /// <summary>The seed of a role's random numbers: differs by node and role, and repeats if <see cref="RandomSeed"/> is set.</summary>
    internal int Seed(string role)
    {
        var seed = RandomSeed != 0 ? RandomSeed : Random.Shared.Next(1, int.MaxValue);
        foreach (var c in role) seed = unchecked(seed * 31 + c);
        return unchecked(seed * 31 + NodeId.Value);
    }

    /// <summary>
    /// Why the node uses smaller requests, batches and pages than are configured; null if it does not, or if remoting is not configured.
    /// </summary>
    /// <param name="config">A whole configuration, with or without Akka's defaults.</param>
    public string? FrameProblem(Config config) => FrameLimits.Problem(_configuredProtocol, config);

    /// <summary>An error about one of the group's keys; <paramref name="what"/> follows the key's name.</summary>
    internal SettingException Wrong(string key, string what, Exception? cause = null) =>
        new($"{_path}.{key}", $"{_path}.{key}{what}", cause);

    private QuorumSystem ReadQuorums(Section section)
    {
        try
        {
            return QuorumSystem.Parse(section.Text("quorums"));
        }
        catch (FormatException e)
        {
            throw Wrong("quorums", $": {e.Message}", e);
        }
    }

    private Membership ReadMembers(Section section, long window, QuorumSystem quorums)
    {
        var members = new List<Member>();
        foreach (var fields in section.Objects("members", $"a list of members like {MemberExample}"))
        {
            var (id, address) = (Section.TextOf(fields.GetValueOrDefault("id")), Section.TextOf(fields.GetValueOrDefault("address")));
            if (id is null || address is null || fields.Count > 2)
                throw Wrong("members", $": expected {MemberExample}, found {{ {string.Join(", ", fields.Keys)} }}");
            if (!Akka.Actor.Address.TryParse(address, out var parsed))
                throw Wrong("members", $": \"{address}\" is not an address like akka.tcp://akkapaxos@10.0.0.1:4053");
            if (!int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number == 0)
                throw Wrong("members", $": id: expected a whole number above 0, found \"{id}\"");
            members.Add(new Member(new NodeId(number), parsed.Host is ['[', ..] ? $"{RemotingAddress.Canonical(parsed)}" : address));
        }
        if (members.Count == 0) throw Wrong("members", $" is not set; list every node: [{MemberExample}, ...]");
        try
        {
            return new Membership(new Configuration(members, window: window, quorums: quorums));
        }
        catch (ArgumentException e)
        {
            throw Wrong(e.ParamName == nameof(quorums) ? "quorums" : "members", $": {e.Message.Split(" (Parameter")[0]}", e);
        }
    }
}
