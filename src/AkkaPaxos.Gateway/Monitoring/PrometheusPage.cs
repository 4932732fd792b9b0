using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Numerics;
using AkkaPaxos.Node;
using Prometheus;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// The page <c>/metrics</c>: the metrics of AkkaPaxos and of .NET's runtime in the format of Prometheus. The first <c>GET</c> makes it, and
/// it counts from then on. prometheus-net's own adapter does not serve: its first page is empty.
/// </summary>
internal sealed class PrometheusPage : IDisposable
{
    /// <summary>The content type of the page.</summary>
    public const string ContentType = "text/plain; version=0.0.4; charset=utf-8";

    private const string Runtime = "System.Runtime";

    private static readonly double[] Seconds = [.. PaxosMeter.SecondsAdvice.HistogramBucketBoundaries!];

    private readonly CollectorRegistry _counted = Metrics.NewCustomRegistry(); // counters and histograms, which add up
    private readonly ConcurrentDictionary<(Instrument, object?, object?, object?), Action<double>> _known = new();
    private readonly MeterListener _listener = new();
    private readonly Lock _reading = new();
    // The gauges, read anew for each page: so a series that is gone, such as a removed member's, does not stay.
    private CollectorRegistry _read = Metrics.NewCustomRegistry();

    /// <param name="owner">The node whose metrics the page has: a process may run several.</param>
    public PrometheusPage(MeterOwner owner)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == Runtime || owner.Owns(instrument.Meter)) listener.EnableMeasurementEvents(instrument);
        };
        Take<int>();
        Take<long>();
        Take<double>();
        _listener.Start();
        // `etcdctl check datascale` reads this gauge, which Prometheus' clients for other languages have, too.
        var memory = Metrics.WithCustomRegistry(_counted)
            .CreateGauge("process_resident_memory_bytes", "resident memory size in bytes");
        _counted.AddBeforeCollectCallback(() => memory.Set(Environment.WorkingSet));
    }

    /// <summary>Reads all instruments, and writes the page.</summary>
    public async Task Write(Stream to, CancellationToken cancel)
    {
        var read = await Task.Run(Read, cancel); // some instruments wait for an actor's answer
        await read.CollectAndExportAsTextAsync(to, cancel);
        await _counted.CollectAndExportAsTextAsync(to, cancel);
    }

    private CollectorRegistry Read()
    {
        lock (_reading)
        {
            _read = Metrics.NewCustomRegistry();
            _listener.RecordObservableInstruments();
            return _read;
        }
    }

    private void Take<T>() where T : struct, INumber<T> => _listener.SetMeasurementEventCallback<T>((instrument, value, tags, _) =>
    {
        if (instrument.IsObservable)
        {
            Series(instrument, tags)(double.CreateChecked(value));
            return;
        }
        // This path runs while requests are served, so each series is looked up once. Only the first three tags vary.
        var key = (instrument, tags.Length > 0 ? tags[0].Value : null, tags.Length > 1 ? tags[1].Value : null,
            tags.Length > 2 ? tags[2].Value : null);
        if (!_known.TryGetValue(key, out var add)) add = _known[key] = Series(instrument, tags);
        add(double.CreateChecked(value));
    });

    private Action<double> Series(Instrument instrument, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        // Scripts that search the text rely on this order.
        var all = tags.ToArray().OrderBy(tag => (tag.Key != "group", tag.Key != "node")).ToList();
        string[] labels = [.. all.Select(tag => tag.Key.Replace('.', '_'))];
        string[] values = [.. all.Select(tag => Convert.ToString(tag.Value, CultureInfo.InvariantCulture) ?? "")];
        var metrics = Metrics.WithCustomRegistry(instrument.IsObservable ? _read : _counted);
        var (name, help) = ($"{instrument.Name.Replace('.', '_')}{UnitOf(instrument)}", instrument.Description ?? "");
        // Only an instrument's type says whether it is a counter, and the type is generic.
        return instrument.GetType().Name.Split('`')[0] switch
        {
            "Histogram" => metrics.CreateHistogram(name, help, labels, new HistogramConfiguration { Buckets = Seconds })
                .WithLabels(values).Observe,
            "Counter" or "ObservableCounter" => metrics.CreateCounter($"{name}_total", help, labels).WithLabels(values).Inc,
            _ => metrics.CreateGauge(name, help, labels).WithLabels(values).Inc,
        };
    }

    // Prometheus wants the unit in the name; a unit in braces is only a word for what is counted.
    private static string UnitOf(Instrument instrument) => instrument.Unit switch
    {
        "By" => "_bytes",
        "s" => "_seconds",
        _ => "",
    };

    public void Dispose() => _listener.Dispose();
}
