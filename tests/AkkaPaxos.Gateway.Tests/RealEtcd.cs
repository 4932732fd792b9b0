using System.Net;
using System.Net.Sockets;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>
/// A theory that runs with each installed etcd: Debian's package <c>etcd-server</c>, which .ci/run installs, and another version unpacked
/// in <c>.build/etcd</c>.
/// </summary>
public sealed class TheoryWithEtcdAttribute : TheoryAttribute
{
    /// <summary>Skips the theory where no etcd is installed.</summary>
    public TheoryWithEtcdAttribute()
    {
        if (!RealEtcd.Programs.Any()) Skip = "there is no etcd to compare with: Debian's package etcd-server has it";
    }
}

/// <summary>A process of etcd as a cluster of one, with a data folder of its own.</summary>
internal sealed class RealEtcd : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-").FullName;
    private readonly ChildProcess _process;

    private RealEtcd(string program, Func<string, string[]>? flags)
    {
        var (clients, peers) = ($"http://127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}");
        Address = clients;
        _process = Testing.Programs.Start(".",
        [
            program, "--data-dir", _folder, "--listen-client-urls", clients, "--advertise-client-urls", clients,
            "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", $"default={peers}",
            "--log-level", "fatal", "--logger", "zap", .. flags?.Invoke(clients) ?? [],
        ]);
    }

    /// <summary>The installed programs.</summary>
    public static IEnumerable<object[]> Programs { get; } =
    [
        .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Append("/usr/bin")
        .Select(folder => Path.Combine(folder, "etcd")).Where(File.Exists).Take(1)
            .Append(Repository.PathOf(".build", "etcd", "usr", "bin", "etcd")).Where(File.Exists)
            .Select(program => new object[] { program }),
    ];

    /// <summary>The URL for clients.</summary>
    public string Address { get; }

    /// <summary>Starts etcd, and waits until it serves.</summary>
    /// <param name="program">The executable.</param>
    /// <param name="flags">Gets <see cref="Address"/>, and returns further flags, which override the default ones.</param>
    public static async Task<RealEtcd> Start(string program, Func<string, string[]>? flags = null)
    {
        var etcd = new RealEtcd(program, flags);
        using var http = new HttpClient();
        for (var end = DateTime.UtcNow.AddSeconds(60); ; await Task.Delay(50))
        {
            try
            {
                using var health = await http.GetAsync($"{etcd.Address}/health");
                if (health.IsSuccessStatusCode) return etcd;
            }
            catch (HttpRequestException)
            {
                // etcd is still starting.
            }
            Assert.True(DateTime.UtcNow < end && !etcd._process.Process.HasExited, "etcd does not serve");
        }
    }

    public void Dispose()
    {
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
