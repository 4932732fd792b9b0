using System.Diagnostics.Metrics;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Node;

/// <summary>The metrics of one set of certificate files. The meter has the name of <see cref="PaxosMeter"/>.</summary>
internal sealed class CertificateMeter : IDisposable
{
    private readonly Meter _meter;

    /// <param name="owner">The node.</param>
    /// <param name="port">The tag <c>port</c>: <c>peer</c> or <c>client</c>.</param>
    /// <param name="inUse">Returns the certificates that are in use now.</param>
    public CertificateMeter(MeterOwner owner, string port, Func<IReadOnlyList<CertificateExpiry>> inUse)
    {
        _meter = owner.CreateMeter();
        Gauge("akkapaxos.certificate.remaining", "s", "the time until the first certificate of a kind expires; negative afterwards",
            kind => (long)(kind.Min(c => c.NotAfter) - DateTime.UtcNow).TotalSeconds);
        Gauge("akkapaxos.certificate.expiring", null, "1 if a certificate of a kind has expired or is overdue for renewal",
            kind => kind.Any(c => c.IsDue(DateTime.UtcNow)) ? 1 : 0);

        void Gauge(string name, string? unit, string description, Func<IEnumerable<CertificateExpiry>, long> read) =>
            _meter.CreateObservableGauge(name, () => inUse().GroupBy(c => c.Kind).Select(kind => new Measurement<long>(read(kind),
                PaxosMeter.NodeTag(owner.NodeId), new("port", port), new("kind", $"{kind.Key}".ToLowerInvariant()))), unit, description);
    }

    public void Dispose() => _meter.Dispose();
}
