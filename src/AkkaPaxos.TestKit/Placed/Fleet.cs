namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// All that an orchestrator can do with the machines of a <see cref="PlacedCluster"/>: start one, probe its readiness,
/// terminate it within a grace period, and discard its disk. Addresses come from a pool, and are reused.
/// </summary>
internal sealed class Fleet(PlacedCluster cluster, Random random)
{
    /// <summary>Enough for ten nodes that are replaced twice, and for some more.</summary>
    public const int Machines = 42;

    /// <summary>The default of Kubernetes, and of a .NET host's shutdown timeout.</summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly List<Machine> _unused = SwitchOff(cluster.Machines);
    private readonly List<string> _freeAddresses = [];
    private readonly Dictionary<PlacedNode, Probe> _probes = [];
    private int _addresses;

    private sealed record Probe(Task<(string? NotReady, string? Warning)> Answer, TimeSpan At, string? LastResult);

    /// <summary>The machines that have a disk, and are meant to keep it, oldest first.</summary>
    public List<Machine> Members { get; } = [];

    public int Unused => _unused.Count;

    /// <summary>Starts a machine with a new disk.</summary>
    /// <param name="zone">Its zone; null for any.</param>
    /// <param name="service">See <see cref="Machine.Service"/>.</param>
    public Machine Add(string? zone, IServiceRelease? service)
    {
        var machine = _unused.Find(unused => cluster.Shape.ZoneOf(unused.Id) == zone) ?? _unused[0];
        _unused.Remove(machine);
        Members.Add(machine);
        machine.IsDead = false;
        machine.Service = service;
        Start(machine, keepsAddress: false);
        return machine;
    }

    public void Start(Machine machine, bool keepsAddress)
    {
        if (!keepsAddress)
        {
            var earlier = machine.Node.Starts > 0 ? machine.Address : null;
            machine.Address = TakeAddress();
            machine.HasReusedAddress = true;
            if (earlier is not null) _freeAddresses.Add(earlier);
            cluster.Note($"{machine} gets the address {machine.Address}");
        }
        cluster.Start(machine);
    }

    // The end of the faults starts every machine that is not dead.
    private static List<Machine> SwitchOff(IReadOnlyList<Machine> machines)
    {
        foreach (var machine in machines) machine.IsDead = true;
        return [.. machines];
    }

    private string TakeAddress()
    {
        if (_freeAddresses.Count == 0 || random.Next(3) == 0) return $"akka://pod{++_addresses}";
        cluster.Faults.Count("reused address");
        var address = _freeAddresses[random.Next(_freeAddresses.Count)];
        _freeAddresses.Remove(address);
        return address;
    }

    /// <summary>Sends SIGTERM, and SIGKILL after the grace period.</summary>
    /// <param name="machine">A running machine.</param>
    /// <param name="grace">The grace period, which is also its host's shutdown timeout.</param>
    /// <param name="exited">Called when its process has ended.</param>
    public void Terminate(Machine machine, TimeSpan grace, Action? exited = null)
    {
        var process = machine.Process!;
        cluster.Note($"{machine} gets SIGTERM");
        cluster.Faults.After(grace, () =>
        {
            if (!process.IsAlive) return;
            cluster.Crash(machine);
            OnExited();
        });
        if (grace > TimeSpan.Zero) process.PrepareStop(grace * 2 / 3, () => cluster.Stop(process, OnExited));

        void OnExited()
        {
            cluster.AkkaCluster.Remove(machine);
            // A machine that is switched off closes no connection.
            var address = machine.Address;
            if (grace > TimeSpan.Zero)
                foreach (var peer in cluster.Running) cluster.Faults.After(TimeSpan.Zero, () => peer.ReportLost(address));
            exited?.Invoke();
        }
    }

    /// <summary>Terminates a machine, and then discards its disk and frees its address.</summary>
    public void Remove(Machine machine, TimeSpan grace, Action? discarded = null)
    {
        Members.Remove(machine);
        Terminate(machine, grace, () =>
        {
            cluster.LoseDisk(machine);
            machine.IsDead = true;
            _freeAddresses.Add(machine.Address);
            machine.Address = $"akka://{machine}";
            discarded?.Invoke();
        });
    }

    /// <summary>The result of a machine's latest readiness probe. It starts the next probe once that one has ended.</summary>
    /// <returns>Null if it is ready.</returns>
    public string? WhyNotReady(Machine machine)
    {
        const string NoAnswer = "its probe has no answer";
        if (machine.Process is not { Agent: not null } node) return NoAnswer;
        var probe = _probes.GetValueOrDefault(node);
        if (probe is { Answer.IsCompleted: false } && cluster.Now - probe.At < ProbeTimeout) return probe.LastResult;
        var isFresh = probe is { Answer.IsCompleted: true } && cluster.Now - probe.At <= ProbeTimeout;
        var result = isFresh ? probe!.Answer.Result.NotReady : NoAnswer;
        _probes[node] = new(node.Readiness.ExamineAsync(CancellationToken.None), cluster.Now, result);
        return result;
    }
}
