using System.Diagnostics;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The samples do what they say.</summary>
public sealed class SampleTests : RealProcesses
{
    [Fact]
    [Trait("Circle", "outer")]
    public async Task The_shop_loses_no_order_when_an_instance_is_killed()
    {
        using var run = Process.Start(new ProcessStartInfo(
            Path.Combine(Repository.Folder, "samples", "Shop", "run"), ["--check", Circles.AreAll ? "3000" : "200"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true
        })!;
        var (said, errors) = (run.StandardOutput.ReadToEndAsync(), run.StandardError.ReadToEndAsync());
        await run.WaitForExitAsync();
        Assert.True(run.ExitCode == 0, $"{await said}{await errors}");
        Assert.EndsWith("0 lost, 0 duplicated", (await said).TrimEnd());
    }
}
