using System.Net.Sockets;
using System.Text;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that runs as root and needs debootstrap.</summary>
public sealed class FactWithDebootstrapAttribute : FactAttribute
{
    /// <summary>Skips elsewhere.</summary>
    public FactWithDebootstrapAttribute()
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/usr/sbin/debootstrap")) Skip = "it needs root, and debootstrap";
    }
}

/// <summary>Checks what is in deploy/; <see cref="KubernetesTests"/> has the manifests.</summary>
[Trait("Cost", "full"), Trait("Area", "image")]
public sealed class DeploymentTests : RealProcesses
{
    [FactWithDebootstrap]
    public async Task The_Dockerfiles_steps_end_in_a_node_that_serves()
    {
        var (code, output) = await Run("scripts/pack", "--program", "linux-x64");
        Assert.True(code == 0, output);
        (code, output) = await Run("tests/AkkaPaxos.Cluster.Tests/run-dockerfile", "deploy/Dockerfile", Folder);
        Assert.True(code == 0, output);
        Assert.Contains("\"message\":\"node 1 is ready\"", output);
        Assert.Contains("greeting\nhello, world\n", output);

        // The same program, unpacked where it may not execute anything.
        (code, output) = await Run("unshare", "--mount", "--net", "sh", "-c",
            $"ip link set lo up && mount --mkdir -t tmpfs -o noexec tmpfs {Folder}/noexec && "
            + $"DOTNET_BUNDLE_EXTRACT_BASE_DIR={Folder}/noexec AKKAPAXOS__DATA_DIRECTORY={Folder}/data "
            + "timeout 60 .build/programs/akkapaxos-linux-x64 node");
        Assert.Equal(2, code);
        Assert.Contains("set DOTNET_BUNDLE_EXTRACT_BASE_DIR", Assert.Single(output.Trim().Split('\n')));
    }

    [Fact]
    public async Task Systemd_takes_the_unit()
    {
        // It also checks that the program is there, which is not installed here.
        var unit = Path.Combine(Folder, "akkapaxos.service");
        var text = await File.ReadAllTextAsync(Repository.PathOf("deploy/akkapaxos.service"));
        await File.WriteAllTextAsync(unit, text.Replace("/usr/local/bin/akkapaxos", "/bin/true", StringComparison.Ordinal));
        Assert.Equal((0, ""), await Run("systemd-analyze", "verify", unit));
    }

    [Fact]
    public async Task A_boot_does_not_wait_for_a_node_without_a_majority()
    {
        Directory.CreateDirectory($"{Folder}/multi-user.target.wants");
        File.Copy(Repository.PathOf("deploy/akkapaxos.service"), $"{Folder}/akkapaxos.service");
        File.CreateSymbolicLink($"{Folder}/multi-user.target.wants/akkapaxos.service", "../akkapaxos.service");
        var (_, dump) = await Programs.Run(Folder, ["systemd-analyze", "verify", "--man=no", "multi-user.target"],
            ("SYSTEMD_UNIT_PATH", $"{Folder}:"), ("SYSTEMD_LOG_LEVEL", "debug"));
        Assert.Contains("Wants: akkapaxos.service", dump);
        Assert.DoesNotContain("After: akkapaxos.service", dump);
    }

    [Fact]
    public async Task A_node_notifies_systemd_when_it_is_ready_and_when_it_stops()
    {
        var path = Path.Combine(Folder, "notify");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(path));
        using var cluster = Cluster([new LocalHost("127.0.0.1", ["env", $"NOTIFY_SOCKET={path}"])]);
        cluster.StartAll();
        await Receive("READY=1");
        using (var ready = await cluster.Nodes[0].Http.GetAsync("/readyz")) ready.EnsureSuccessStatusCode();
        Signal(cluster.Nodes[0], "TERM");
        await Receive("STOPPING=1");

        async Task Receive(string state)
        {
            using var deadline = new CancellationTokenSource(Patience);
            var (buffer, received) = (new byte[4096], "");
            while (!received.Split('\n').Contains(state))
                received = Encoding.UTF8.GetString(buffer, 0, await systemd.ReceiveAsync(buffer, deadline.Token));
        }
    }

    [Fact]
    public void The_unit_waits_for_readiness_can_load_SQLite_and_leaves_a_removed_node_down()
    {
        var unit = File.ReadAllLines(Repository.PathOf("deploy/akkapaxos.service"));
        var unpacked = unit.Single(line => line.StartsWith("Environment=DOTNET_BUNDLE_EXTRACT_BASE_DIR=", StringComparison.Ordinal));
        Assert.Subset(unit.ToHashSet(), new HashSet<string>
            { "Type=notify", "TimeoutStartSec=infinity", "Restart=on-failure", $"ExecPaths={unpacked.Split('=')[^1]}" });
    }

    [Fact]
    public void Compose_builds_the_image_once_and_leaves_a_removed_node_down()
    {
        var lines = File.ReadAllLines(Repository.PathOf("deploy/compose.yaml")).Select(line => line.Trim()).ToList();
        Assert.Single(lines, "build:");
        Assert.True(lines.IndexOf("build:") > lines.IndexOf("services:"), "build is in the section that all services share");
        Assert.Equal("restart: on-failure", Assert.Single(lines, line => line.StartsWith("restart:", StringComparison.Ordinal)));
    }

    private static Task<(int Code, string Output)> Run(params string[] line) => Programs.Run(Repository.Folder, line);
}
