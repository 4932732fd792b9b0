using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>What the manual allows a cluster to do during <see cref="Rollouts"/>, given what was deployed and written.</summary>
/// <remarks>
/// A type upgrades only once every machine that runs it has the version, or once an operator has finalized it. No type is created
/// while its release omits one with data. A rollout stalls only for an older version or an omitted type with data.
/// </remarks>
internal sealed class RolloutRules
{
    private readonly PlacedCluster _cluster;
    private readonly Bank _bank;
    private readonly List<Machine> _members;
    private readonly Dictionary<string, int> _allowedVersions = []; // by type, or by a group that was finalized alone
    private readonly HashSet<string> _mayExist = [];

    public RolloutRules(PlacedCluster cluster, Bank bank, List<Machine> members)
    {
        (_cluster, _bank, _members) = (cluster, bank, members);
        bank.Executed += CheckUpgrade;
    }

    /// <summary>Whether only an operator allows upgrades.</summary>
    public bool HoldsUpgrades { get; init; }

    public int HighestAllowedVersion => _allowedVersions.Values.Max();

    /// <summary>The types with data that a release lacks.</summary>
    public List<string> Omitted(BankRelease release) => [.. _bank.TypesWithData.Except(release.Types)];

    /// <summary>Call it before the first machine gets a release.</summary>
    public void OnDeploying(BankRelease release)
    {
        AllowUpgrades();
        foreach (var type in release.Types.Where(type => !_bank.IsCreated(type))) Allow(type, release.Version);
        if (Omitted(release) is []) _mayExist.UnionWith(release.Types);
    }

    /// <summary>All machines are ready with a release.</summary>
    public void OnFinished(BankRelease release)
    {
        foreach (var type in release.Types) _allowedVersions[type] = release.Version;
        foreach (var gone in Bank.OptionalTypes.Except(release.Types).Where(type => !_bank.IsCreated(type)))
        {
            _mayExist.Remove(gone);
            _allowedVersions.Remove(gone);
        }
    }

    /// <param name="type">A type.</param>
    /// <param name="group">One of its groups; empty for all.</param>
    /// <param name="version">The version of all machines.</param>
    public void OnFinalizing(string type, string group, int version) => Allow(group.Length > 0 ? group : type, version);

    public void CheckCreations()
    {
        foreach (var type in Bank.OptionalTypes.Where(_bank.IsCreated))
            _cluster.Observer.Check("types", _mayExist.Contains(type),
                () => $"{type} was created empty by a release that leaves the data of another type behind");
    }

    public bool Justifies(Stall stall) => IsAboutVersion(stall) || (stall.Names("placement drop") && LeavesDataBehind(stall.Machine));

    public bool IsAboutVersion(Stall stall) => stall.Names("supports only version") && IsTooOld(stall.Machine);

    /// <summary>Whether a machine may be unready because of its release.</summary>
    public bool MayStall(Machine machine) => IsTooOld(machine) || LeavesDataBehind(machine);

    private static BankRelease ReleaseOf(Machine machine) => (BankRelease)machine.Service!;

    private bool IsTooOld(Machine machine)
    {
        AllowUpgrades();
        var release = ReleaseOf(machine);
        return release.Types.Any(type => _allowedVersions.GetValueOrDefault(type) > release.Version);
    }

    // A machine that keeps its disk may omit a type, unless it would create another one. A newcomer cannot take over what others omit.
    private bool LeavesDataBehind(Machine machine) => machine.IsNewcomer ? _members.Exists(Omits)
        : Omits(machine) && !ReleaseOf(machine).Types.All(_bank.IsCreated);

    private bool Omits(Machine machine) => Omitted(ReleaseOf(machine)).Count > 0;

    private void AllowUpgrades()
    {
        if (HoldsUpgrades) return;
        foreach (var type in _members.Select(ReleaseOf).SelectMany(release => release.Types, (release, type) => (type, release.Version))
            .GroupBy(run => run.type, run => run.Version))
            Allow(type.Key, type.Min());
    }

    private void Allow(string type, int version) => _allowedVersions[type] = Math.Max(version, _allowedVersions.GetValueOrDefault(type));

    private void CheckUpgrade(string type, string group, RecordedEntry entry)
    {
        if (entry.Call is not null) return;
        AllowUpgrades();
        _cluster.Note($"{group} upgrades to version {entry.Version}");
        var allowed = Math.Max(_allowedVersions.GetValueOrDefault(type), _allowedVersions.GetValueOrDefault(group));
        _cluster.Observer.Check("rollback", entry.Version <= allowed,
            () => $"group {group} has upgraded to version {entry.Version}, although the deployment could still be rolled back");
    }
}
