using System.Diagnostics.Metrics;
using AkkaPaxos.Hosting;
using Google.Protobuf;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;

namespace AkkaPaxos.Cli.Tests;

/// <summary>These tests run alone: they listen to all nodes in the process, and a node caches what a listener reads.</summary>
[CollectionDefinition(nameof(ProcessWideMetrics), DisableParallelization = true)]
public sealed class ProcessWideMetrics;

/// <summary>What OpenTelemetry's SDK and its OTLP exporter send for a node with many groups.</summary>
[Collection(nameof(ProcessWideMetrics))]
public sealed class OpenTelemetryTests : WebServiceTestBase
{
    private const int Groups = 64;

    protected override string More =>
        $$"""groups.wallets { state-machine = "{{typeof(Carts).FullName}}, AkkaPaxos.Cli.Tests", count = {{Groups}} }""";

    [Fact]
    public async Task Every_group_and_the_applications_own_metrics_are_exported()
    {
        await Start();
        var collector = new Collector();
        using var provider = Sdk.CreateMeterProviderBuilder().AddMeter(PaxosHosting.MeterName, "Shop").AddOtlpExporter(options =>
            (options.Protocol, options.HttpClientFactory) = (OtlpExportProtocol.HttpProtobuf, () => new HttpClient(collector))).Build();
        using var shop = new Meter("Shop");
        shop.CreateCounter<long>("shop.orders").Add(1);

        await Eventually.Holds(() => provider.ForceFlush() && Groups == collector.Points.Count(point =>
            point.Metric == "akkapaxos.problem" && point.Attributes.GetValueOrDefault("group", "").StartsWith("wallets-")));

        Assert.Contains(collector.Points, point => point.Metric == "shop.orders");
        Assert.All(collector.Points.Where(point => point.Metric != "shop.orders"), point => Assert.Contains("node", point.Attributes));
    }

    /// <summary>Keeps the gauges and sums of the last export. The numbers are the fields of OTLP's metrics.proto.</summary>
    private sealed class Collector : HttpMessageHandler
    {
        public List<(string Metric, Dictionary<string, string> Attributes)> Points { get; private set; } = [];

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Points = [..
                from metric in Fields(ByteString.FromStream(request.Content!.ReadAsStream(cancellationToken)), 1, 2, 2)
                from point in Fields(metric, 5, 1).Concat(Fields(metric, 7, 1))
                select (Text(metric, 1), Fields(point, 7).ToDictionary(pair => Text(pair, 1), pair => Text(pair, 2, 1)))];
            return new();
        }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(Send(request, cancellationToken));

        private static string Text(ByteString message, params int[] path) => Fields(message, path).FirstOrDefault()?.ToStringUtf8() ?? "";

        private static List<ByteString> Fields(ByteString message, params int[] path)
        {
            if (path is []) return [message];
            List<ByteString> found = [];
            using var input = new CodedInputStream(message.ToByteArray());
            while (input.ReadTag() is not 0 and var tag)
            {
                if (tag == WireFormat.MakeTag(path[0], WireFormat.WireType.LengthDelimited))
                    found.AddRange(Fields(input.ReadBytes(), path[1..]));
                else input.SkipLastField();
            }
            return found;
        }
    }
}
