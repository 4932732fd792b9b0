using System.Text.RegularExpressions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs a <see cref="ControlPlane"/>.</summary>
internal sealed class FactWithControlPlaneAttribute : FactAttribute
{
    public FactWithControlPlaneAttribute() => Skip = ControlPlane.MissingTool;
}

/// <summary>A theory that needs a <see cref="ControlPlane"/>.</summary>
internal sealed class TheoryWithControlPlaneAttribute : TheoryAttribute
{
    public TheoryWithControlPlaneAttribute() => Skip = ControlPlane.MissingTool;
}

/// <summary>Upgrades and rolls back unhealthy releases, with hooks and controllers, and runs the commands that Helm prints.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "charts")]
public sealed class HelmRepairTests : IClassFixture<ControlPlane>, IAsyncLifetime
{
    private readonly string _release = $"r{Guid.NewGuid():N}"[..9];
    private readonly ControlPlane _plane;
    private readonly FakeKubelet _kubelet;
    private string _chart = "";
    private string[] _pods = [];

    public HelmRepairTests(ControlPlane plane)
    {
        _plane = plane;
        _kubelet = new(plane, _release);
    }

    public static TheoryData<string> Charts => ["store", "service"];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _kubelet.DisposeAsync();

    [TheoryWithControlPlane, MemberData(nameof(Charts))]
    public async Task Pod_is_repaired_without_stopping_a_second_one(string chart)
    {
        await Install(chart);
        _kubelet.Crashing = [_pods[0]];
        await PodsBecome("(v1) v1 v1");
        await Succeeds(Upgrade("networkPolicy=false")); // restarts no pod
        await RunPrinted("kubectl patch", await Fails(Upgrade("image=v2", "--wait")));
        var notes = await Succeeds(Upgrade("image=v2", "--wait"));
        await RunPrinted("kubectl delete", notes);
        await PodsBecome("v2 v1 v1");
        await RunPrinted("kubectl patch", notes);
        await PodsBecome("v2 v2 v2");
    }

    [TheoryWithControlPlane, MemberData(nameof(Charts))]
    public async Task Bad_image_is_corrected_without_a_manual_step_and_rolled_back_without_the_first_pod(string chart)
    {
        await Install(chart);
        await Succeeds(Upgrade("image=bad"));
        await PodsBecome("v1 v1 (bad)");
        await Succeeds(Upgrade("image=v2", "--wait"));
        _kubelet.Down = [_pods[0]];
        await PodsBecome("(v2) v2 v2");
        await Succeeds(Upgrade("image=bad,rolloutCheck=false"));
        await PodsBecome("(v2) (v2) (bad)");
        await Succeeds(Helm("rollback", _release));
        await PodsBecome("(v2) v2 v2");
    }

    [FactWithControlPlane]
    public async Task Store_of_five_is_upgraded_with_one_pod_down_but_not_with_two()
    {
        await Install("store", replicas: 5);
        _kubelet.Down = _pods[..2];
        await PodsBecome("(v1) (v1) v1 v1 v1");
        Assert.Contains($"{_pods[0]}, {_pods[1]}.", await Fails(Upgrade("image=v2")));
        _kubelet.Down = [_pods[0]];
        await PodsBecome("(v1) v1 v1 v1 v1");
        await Succeeds(Upgrade("image=v2"));
        await PodsBecome("(v2) v2 v2 v2 v2");
    }

    [TheoryWithControlPlane, MemberData(nameof(Charts))]
    public async Task All_pods_are_repaired_after_an_upgrade_and_after_a_rollback(string chart)
    {
        await Install(chart);
        _kubelet.Crashing = _pods;
        await PodsBecome("(v1) (v1) (v1)");
        await Succeeds(Upgrade("image=v2"));
        await PodsBecome("(v1) (v1) (v2)");
        var notes = await Succeeds(Upgrade("image=v2"));
        Assert.Contains($"delete pod {_pods[0]} {_pods[1]} -n", notes);
        Assert.Equal(chart == "service", notes.Contains("akkapaxos init", StringComparison.Ordinal));
        await RunPrinted("kubectl delete", notes);
        await PodsBecome("v2 v2 v2");

        _kubelet.Crashing = [];
        _kubelet.Down = _pods;
        await PodsBecome("(v2) (v2) (v2)");
        await RunPrinted("kubectl delete", await Succeeds(Upgrade("image=bad")));
        await PodsBecome("(bad) (bad) (bad)");
        await Succeeds(Helm("rollback", _release, "1"));
        _kubelet.Down = [];
        await RunPrinted("kubectl delete", await Succeeds(Helm("get", "notes", _release)));
        await PodsBecome("v1 v1 v1");
    }

    [TheoryWithControlPlane, MemberData(nameof(Charts))]
    public async Task Full_disks_are_expanded_under_wait_and_no_rollback_shrinks_them(string chart)
    {
        await Install(chart);
        Assert.DoesNotContain("expands", await Succeeds(Upgrade("storage.size=8192Mi")));
        _kubelet.Full = _pods;
        await PodsBecome("(v1) (v1) (v1)");
        Assert.Contains("expands", await Succeeds(Upgrade("storage.size=16.5Gi", "--wait")));
        await PodsBecome("v1 v1 v1");
        await Succeeds(Upgrade("storage.size=32Gi,replicas=4,membersChanged=3-to-4", "--wait", "--wait-for-jobs"));
        await Succeeds(Helm("rollback", _release, "3", "--wait", "--wait-for-jobs"));
        Assert.Equal(["32Gi", "32Gi", "32Gi", "32Gi"], (await _kubelet.Claims()).Select(FakeKubelet.SizeOf));
        Assert.DoesNotContain("expands", await Succeeds(Upgrade("image=v1")));
        Assert.Contains("cannot shrink", await Succeeds(Upgrade("storage.size=1Gi")));
        Assert.Contains("use a size such as", await Fails(Upgrade("storage.size=64GB")));
    }

    [FactWithControlPlane]
    public async Task Refused_expansion_does_not_block_an_upgrade()
    {
        await Install("service", storageClass: "fixed");
        await Succeeds(Upgrade("storage.size=16Gi,image=v2"));
        await PodsBecome("v2 v2 v2");
        await JobPrints("must support resize");
    }

    [FactWithControlPlane]
    public async Task Service_is_scaled_and_backed_up_without_pod_0_and_removes_no_pod_without_a_drain()
    {
        await Install("service");
        await Succeeds(Upgrade("backup.claim=files,backup.schedule=@daily", "--wait"));
        _kubelet.Down = [_pods[0]];
        await PodsBecome("(v1) v1 v1");
        await Succeeds(Run("kubectl", "create", "job", $"{_release}-now", $"--from=cronjob/{_release}-backup"));
        await JobPrints($"{_pods[1]} runs backup");
        await Succeeds(Upgrade("replicas=4"));
        await Succeeds(Helm("rollback", _release));
        await JobPrints($"{_pods[1]} runs scale.sh {_release} {_release}-peers.default.svc 4 3 30m");

        _kubelet.Down = _pods;
        await PodsBecome("(v1) (v1) (v1)");
        await Succeeds(Upgrade("replicas=4"));
        await JobPrints("may still be drained");
        await Fails(Helm("rollback", _release));
        await JobPrints("--no-hooks");
        await PodsBecome("(v1) (v1) (v1) (v1)");
        await RunPrinted("helm rollback", _kubelet.JobOutput.Replace("REVISION", "5", StringComparison.Ordinal));
        await Succeeds(Upgrade("image=v2"));
        await PodsBecome("(v1) (v1) (v1) (v2)");
    }

    [TheoryWithControlPlane, MemberData(nameof(Charts))]
    public async Task Release_of_a4c8fc2d_is_upgraded_and_rolled_back(string chart)
    {
        var released = Directory.CreateDirectory($"{_plane.Home}/{_release}").FullName;
        await Releases.Unpack("a4c8fc2d-charts", released);
        await Install(chart, from: $"{released}/{chart}");
        await Succeeds(Upgrade("image=v2", "--wait"));
        await PodsBecome("v2 v2 v2");
        await Succeeds(Helm("rollback", _release, "1"));
        await PodsBecome("v1 v1 v1");
    }

    private async Task Install(string chart, int replicas = 3, string storageClass = "expandable", string? from = null)
    {
        _chart = Repository.PathOf($"deploy/helm/{chart}");
        await Succeeds(Helm("install", _release, from ?? _chart, "--wait", "--wait-for-jobs",
            $"--set=image=v1,admin.image=cli,replicas={replicas},storage.className={storageClass}"));
        _pods = [.. (await _kubelet.Pods()).Select(FakeKubelet.NameOf)];
    }

    private Task<(int Code, string Output)> Run(params string[] line) => Programs.Run(_plane.Home, [.. _plane.CommandPrefix, .. line]);

    private Task<(int Code, string Output)> Helm(params string[] arguments) => Run(["helm", .. arguments]);

    private Task<(int Code, string Output)> Upgrade(string values, params string[] options) =>
        Helm(["upgrade", _release, _chart, "--reuse-values", "--timeout=2m", $"--set={values}", .. options]);

    private async Task RunPrinted(string start, string output)
    {
        var command = Regex.Match(output, $"{start}[^`\n]+");
        Assert.True(command.Success, output);
        await Succeeds(Run("/bin/sh", "-c", command.Value));
    }

    /// <summary>Waits until the pods have these images, in parentheses unless they are ready, and their controller has seen it.</summary>
    private Task PodsBecome(string expected)
    {
        var actual = "";
        return Eventually.Holds(async () =>
        {
            var pods = await _kubelet.Pods();
            var set = (await _plane.List("statefulsets", _release, "apis/apps")).Single();
            actual = string.Join(' ',
                pods.Select(pod => FakeKubelet.IsReady(pod) ? FakeKubelet.ImageOf(pod) : $"({FakeKubelet.ImageOf(pod)})"));
            return actual == expected && ((int?)set["status"]!["readyReplicas"] ?? 0) == pods.Count(FakeKubelet.IsReady);
        }, () => $"the pods are {actual}, not {expected}");
    }

    private Task JobPrints(string text) =>
        Eventually.Holds(() => _kubelet.JobOutput.Contains(text, StringComparison.Ordinal), () => $"no '{text}' in {_kubelet.JobOutput}");

    private async Task<string> Succeeds(Task<(int Code, string Output)> command)
    {
        var (code, output) = await command;
        Assert.True(code == 0, $"{output}\n{_kubelet.JobOutput}");
        return output;
    }

    private static async Task<string> Fails(Task<(int Code, string Output)> command)
    {
        var (code, output) = await command;
        Assert.True(code != 0, output);
        return output;
    }
}
