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
[Trait("Circle", "outer")]
[Trait("Pair", "neither")]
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

    private static Task<(int Code, string Output)> Run(params string[] line) => Programs.Run(Repository.Folder, line);
}
