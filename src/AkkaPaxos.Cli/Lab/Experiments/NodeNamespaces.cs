using System.Diagnostics;
using System.Globalization;
using System.Net.NetworkInformation;

namespace AkkaPaxos.Cli;

/// <summary>
/// A Linux network namespace for each node, all on one bridge of this machine, so that packets between nodes can be delayed, lost or
/// cut off. The namespaces have routes only to each other and to the bridge. It needs root and iproute2.
/// </summary>
internal class NodeNamespaces : IDisposable
{
    // Interface names end at 15 characters: "apx4194304b-3".
    private const string Prefix = "apx";
    private const int LocalTable = 100, CutRule = 10;
    private static readonly char[] Letters = [.. Enumerable.Range('a', 26).Select(letter => (char)letter)]; // one for each cluster of a run

    private static readonly Lock Making = new();
    private static int _made;

    private readonly string _name;
    private readonly string _subnet;
    private readonly bool _isIPv6;
    private readonly HashSet<(int From, int To)> _cuts = [];

    /// <summary>Makes <paramref name="size"/> namespaces, all linked; what killed runs left behind is removed first.</summary>
    /// <param name="size">The number of namespaces.</param>
    /// <param name="isIPv6">Gives them IPv6 addresses instead of IPv4 ones.</param>
    /// <exception cref="InvalidOperationException">One of the commands failed; the message has its words.</exception>
    public NodeNamespaces(int size, bool isIPv6 = false)
    {
        _isIPv6 = isIPv6;
        lock (Making) // another thread may create some at the same time
        {
            if (_made == 0) RemoveLeftovers();
            _name = $"{Prefix}{Environment.ProcessId}{(char)('a' + (_made++ % 26))}";
            _subnet = isIPv6 ? $"fd61:7078:{Environment.ProcessId & 0xffff:x}:{_made:x}" : FreeSubnet();
            Ip($"link add name {_name} type bridge");
            Ip($"addr add {Assignment(254, _name)}");
        }
        Hosts = [.. Enumerable.Range(1, size).Select(n => new LocalHost(Address(n), ["ip", "netns", "exec", Namespace(n)]))];
        try
        {
            Ip($"link set {_name} up");
            for (var node = 1; node <= size; node++) Add(node);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Where the nodes of a <see cref="LocalCluster"/> run, node 1 first.</summary>
    public IReadOnlyList<LocalHost> Hosts { get; }

    /// <summary>Delays what each node sends, and loses some of it.</summary>
    /// <param name="delay">For how long.</param>
    /// <param name="loss">The share that is lost.</param>
    /// <exception cref="InvalidOperationException">The system has no netem, or does not permit it.</exception>
    public void Impair(TimeSpan delay, double loss)
    {
        for (var node = 1; node <= Hosts.Count; node++)
            Run("tc",
                string.Create(CultureInfo.InvariantCulture,
                    $"-n {Namespace(node)} qdisc add dev eth0 root netem limit 100000 delay {delay.TotalMicroseconds:0}us loss "
                        + $"{100 * loss:0.####}%"));
    }

    /// <summary>Drops what one node sends to another. It needs IPv4.</summary>
    /// <remarks>
    /// The rule is at the receiver, so to the sender it looks like a wire that loses everything. A route that is taken from the sender
    /// would be an error that its system calls return at once.
    /// </remarks>
    public void CutOneWay(int from, int to)
    {
        if (_cuts.Add((from, to))) Ip($"-n {Namespace(to)} rule add pref {CutRule} from {AddressOf(from)} blackhole");
    }

    /// <summary>Ends every cut.</summary>
    public void Heal()
    {
        foreach (var (from, to) in _cuts) Ip($"-n {Namespace(to)} rule del pref {CutRule} from {AddressOf(from)} blackhole");
        _cuts.Clear();
    }

    /// <summary>Takes everything down; the nodes must have ended.</summary>
    public void Dispose() => Remove(_name);

    /// <summary>The address that a node has now.</summary>
    protected virtual string AddressOf(int node) => Address(node);

    protected string Address(int node) => _isIPv6 ? $"{_subnet}::{node}" : $"{_subnet}.{node}";

    private string Assignment(int node, string device) => $"{Address(node)}/{(_isIPv6 ? 64 : 24)} dev {device}{(_isIPv6 ? " nodad" : "")}";

    protected string Namespace(int node) => $"{_name}-{node}";

    private void Add(int node)
    {
        var name = Namespace(node);
        Ip($"netns add {name}");
        Ip($"link add {name} type veth peer name eth0 netns {name}");
        Ip($"link set {name} master {_name} up");
        Ip($"-n {name} addr add {Assignment(node, "eth0")}");
        Ip($"-n {name} link set lo up");
        Ip($"-n {name} link set eth0 up");
        // The local table's rule is the first of all; a cut has to come before it.
        Ip($"-n {name} rule add pref {LocalTable} lookup local");
        Ip($"-n {name} rule del pref 0");
    }

    /// <summary>10.213.x of an x that no interface here uses.</summary>
    private static string FreeSubnet()
    {
        var used = NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(i => i.GetIPProperties().UnicastAddresses)
            .Select(a => a.Address.ToString())
            .ToList();
        return Enumerable.Range(0, 256)
            .Select(i => $"10.213.{(Environment.ProcessId + i) % 256}")
            .FirstOrDefault(subnet => !used.Any(address => address.StartsWith($"{subnet}.", StringComparison.Ordinal)))
            ?? throw new InvalidOperationException("every subnet of 10.213.0.0/16 is in use");
    }

    /// <summary>
    /// Names carry the process id of the run that made them: those of runs that are over go, also of one whose id this process now has.
    /// </summary>
    private static void RemoveLeftovers()
    {
        var ours = Interfaces().Concat(Namespaces()).Where(n => n.StartsWith(Prefix, StringComparison.Ordinal));
        foreach (var name in ours.Select(n => n.Split('-')[0]).Distinct())
            if (int.TryParse(name[Prefix.Length..].TrimEnd(Letters), out var id)
                && (id == Environment.ProcessId || !Directory.Exists($"/proc/{id}"))) Remove(name);
    }

    private static void Remove(string name)
    {
        foreach (var space in Namespaces().Where(n => n.StartsWith($"{name}-", StringComparison.Ordinal)))
        {
            // Only our nodes run in it; one that outlived its run would keep the namespace alive.
            foreach (var id in Ip($"netns pids {space}").Split('\n', StringSplitOptions.RemoveEmptyEntries)) Kill(int.Parse(id));
            // Deleting the namespace would end the veth pair some time later, and its name may be needed again at once.
            if (Interfaces().Contains(space)) Ip($"link del {space}");
            Ip($"netns del {space}");
        }
        if (Interfaces().Contains(name)) Ip($"link del {name}");
    }

    private static List<string> Interfaces() => [.. NetworkInterface.GetAllNetworkInterfaces().Select(i => i.Name)];

    private static void Kill(int id)
    {
        if (!Process.TryGetProcessById(id, out var process)) return;
        using (process) process.Kill();
    }

    private static IEnumerable<string> Namespaces() =>
        Ip("netns list").Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ')[0]);

    protected static string Ip(string arguments) => Run("ip", arguments);

    private static string Run(string program, string arguments)
    {
        var run = Process.RunAndCaptureText(program, arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return run.ExitStatus.ExitCode == 0 ? run.StandardOutput
            : throw new InvalidOperationException($"{program} {arguments}: {run.StandardError.Trim().ReplaceLineEndings(" ")}");
    }
}
