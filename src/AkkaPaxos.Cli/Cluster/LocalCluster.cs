using System.Diagnostics;
using System.Text.Json;
using AkkaPaxos.Gateway;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>
/// A cluster of node processes on this machine, at free ports of the loopback address or of hosts that the caller names.
/// <c>akkapaxos cluster</c>, <c>akkapaxos demo</c> and the tests with real processes start one. Disposing it kills the processes, unless
/// <see cref="Abandon"/> was called. If this process dies first, they shut down by themselves.
/// </summary>
public sealed class LocalCluster : IDisposable
{
    /// <summary>Direct links and the log journal, also if earlier settings select others.</summary>
    public static IReadOnlyList<string> Fast { get; } = ["akkapaxos.links=direct", "akkapaxos.journal=log"];

    /// <summary>The settings of <c>hocon/sql.conf</c>.</summary>
    internal static IReadOnlyList<string> Sql { get; } = ["akkapaxos.links=akka", "akkapaxos.journal=sql"];

    // The exit code of a process that Process.Kill has ended.
    private static readonly int Killed = OperatingSystem.IsWindows() ? -1 : 137;

    private readonly string _directory;
    private readonly string[] _settings;
    private bool _abandoned;

    /// <summary>Writes the nodes' files below <paramref name="directory"/>; starts nothing yet.</summary>
    /// <param name="size">The number of nodes.</param>
    /// <param name="directory">
    /// Each node gets a folder in it, for its configuration, data and log; what is there from before is deleted.
    /// </param>
    /// <param name="settings">HOCON overrides for every node, <c>key=value</c> each.</param>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public LocalCluster(int size, string directory, params string[] settings)
        : this([.. Enumerable.Repeat(LocalHost.Loopback, size)], directory, settings)
    {
    }

    /// <summary>Writes the nodes' files of a cluster without TLS; starts nothing yet.</summary>
    /// <inheritdoc cref="LocalCluster(IReadOnlyList{LocalHost}, string, bool, string[])"/>
    public LocalCluster(IReadOnlyList<LocalHost> hosts, string directory, params string[] settings)
        : this(hosts, directory, withTls: false, settings)
    {
    }

    /// <summary>
    /// Writes the nodes' files below <paramref name="directory"/>, a node for each of <paramref name="hosts"/>; starts nothing yet.
    /// </summary>
    /// <param name="hosts">Where each node runs, node 1 first.</param>
    /// <param name="directory">
    /// Each node gets a folder in it, for its configuration, data and log; what is there from before is deleted.
    /// </param>
    /// <param name="withTls">Whether nodes and clients speak TLS, with certificates of an authority of the cluster's own.</param>
    /// <param name="settings">HOCON overrides for every node, <c>key=value</c> each.</param>
    /// <exception cref="IOException">The directory cannot be written.</exception>
    public LocalCluster(IReadOnlyList<LocalHost> hosts, string directory, bool withTls, params string[] settings)
        : this(hosts, directory, withTls, settings, preferredPort: null)
    {
    }

    /// <summary>Prepares a cluster whose first node serves clients on <c>preferredPort</c>, if that is free.</summary>
    internal LocalCluster(IReadOnlyList<LocalHost> hosts, string directory, bool withTls, string[] settings, int? preferredPort)
    {
        _directory = Path.GetFullPath(directory);
        _settings = settings;
        RequireNoRunningNode(_directory);
        if (withTls) Certificates = MakeCertificates(hosts.Select((host, i) => (i + 1, (string[])[host.Address])));
        var ports = LocalPorts.Free(hosts.Count * 2);
        if (preferredPort is { } port) ports[1] = LocalPorts.TryClaim(port) ?? ports[1];
        Nodes =
        [
            .. hosts.Select((host, i) => new LocalNode(i + 1, host, ports[i * 2], ports[(i * 2) + 1],
                Path.Combine(_directory, $"node{i + 1}"), ClientCertificates)),
        ];
        foreach (var node in Nodes)
            CreateFolder(node, $$"""
                akkapaxos {
                  node-id = {{node.Id}}
                  members = [
                {{string.Join('\n', Nodes.Select(n => $"    {{ id = {n.Id}, address = \"{n.Address}\" }}"))}}
                  ]
                  data-directory = {{HoconText.Quote(Path.Combine(node.Folder, "data"))}}
                  gateway { host = "{{node.Host.Address}}", port = {{node.HttpPort}}{{TlsOf(node)}} }{{TlsOf(node)}}
                }

                """);
    }

    /// <summary>
    /// Prepares a cluster that runs a user's files, at the addresses in them; starts nothing yet. Each node's folder gets a configuration
    /// that includes the user's file, so the data is in that folder, and starts empty, unless the file names a data directory.
    /// </summary>
    /// <param name="files">The nodes' files.</param>
    /// <param name="directory">Each node gets a new folder in it.</param>
    /// <param name="withTls">Whether nodes and clients use TLS, with generated certificates.</param>
    /// <param name="settings">HOCON overrides for every node, <c>key=value</c> each.</param>
    /// <exception cref="IOException">The directory cannot be used, or a client port is taken.</exception>
    internal LocalCluster(IReadOnlyList<NodeFile> files, string directory, bool withTls, string[] settings)
    {
        _directory = Path.GetFullPath(directory);
        _settings = settings;
        RequireNoRunningNode(_directory);
        foreach (var file in files)
        {
            if (files.Any(other => other.Path.StartsWith(FolderOf(file) + Path.DirectorySeparatorChar, StringComparison.Ordinal)))
                throw new IOException($"{FolderOf(file)} would be deleted with the nodes' files in it: use another directory");
            // Otherwise another server's answers could pass for this node's.
            HttpGateway.RequireFree(file.Gateway);
        }
        if (withTls) Certificates = MakeCertificates(files.Select(file => (file.Id, (string[])[file.Address.Host!, file.ClientHost])));
        Nodes =
        [
            .. files.Select(file => new LocalNode(file.Id, new LocalHost(file.ClientHost, []), file.Address.Port!.Value, file.Gateway.Port,
                FolderOf(file), ClientCertificates) { Address = $"{file.Address}" }),
        ];
        foreach (var (node, file) in Nodes.Zip(files))
            CreateFolder(node, $$"""
                akkapaxos.data-directory = {{HoconText.Quote(Path.Combine(node.Folder, "data"))}}
                include required(file({{HoconText.Quote(file.Path)}}))
                akkapaxos { gateway { port = {{node.HttpPort}}{{TlsOf(node)}} }{{TlsOf(node)}} }

                """);

        string FolderOf(NodeFile file) => Path.Combine(_directory, $"node{file.Id}");
    }

    private static void CreateFolder(LocalNode node, string config)
    {
        if (Directory.Exists(node.Folder)) Directory.Delete(node.Folder, recursive: true);
        Directory.CreateDirectory(node.Folder);
        File.WriteAllText(node.ConfigFile, config);
    }

    private static void RequireNoRunningNode(string directory)
    {
        try
        {
            foreach (var node in Directory.Exists(directory) ? Directory.GetDirectories(directory, "node*") : [])
                DataFolder.LockForReading(Path.Combine(node, "data"))?.Dispose();
        }
        catch (IOException e)
        {
            throw new IOException($"a cluster is still running in {directory}: stop it, or use another directory; {e.Message}", e);
        }
    }

    private string MakeCertificates(IEnumerable<(int Id, string[] Hosts)> nodes)
    {
        var folder = Path.Combine(_directory, "certificates");
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        var (authority, _) = CertificateAuthority.In(folder);
        using (authority)
        {
            foreach (var (id, hosts) in nodes)
                authority.IssueNode($"node{id}", [.. hosts.Select(host => host.Trim('[', ']')).Distinct()], authority.End);
            authority.IssueUser("root", authority.End);
        }
        return folder;
    }

    // Gateways and links between nodes have the same certificate.
    private string TlsOf(LocalNode node)
    {
        if (Certificates is null) return "";
        string File(string name) => HoconText.Quote(Path.Combine(Certificates, name));
        return $", tls {{ certificate = {File($"node{node.Id}.crt")}, key = {File($"node{node.Id}.key")}, authority = {File("ca.crt")} }}";
    }

    /// <summary>
    /// The folder with the certificates of the authority (<c>ca</c>), the nodes (<c>node1</c> and on) and a client (<c>root</c>). Null: the
    /// cluster has no TLS.
    /// </summary>
    public string? Certificates { get; }

    /// <summary>The certificates that the gateways accept from a client.</summary>
    internal ClientCertificates ClientCertificates => Certificates is null ? new()
        : new(CertificateAuthority.CertificateIn(Certificates, CertificateAuthority.Name),
            CertificateAuthority.CertificateIn(Certificates, "root"), CertificateAuthority.KeyIn(Certificates, "root"));

    /// <summary>
    /// The program that nodes run: a directory with AkkaPaxos.Cli.dll, or an executable. scripts/test and scripts/bench name a
    /// precompiled or native one in the environment variable AKKAPAXOS_PROGRAM; otherwise it is this program.
    /// </summary>
    internal string ProgramFolder { get; set; } =
        Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") is { Length: > 0 } named ? named : AppContext.BaseDirectory;

    /// <summary>The full paths of the assemblies that the nodes load, as with <c>--load</c>.</summary>
    internal IReadOnlyList<string> Assemblies { get; init; } = [];

    /// <summary>The nodes, in the order of their IDs.</summary>
    public IReadOnlyList<LocalNode> Nodes { get; }

    /// <summary>All HTTP endpoints, <c>host:port</c> each, with commas between: what <c>--endpoints</c> takes.</summary>
    public string Endpoints => string.Join(',', Nodes.Select(n => n.Endpoint));

    /// <summary>A client for all gateways, which the caller disposes.</summary>
    internal Endpoints Connect(TimeSpan timeout) =>
        Cli.Endpoints.Parse(Endpoints, timeout, certificates: ClientCertificates, isLocal: true);

    /// <summary>Starts a node's process, whose output is appended to the node's log.</summary>
    public void Start(LocalNode node) => node.Child = new LocalNodeProcess(
        [.. node.Host.CommandPrefix, .. LocalNodeProcess.CommandOf(ProgramFolder), .. ArgumentsOf(node)], node.LogFile);

    /// <summary>The program's arguments that run a node. Its file alone lacks the overrides and assemblies.</summary>
    internal string[] ArgumentsOf(LocalNode node) =>
    [
        "node", "--config", node.ConfigFile, .. _settings.SelectMany(setting => (string[])["--set", setting]),
        .. Assemblies.SelectMany(file => (string[])["--load", file]),
    ];

    /// <summary>Starts every node.</summary>
    public void StartAll()
    {
        foreach (var node in Nodes) Start(node);
    }

    /// <summary>Kills a node's process, and waits until it is gone.</summary>
    public static void Kill(LocalNode node)
    {
        node.Process?.Kill();
        node.Process?.WaitForExit();
    }

    /// <summary>
    /// Asks every running node to shut down, and kills those that are still there after <paramref name="patience"/>.
    /// </summary>
    public void StopAll(TimeSpan patience) => Stop(Nodes, patience);

    /// <summary>Asks a node to shut down, and kills it if it is still there after <paramref name="patience"/>.</summary>
    public static void Stop(LocalNode node, TimeSpan patience) => Stop([node], patience);

    private static void Stop(IReadOnlyList<LocalNode> nodes, TimeSpan patience)
    {
        var running = nodes.Where(n => n.IsRunning).Select(n => n.Child!).ToList();
        foreach (var child in running) child.RequestStop();
        var deadline = DateTime.UtcNow + patience;
        foreach (var child in running)
        {
            var left = deadline - DateTime.UtcNow;
            if (!child.Process.WaitForExit(left > TimeSpan.Zero ? left : TimeSpan.Zero)) child.Process.Kill();
            child.Process.WaitForExit();
        }
    }

    /// <summary>
    /// Waits until every running node names the same active leader, and that one runs.
    /// </summary>
    /// <exception cref="TimeoutException">They did not agree in time; the message has what each node said last.</exception>
    public async Task<LocalNode> WaitForLeader(TimeSpan patience, CancellationToken cancel = default)
    {
        var said = "no status";
        var deadline = Stopwatch.StartNew();
        while (deadline.Elapsed < patience)
        {
            var running = Nodes.Where(n => n.IsRunning).ToList();
            foreach (var dead in Nodes.Where(n => n.Process is { HasExited: true } ended && ended.ExitCode != Killed))
                throw new InvalidOperationException($"node {dead.Id} exited: {dead.LastLogLine()}");
            var status = await Task.WhenAll(running.Select(n => n.Status(cancel)));
            var leaders = status.Select(s => s?.Leader ?? 0).Distinct().ToList();
            if (leaders is [> 0 and var leader] && running.Find(n => n.Id == leader) is { } found) return found;
            said = string.Join("; ", running.Zip(status, Said));
            await Task.Delay(50, cancel);
        }
        throw new TimeoutException($"no leader after {patience.TotalSeconds:0} s ({said}); logs are in {_directory}");
    }

    /// <summary>Waits until all nodes have executed the same slots and hold the same state.</summary>
    /// <exception cref="TimeoutException">They did not agree in time; the message has what each node said last.</exception>
    public async Task<LocalStatus> WaitForAgreement(TimeSpan patience, CancellationToken cancel = default)
    {
        var said = "no status";
        var deadline = Stopwatch.StartNew();
        while (deadline.Elapsed < patience)
        {
            var status = await Task.WhenAll(Nodes.Select(n => n.Status(cancel)));
            if (status[0] is { } first && status.All(s => s is not null && s.SlotOut == first.SlotOut && s.Checksum == first.Checksum))
                return first;
            said = string.Join("; ", Nodes.Zip(status, Said));
            await Task.Delay(50, cancel);
        }
        throw new TimeoutException($"the nodes do not agree after {patience.TotalSeconds:0} s ({said}); logs are in {_directory}");
    }

    private static string Said(LocalNode node, LocalStatus? status) =>
        $"node {node.Id}: {status?.ToString() ?? $"no answer, last log line: \"{node.LastLogLine()}\""}";

    /// <summary>Leaves the processes running when this object is disposed and this process ends.</summary>
    public void Abandon() => _abandoned = true;

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var node in Nodes)
        {
            if (node.IsRunning)
            {
                if (_abandoned) node.Child!.Detach();
                else Kill(node);
            }
            node.Dispose();
        }
    }
}

/// <summary>
/// The place where a node of a <see cref="LocalCluster"/> runs: on this machine, maybe in a network namespace of its own.
/// </summary>
/// <param name="Address">The IP address that the node listens at, and that the other nodes and this process reach it at.</param>
/// <param name="CommandPrefix">
/// The beginning of the node's command line, such as <c>ip netns exec NAME</c>. It must become the node by exec, so that signals reach the
/// node.
/// </param>
public sealed record LocalHost(string Address, IReadOnlyList<string> CommandPrefix)
{
    /// <summary>127.0.0.1, without a prefix.</summary>
    public static LocalHost Loopback { get; } = new("127.0.0.1", []);
}

/// <summary>The part of a node's <c>/status</c> that <see cref="LocalCluster"/> reads.</summary>
/// <param name="Leader">The node whose leader is active; 0 where none is known.</param>
/// <param name="SlotOut">The lowest slot that is not executed.</param>
/// <param name="Checksum">The state's checksum.</param>
/// <param name="Problem">The problem that keeps the node from its work; null where there is none.</param>
public sealed record LocalStatus(int Leader, long SlotOut, string Checksum, string? Problem = null)
{
    /// <summary>The status in words.</summary>
    public override string ToString() =>
        $"{(Leader > 0 ? $"node {Leader} is the leader" : Problem ?? "no leader is known")}, slotOut {SlotOut}, checksum {Checksum}";
}

/// <summary>One node of a <see cref="LocalCluster"/>.</summary>
public sealed class LocalNode : IDisposable
{
    internal LocalNode(int id, LocalHost host, int akkaPort, int httpPort, string folder, ClientCertificates certificates)
    {
        (Id, Host, AkkaPort, HttpPort, Folder) = (id, host, akkaPort, httpPort, folder);
        Address = $"akka.tcp://akkapaxos@{host.Address}:{akkaPort}";
        Endpoint = $"{(certificates.AreGiven ? "https://" : "")}{host.Address}:{httpPort}";
        // No proxy stands before a node of this machine.
        var direct = new SocketsHttpHandler { UseProxy = false, SslOptions = certificates.Options() };
        Http = new HttpClient(direct)
        {
            BaseAddress = new Uri(certificates.AreGiven ? Endpoint : $"http://{Endpoint}"),
            Timeout = TimeSpan.FromSeconds(10)
        };
    }

    /// <summary>The node's number.</summary>
    public int Id { get; }

    /// <summary>The place where the node runs.</summary>
    public LocalHost Host { get; }

    /// <summary>The port that Akka's remoting listens at.</summary>
    public int AkkaPort { get; }

    /// <summary>The port that the gateway listens at.</summary>
    public int HttpPort { get; }

    /// <summary>The actor system's address.</summary>
    public string Address { get; internal init; }

    /// <summary>The gateway as <c>host:port</c>, with <c>https://</c> in front where it uses TLS.</summary>
    public string Endpoint { get; }

    /// <summary>A client for the gateway.</summary>
    public HttpClient Http { get; }

    /// <summary>The folder with the node's configuration, data and log.</summary>
    public string Folder { get; }

    /// <summary>The node's HOCON file.</summary>
    public string ConfigFile => Path.Combine(Folder, "node.conf");

    /// <summary>The file with the node's output.</summary>
    public string LogFile => Path.Combine(Folder, "node.log");

    /// <summary>The process that was last started for the node; null before the first start.</summary>
    public Process? Process => Child?.Process;

    internal LocalNodeProcess? Child { get; set; }

    /// <summary>Whether the node's process runs.</summary>
    public bool IsRunning => Process is { HasExited: false };

    /// <summary>Asks the node for its status; null where it does not answer.</summary>
    public async Task<LocalStatus?> Status(CancellationToken cancel = default)
    {
        try
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            patience.CancelAfter(TimeSpan.FromSeconds(2));
            using var json = JsonDocument.Parse(await Http.GetStringAsync("/status", patience.Token));
            var root = json.RootElement;
            return new LocalStatus(
                root.GetProperty("leader").GetInt32(), root.GetProperty("slotOut").GetInt64(), root.GetProperty("checksum").ToString(),
                root.TryGetProperty("problem", out var problem) ? problem.GetString() : null);
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>The last line of the log, which tells why a node has ended.</summary>
    public string LastLogLine()
    {
        if (!File.Exists(LogFile)) return "no output";
        // On Windows a file that the node is writing can be opened only with write sharing.
        using var log = new StreamReader(new FileStream(LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return log.ReadToEnd().Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries).LastOrDefault() ?? "no output";
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Http.Dispose();
        Process?.Dispose();
    }
}
