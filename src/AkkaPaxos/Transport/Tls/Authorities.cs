using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace AkkaPaxos.Tls;

/// <summary>
/// The certificates of an authority file. As in etcd (Go's crypto/x509), each one is a trust anchor, be it a root, an intermediate or a
/// leaf, and a certificate is trusted if any path to an anchor is valid. <see cref="X509Chain"/> alone tries one path and trusts only
/// roots, so this class finds the paths and lets it check their signatures and constraints.
/// </summary>
internal sealed class Authorities(IReadOnlyList<X509Certificate2> anchors)
{
    private const string UnknownAuthority = "it is signed by an unknown authority";
    private const string AnyUse = "2.5.29.37.0";
    private const int MaxPaths = 50; // bounds the work that an unauthenticated peer can cause

    // The anchor need not be a root, and validity periods are checked separately, for a message that names the certificate.
    private const X509ChainStatusFlags Ignored = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot
        | X509ChainStatusFlags.NotTimeValid | X509ChainStatusFlags.NotTimeNested;

    /// <summary>No authority: nothing is trusted.</summary>
    public static Authorities None { get; } = new([]);

    /// <summary>The trust anchors.</summary>
    public IReadOnlyList<X509Certificate2> Anchors => anchors;

    /// <summary>A policy that downloads neither issuers nor revocation lists. By default it trusts no certificate.</summary>
    public static X509ChainPolicy OfflinePolicy(X509ChainTrustMode trust = X509ChainTrustMode.CustomRootTrust) =>
        new() { TrustMode = trust, RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };

    /// <summary>Returns why a certificate from a TLS handshake is not trusted; null if it is.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="handshake">The chain that the validation callback was given, which holds the certificates that the peer sent.</param>
    /// <param name="uses">The extended key usages that the path must allow.</param>
    public string? Distrust(X509Certificate2 certificate, X509Chain? handshake, params IReadOnlyList<Oid> uses) =>
        Verify(certificate, handshake?.ChainPolicy.ExtraStore ?? [], uses).Problem;

    /// <summary>Finds a valid path from a certificate to an anchor.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="intermediates">Untrusted certificates that the path may use, in any order.</param>
    /// <param name="uses">The extended key usages that the path must allow.</param>
    /// <returns>The shortest such path, with the certificate first and the anchor last; or an empty path and the reason.</returns>
    public (IReadOnlyList<X509Certificate2> Path, string? Problem) Verify(
        X509Certificate2 certificate, IEnumerable<X509Certificate2> intermediates, params IReadOnlyList<Oid> uses)
    {
        var problem = UnknownAuthority;
        foreach (var path in Paths(certificate, [.. anchors.Concat(intermediates).DistinctBy(c => c.Thumbprint)]))
        {
            if (Problem(path, uses) is not { } why) return (path, null);
            if (problem == UnknownAuthority) problem = why;
        }
        return ([], problem);
    }

    // Paths in which the names of issuer and subject match, shortest first. Nothing about them is verified yet.
    private IEnumerable<X509Certificate2[]> Paths(X509Certificate2 certificate, List<X509Certificate2> issuers)
    {
        var open = new Queue<X509Certificate2[]>([[certificate]]);
        for (var tried = 0; tried < MaxPaths && open.TryDequeue(out var path); tried++)
        {
            if (anchors.Any(anchor => AreSame(anchor, path[^1]))) yield return path;
            else
                foreach (var issuer in issuers)
                    if (issuer.Subject.Equals(path[^1].Issuer, StringComparison.OrdinalIgnoreCase) && !path.Any(c => AreSame(c, issuer)))
                        open.Enqueue([.. path, issuer]);
        }
    }

    private static string? Problem(X509Certificate2[] path, IReadOnlyList<Oid> uses)
    {
        try
        {
            if (path.Length > 1 && IssuanceProblem(path) is { } problem) return problem;
            var now = DateTime.UtcNow;
            if (Certificates.OutOfTime(path[0], now) is { } period) return period;
            foreach (var issuer in path.Skip(1))
                if (Certificates.OutOfTime(issuer, now) is { } issuerPeriod)
                    return $"its issuer {Certificates.SubjectOf(issuer)} is not valid now: {issuerPeriod}";
            return path.All(certificate => uses.All(use => Allows(certificate, use))) ? null : "its key usage does not allow this use";
        }
        catch (CryptographicException e)
        {
            return $"it or one of its issuers is malformed: {e.Message}";
        }
    }

    // Checks signatures, basic constraints, name constraints and critical extensions.
    private static string? IssuanceProblem(X509Certificate2[] path)
    {
        using var chain = new X509Chain { ChainPolicy = OfflinePolicy() };
        chain.ChainPolicy.ExtraStore.AddRange(path[1..]);
        chain.ChainPolicy.CustomTrustStore.Add(path[^1]);
        chain.Build(path[0]);
        // The platform may continue above the anchor with certificates from the machine's stores. Those do not count.
        var built = chain.ChainElements.Take(path.Length).ToList();
        if (built.Count < path.Length || !built.Zip(path).All(pair => AreSame(pair.First.Certificate, pair.Second)))
            return UnknownAuthority;
        var faults = built.SelectMany(element => element.ChainElementStatus)
            .Concat(chain.ChainElements.Count == path.Length ? chain.ChainStatus : [])
            .Where(fault => (fault.Status & ~Ignored) != 0).ToList();
        return faults.Count == 0 ? null
            : faults.Any(fault => fault.Status.HasFlag(X509ChainStatusFlags.NotSignatureValid)) ? UnknownAuthority
            : string.Join("; ", faults.Select(fault => fault.StatusInformation.Trim()).Distinct());
    }

    // A certificate without the extension allows every use.
    private static bool Allows(X509Certificate2 certificate, Oid use) => certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
        .All(extension => extension.EnhancedKeyUsages.Cast<Oid>().Any(allowed => allowed.Value == use.Value || allowed.Value == AnyUse));

    // X509Certificate.Equals compares only issuer and serial number, which a forgery can copy.
    private static bool AreSame(X509Certificate2 one, X509Certificate2 other) =>
        one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
}
