namespace AkkaPaxos.Hosting.Tests;

/// <summary>Services that were given an id, members and a state machine, and nothing else, have a disk in development.</summary>
public sealed class DurableTests : IDisposable
{
    private const int Additions = 1000;
    private static readonly TimeSpan InTime = TimeSpan.FromMinutes(2);
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly string[] _addresses = [.. Ports.Free(3).Select(port => $"akka.tcp://my-app@127.0.0.1:{port}")];
    private readonly List<ChildProcess> _services = [];

    public void Dispose()
    {
        KillAll();
        Directory.Delete(_folder, recursive: true);
    }

    private void StartAll()
    {
        for (var number = 1; number <= 3; number++)
            _services.Add(Programs.Start(_folder, ["dotnet", typeof(Service).Assembly.Location, $"{number}", .. _addresses],
                ("DOTNET_ENVIRONMENT", "Development")));
    }

    private void KillAll()
    {
        foreach (var service in _services) service.Dispose();
        _services.Clear();
    }

    /// <summary>Adds a number by one of the services.</summary>
    private async Task<long> Add(int number, int service)
    {
        var process = _services[service];
        process.Timeout = InTime;
        await process.Input.WriteLineAsync($"{number}");
        var sum = await process.ReadUntilAsync(line => line.StartsWith(Service.Sum, StringComparison.Ordinal));
        return long.Parse(sum.AsSpan(Service.Sum.Length));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task All_that_was_acknowledged_is_there_after_all_three_were_killed()
    {
        StartAll();
        for (var sum = 1; sum <= Additions; sum++) Assert.Equal(sum, await Add(1, sum % 3));
        KillAll();
        StartAll();
        Assert.Equal(Additions, await Add(0, 0));
        Assert.Equal(["node-1", "node-2", "node-3"],
            Directory.GetDirectories(Path.Combine(_folder, "data")).Select(Path.GetFileName).Order());
    }
}
