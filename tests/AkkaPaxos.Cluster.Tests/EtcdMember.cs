using System.Net.Sockets;
using System.Text;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A member as systemd runs it: a process with etcd's variables and a notify socket.</summary>
internal sealed class EtcdMember : IDisposable
{
    private readonly string _log;
    private ChildProcess? _process;

    public EtcdMember(string name, string folder, string host)
    {
        (Name, Data, _log) = (name, $"{folder}/{name}", $"{folder}/{name}.log");
        (PeerUrl, ClientUrl) = ($"http://{host}:{Ports.Free()}", $"http://{host}:{Ports.Free()}");
        Variables = new()
        {
            ["ETCD_NAME"] = name,
            ["ETCD_DATA_DIR"] = Data,
            ["ETCD_LISTEN_PEER_URLS"] = PeerUrl,
            ["ETCD_INITIAL_ADVERTISE_PEER_URLS"] = PeerUrl,
            ["ETCD_LISTEN_CLIENT_URLS"] = ClientUrl,
            ["ETCD_ADVERTISE_CLIENT_URLS"] = ClientUrl,
            ["ETCD_ELECTION_TIMEOUT"] = "2000",
        };
    }

    public string Name { get; }

    public string Data { get; }

    public string PeerUrl { get; }

    public string ClientUrl { get; }

    public Dictionary<string, string> Variables { get; }

    public Etcdctl Etcdctl => new(ClientUrl);

    /// <summary>Returns when <c>systemctl start</c> would.</summary>
    public async Task Start(string[] server)
    {
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(Variables["NOTIFY_SOCKET"] = $"{Data}.notify"));
        _process = Programs.StartLogged(_log, ".", server, [.. Variables.Select(variable => (variable.Key, variable.Value))]);
        _process.Timeout = TimeSpan.FromSeconds(90);
        var (notice, failed) = (new byte[4096], _process.WaitForExitAsync());
        while (true)
        {
            var received = manager.ReceiveAsync(notice);
            if (await Task.WhenAny(received, failed) == failed)
                Assert.Fail($"{Name} has not started:\n{string.Join('\n', File.ReadLines(_log).TakeLast(40))}");
            if (Encoding.UTF8.GetString(notice, 0, await received).Contains("READY=1")) return;
        }
    }

    public void Kill() => _process?.Dispose();

    public void Wipe()
    {
        Kill();
        Directory.Delete(Data, recursive: true);
    }

    public void Dispose() => Kill();
}
