using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli.Tests;

/// <summary>OpenTelemetry takes a histogram's buckets from its advice.</summary>
[Collection(nameof(ProcessWideMetrics))]
public sealed class HistogramAdviceTests : NodeTestBase
{
    [Fact]
    public async Task Every_histogram_advises_the_buckets_of_the_Prometheus_page()
    {
        var histograms = new ConcurrentDictionary<string, Histogram<double>>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is Histogram<double> { Meter.Name: PaxosMeter.Name } histogram) histograms[histogram.Name] = histogram;
        };
        listener.Start();
        await WhileNodeRuns(() => Task.CompletedTask);
        Assert.Contains("akkapaxos.journal.sync.duration", histograms.Keys);
        Assert.Contains("akkapaxos.requests.duration", histograms.Keys);
        var buckets = Prometheus.Histogram.ExponentialBuckets(0.000_125, 2, 16);
        Assert.All(histograms.Values, histogram => Assert.Equal(buckets, histogram.Advice?.HistogramBucketBoundaries));
    }
}
