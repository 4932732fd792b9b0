using System.Net;
using System.Net.Http.Json;
using AkkaPaxos.Gateway;
using Xunit.Abstractions;

namespace AkkaPaxos.Hosting.Tests.Life;

/// <summary>
/// The life of a typed service on real processes under load, operated only with documented commands. No acknowledged booking may be lost or
/// doubled, and each timer must fire once.
/// </summary>
[Trait("Cost", "full")]
public sealed class ServiceLifeTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly List<Machine> _everyMachine = [];
    private volatile Machine[] _cluster = [];

    public void Dispose()
    {
        _everyMachine.ForEach(machine => machine.Kill());
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task No_booking_is_lost_or_doubled_in_a_crash_an_upgrade_a_recovery_a_restore_and_a_replacement()
    {
        await Akkapaxos("--version"); // builds the program if necessary, before anything is timed
        _cluster = NewMachines(1, 2, 3);
        using var load = new BookingLoad(() => _cluster);
        foreach (var machine in _cluster) machine.Start(1, _cluster);
        load.Resume();
        await load.ProgressAsync();

        await KillAndRestartEach(load);
        await Verify(load, "crashes", version: 1);
        await DeployRelease2(load);
        await Verify(load, "the deployment", version: 2);

        var (backup, beforeBackup) = (Path.Combine(_folder, "seats.backup"), load.Completed);
        await Akkapaxos("snapshot", "save", backup, "--endpoints", $"{_cluster[1].Url}/paxos");
        await LoseTwoDisksAndRecover(load);
        await Verify(load, "the recovery", version: 2);

        await load.PauseAsync();
        await RestoreOnNewMachines(load, backup);
        await load.ForgetAfterBackupAsync(beforeBackup, _cluster[0]);
        load.Resume();
        await Verify(load, "the restore", version: 2);

        await ReplaceDeadMachine(load);
        await Verify(load, "the replacement", version: 2);
    }

    // One of them is the leader of each group.
    private async Task KillAndRestartEach(BookingLoad load)
    {
        foreach (var machine in _cluster)
        {
            machine.Kill();
            await load.ProgressAsync();
            machine.Start(1, _cluster);
            await Ready(load, machine);
        }
    }

    private async Task DeployRelease2(BookingLoad load)
    {
        foreach (var machine in _cluster)
        {
            Assert.Equal(1, (await load.ReportAsync(_cluster[0])).Version);
            if (machine != _cluster[0]) Assert.Equal(HttpStatusCode.ServiceUnavailable, await Ping());
            await machine.StopAsync();
            machine.Start(2, _cluster);
            await Ready(load, machine);
            await load.ProgressAsync();
        }
        await Eventually.Holds(async () => await Ping() == HttpStatusCode.OK);

        async Task<HttpStatusCode> Ping() => (await load.Http.PostAsync($"{_cluster[0].Url}/ping", null)).StatusCode;
    }

    // After the first loss, the survivor reads every group. From then on, no booking is acknowledged without it.
    private async Task LoseTwoDisksAndRecover(BookingLoad load)
    {
        var survivor = _cluster[2];
        foreach (var lost in _cluster[..2])
        {
            await load.ProgressAsync();
            await Ready(load, survivor);
            if (lost == _cluster[1]) await SnapshotsCoverExecutedSlots(load, survivor);
            lost.Kill();
            Directory.Delete(lost.DataDirectory, recursive: true);
        }
        survivor.Kill();
        Directory.Move(survivor.DataDirectory, $"{survivor.DataDirectory}.old");
        await survivor.RunAsync(2, _cluster, "paxos", "recover", "--from", $"{survivor.DataDirectory}.old");
        foreach (var machine in _cluster) machine.Start(2, _cluster);
        foreach (var machine in _cluster) await Ready(load, machine);
    }

    // Recovery refuses the disk of a node that crashed while it was journaling the slots that it had fetched.
    private static async Task SnapshotsCoverExecutedSlots(BookingLoad load, Machine machine)
    {
        var executed = (await Groups()).ToDictionary(group => group.Group, group => group.SlotOut);
        Assert.Equal(3, executed.Count);
        await Eventually.Holds(async () => (await Groups()).All(group => group.SnapshotSlot >= executed[group.Group]),
            () => $"node {machine.Id} has no snapshots at {string.Join(", ", executed)}");

        async Task<NodeReport[]> Groups()
        {
            var status = (await load.Http.GetFromJsonAsync<NodeReport>($"{machine.Url}/paxos/status"))!;
            return [status, .. status.Groups!];
        }
    }

    private async Task RestoreOnNewMachines(BookingLoad load, string backup)
    {
        foreach (var machine in _cluster) machine.Kill();
        _cluster = NewMachines(11, 12, 13);
        await Task.WhenAll(_cluster.Select(m => m.RunAsync(2, _cluster, "paxos", "restore", backup, "--bump-epoch", "2000000")));
        foreach (var machine in _cluster) machine.Start(2, _cluster);
        foreach (var machine in _cluster) await Ready(load, machine);
    }

    private async Task ReplaceDeadMachine(BookingLoad load)
    {
        var (dead, added) = (_cluster[0], NewMachines(14)[0]);
        dead.Kill();
        _cluster = _cluster[1..];
        var replacing = Akkapaxos("member", "replace", $"{dead.Id}", $"{added.Id}", $"akka.tcp://akkapaxos@{added.Address}", "--endpoints",
            $"{_cluster[0].Url}/paxos");
        await Eventually.Holds(async () => replacing.IsCompleted
            || (await Akkapaxos("member", "list", "--endpoints", $"{_cluster[0].Url}/paxos")).Split(added.Address).Length > 3);
        added.Start(2, [dead, .. _cluster, added]);
        await replacing;
        // Every group now needs the new member for its majority.
        _cluster[0].Kill();
        _cluster = [_cluster[1], added];
    }

    private async Task Verify(BookingLoad load, string step, int version)
    {
        await load.ProgressAsync();
        var report = await load.VerifyAsync();
        Assert.Equal((version, version == 1 ? 0 : report.Sold.Count), (report.Version, report.Notes));
        output.WriteLine($"after {step}: {report.LastNumber} bookings, of which {report.Expiries.Count} expired");
        load.Resume();
    }

    private static Task Ready(BookingLoad load, Machine machine) => Eventually.Holds(async () =>
    {
        try
        {
            return (await load.Http.GetAsync($"{machine.Url}/paxos/readyz")).IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }, () => $"node {machine.Id} is not ready");

    private Machine[] NewMachines(params int[] ids)
    {
        Machine[] machines = [.. ids.Select(id => new Machine(id, _folder))];
        _everyMachine.AddRange(machines);
        return machines;
    }

    private async Task<string> Akkapaxos(params string[] arguments)
    {
        var (code, printed) = await Programs.Run(_folder, [Repository.PathOf("scripts/akkapaxos"), .. arguments]);
        Assert.True(code == 0, $"akkapaxos {string.Join(' ', arguments)}\n{printed}");
        return printed;
    }
}
