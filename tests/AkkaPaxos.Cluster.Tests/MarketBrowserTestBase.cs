using PuppeteerSharp;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Chromium and three Market processes, which a test starts. Orders placed through the first one do not expire.</summary>
public abstract class MarketBrowserTestBase : RealProcesses, IAsyncLifetime
{
    private protected MarketCluster Market { get; private set; } = null!;

    private protected IBrowser Browser { get; private set; } = null!;

    /// <summary>The node that serves the pages.</summary>
    private protected SampleNode Server => Market.Nodes[0];

    public async Task InitializeAsync()
    {
        Market = new MarketCluster(3, OwnAddress, Folder, await SampleNode.BuildAsync("Market"));
        Server.Settings = ["--Market:Hold=01:00:00", $"--webroot={Repository.PathOf("samples", "Market", "wwwroot")}"];
        Browser = await BrowserPages.LaunchAsync();
    }

    public async Task DisposeAsync()
    {
        Market.Dispose();
        await Browser.DisposeAsync();
    }

    protected string UrlOf(string path) => $"http://{Server.Local.Endpoint}{path}";

    protected async Task LoseMajorityAsync()
    {
        foreach (var node in Market.Nodes[1..]) await node.KillAsync();
    }
}
