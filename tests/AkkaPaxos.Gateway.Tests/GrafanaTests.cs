using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The dashboard deploy/grafana.json against what nodes say at <c>/metrics</c>.</summary>
[Collection(nameof(ObservedCluster))]
public sealed partial class GrafanaTests(ObservedCluster cluster, PlacedEntityNode placed) : IClassFixture<PlacedEntityNode>, IDisposable
{
    private static readonly string[] OfPrometheus = ["job", "instance", "le"]; // labels that a series gets or needs there

    private static readonly IReadOnlyList<(string Panel, string Query, string Legend)> Queries =
        [.. JsonNode.Parse(File.ReadAllText(Repository.PathOf("deploy", "grafana.json")))!["panels"]!.AsArray().SelectMany(
            panel => panel!["targets"]!.AsArray().Select(t => ((string)panel["title"]!, (string)t!["expr"]!, (string)t["legendFormat"]!)))];

    // The cluster runs without TLS, so its first node gets the meter that it would have with TLS.
    private readonly CertificateMeter _certificates = new(cluster.FirstMeterOwner, "peer",
        () => [new CertificateExpiry(CertificateKind.Leaf, "CN=node", DateTime.UtcNow, DateTime.UtcNow.AddDays(1))]);

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Each_query_asks_for_what_a_node_has()
    {
        var series = await Series();
        Assert.True(Queries.Count > 10);
        foreach (var (panel, query, legend) in Queries)
        {
            var selected = Selector().Matches(query);
            Assert.True(selected.Count > 0, $"{panel}: {query} selects nothing");
            var labels = new HashSet<string>(OfPrometheus);
            foreach (Match selector in selected)
            {
                var name = selector.Groups["name"].Value;
                Assert.True(series.TryGetValue(name, out var known), $"{panel}: no node has {name}");
                labels.UnionWith(known!);
                foreach (Match label in Label().Matches(selector.Groups["labels"].Value)) Known(label.Groups[1].Value);
            }
            foreach (Match by in By().Matches(query)) Assert.All(by.Groups[1].Value.Split(',', StringSplitOptions.TrimEntries), Known);
            foreach (Match named in InLegend().Matches(legend)) Known(named.Groups[1].Value);

            void Known(string label) => Assert.True(labels.Contains(label), $"{panel}: {query} has no label {label}");
        }
    }

    /// <summary>A real Prometheus: Debian's, unpacked by scripts/test --all.</summary>
    [FactWithPrometheus]
    [Trait("Cost", "full")]
    public async Task Prometheus_answers_each_query()
    {
        var folder = Directory.CreateTempSubdirectory("prometheus-").FullName;
        var port = Ports.Free();
        var nodes = string.Join(", ", cluster.Clients.Values.Append(placed.Client).Select(c => $"\"{c.BaseAddress!.Authority}\""));
        File.WriteAllText($"{folder}/prometheus.yml", $$"""
            global: { scrape_interval: 1s }
            scrape_configs: [{ job_name: paxos, static_configs: [{ targets: [{{nodes}}] }] }]
            """);
        using var server = Programs.Start(folder,
        [
            FactWithPrometheusAttribute.Program, $"--config.file={folder}/prometheus.yml", $"--storage.tsdb.path={folder}/data",
            $"--web.listen-address=127.0.0.1:{port}",
        ]);
        try
        {
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
            foreach (var (panel, query, _) in Queries)
            {
                var asked = Uri.EscapeDataString(
                    query.Replace("$job", "paxos").Replace("$group", "default").Replace("$__rate_interval", "10s"));
                // No request fails here, and that is what this panel shows.
                var mayBeEmpty = query.Contains("!=\"OK\"", StringComparison.OrdinalIgnoreCase);
                var answer = "";
                await Eventually.Holds(async () =>
                {
                    foreach (var client in cluster.Clients.Values) await ObservedCluster.Put(client);
                    await placed.CallAsync();
                    try
                    {
                        answer = await http.GetStringAsync($"/api/v1/query?query={asked}");
                    }
                    catch (HttpRequestException e) // it is starting, or refuses the query
                    {
                        answer = e.Message;
                        return false;
                    }
                    return mayBeEmpty || JsonNode.Parse(answer)!["data"]!["result"]!.AsArray().Count > 0;
                }, () => $"{panel}: {query}: {answer}");
            }
        }
        finally
        {
            server.Kill();
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>The names of all series that a node has once it has written something, with their labels.</summary>
    private async Task<Dictionary<string, HashSet<string>>> Series()
    {
        var node = cluster.Clients.Values.First();
        await node.GetStringAsync("/metrics"); // the first page begins to time
        await ObservedCluster.Put(node);
        var series = new Dictionary<string, HashSet<string>>();
        foreach (Match line in Line().Matches(await node.GetStringAsync("/metrics") + await placed.Client.GetStringAsync("/metrics")))
        {
            if (!series.TryGetValue(line.Groups["name"].Value, out var labels)) series.Add(line.Groups["name"].Value, labels = []);
            labels.UnionWith(Label().Matches(line.Groups["labels"].Value).Select(l => l.Groups[1].Value));
        }
        return series;
    }

    [GeneratedRegex(@"(?m)^(?<name>\w+)(?:\{(?<labels>.*)\})? \S+$")]
    private static partial Regex Line();

    [GeneratedRegex(@"(?<name>\w+)\{(?<labels>[^}]*)\}")]
    private static partial Regex Selector();

    [GeneratedRegex("""(\w+)\s*(?:=~|!~|!=|=)\s*"[^"]*"(?:,|$)""")]
    private static partial Regex Label();

    [GeneratedRegex(@"\bby \(([^)]*)\)")]
    private static partial Regex By();

    [GeneratedRegex(@"\{\{(\w+)\}\}")]
    private static partial Regex InLegend();
}

/// <summary>A fact that needs a Prometheus server, and is skipped where there is none.</summary>
public sealed class FactWithPrometheusAttribute : FactAttribute
{
    /// <summary>Looks for the server.</summary>
    public FactWithPrometheusAttribute()
    {
        if (!File.Exists(Program)) Skip = "there is no Prometheus: scripts/test --all unpacks Debian's";
    }

    internal static string Program { get; } = Repository.PathOf(".build", "prometheus", "usr", "bin", "prometheus");
}
