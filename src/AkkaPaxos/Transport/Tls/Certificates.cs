using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace AkkaPaxos.Tls;

/// <summary>A certificate with its key, and the authorities whose certificates are trusted, as the files had them at one time.</summary>
internal sealed class Certificates
{
    /// <summary>The use that a server's certificate must allow (RFC 5280, 4.2.1.12).</summary>
    public static readonly Oid ServerUse = new("1.3.6.1.5.5.7.3.1");

    /// <summary>The use that a client's certificate must allow.</summary>
    public static readonly Oid ClientUse = new("1.3.6.1.5.5.7.3.2");

    private const string CommonName = "2.5.4.3";
    private const int LongestSubject = 100;

    // RSA and ECDSA. .NET can load no other private key that TLS uses.
    private static readonly string[] KeyAlgorithms = ["1.2.840.113549.1.1.1", "1.2.840.10045.2.1"];

    private Certificates(SslStreamCertificateContext own, Authorities authorities, IReadOnlyList<CertificateExpiry> expiries) =>
        (Own, Authorities, Expiries) = (own, authorities, expiries);

    /// <summary>The certificate, with those between it and its authority.</summary>
    public SslStreamCertificateContext Own { get; }

    /// <summary>The authorities that are trusted.</summary>
    public Authorities Authorities { get; }

    /// <summary>Whether the files name an authority.</summary>
    public bool HasAuthorities => Authorities.Anchors.Count > 0;

    /// <summary>When the certificate, its issuers and the authorities expire.</summary>
    public IReadOnlyList<CertificateExpiry> Expiries { get; }

    /// <summary>Reads certificates and a key from PEM texts.</summary>
    /// <param name="certificate">The certificate, followed by its issuers in any order.</param>
    /// <param name="key">The certificate's private key.</param>
    /// <param name="authorities">The authorities that are trusted.</param>
    /// <exception cref="CryptographicException">A text cannot be read, or the key does not match the certificate.</exception>
    /// <exception cref="NotSupportedException">The key's algorithm is not supported.</exception>
    public static Certificates Parse(string certificate, string key, Authorities authorities)
    {
        var all = All(certificate);
        var (leaf, issuers) = (all[0], all[1..]);
        if (leaf.PublicKey.Oid is var algorithm && !KeyAlgorithms.Contains(algorithm.Value))
            throw new NotSupportedException($"its key is {NameOf(algorithm)}, which .NET cannot use for TLS: "
                + "issue a certificate with an ECDSA or RSA key");
        using var pair = Pair(certificate, key);
        var path = authorities.Verify(leaf, issuers).Path;
        // .NET sends one chain, and takes the first issuer that fits. Of cross-signed ones, that must be the one that peers trust.
        var context = SslStreamCertificateContext.Create(X509CertificateLoader.LoadPkcs12(pair.Export(X509ContentType.Pkcs12), null),
            [.. issuers.OrderByDescending(path.Contains)], offline: true);
        return new(context, authorities, CertificateExpiry.Of(leaf, path.Count > 0 ? path : issuers, authorities.Anchors, DateTime.UtcNow));
    }

    private static string? NameOf(Oid algorithm) =>
        algorithm.Value == "1.3.101.112" ? "Ed25519" : algorithm.FriendlyName ?? algorithm.Value;

    private static X509Certificate2 Pair(string certificate, string key)
    {
        try
        {
            return X509Certificate2.CreateFromPem(certificate, key);
        }
        catch (ArgumentException e)
        {
            throw new CryptographicException("the key does not match the certificate", e);
        }
    }

    /// <summary>The certificates in a PEM text.</summary>
    /// <exception cref="CryptographicException">The text has no certificate, or one that cannot be read.</exception>
    public static X509Certificate2[] All(string pem)
    {
        var all = new X509Certificate2Collection();
        all.ImportFromPem(pem);
        return all.Count > 0 ? [.. all] : throw new CryptographicException("no certificate found: expected a PEM file");
    }

    /// <summary>Returns a certificate's validity period if <paramref name="now"/> is outside it; otherwise null.</summary>
    public static string? OutOfTime(X509Certificate2 certificate, DateTime now) =>
        now < certificate.NotBefore.ToUniversalTime() || now > certificate.NotAfter.ToUniversalTime()
            ? $"it is valid from {certificate.NotBefore.ToUniversalTime():u} to {certificate.NotAfter.ToUniversalTime():u}" : null;

    /// <summary>The DNS names among a certificate's subject alternative names.</summary>
    public static IEnumerable<string> DnsNamesIn(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(names => names.EnumerateDnsNames());

    /// <summary>The common name in a certificate's subject; empty where there is none, or more than one.</summary>
    public static string NameIn(X509Certificate2 certificate)
    {
        var names = certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
            .Select(part => part.GetSingleElementValue()).ToList();
        return names is [{ } name] ? name : "";
    }

    /// <summary>A certificate's subject, made safe for the log: strangers write into theirs what they like.</summary>
    public static string SubjectOf(X509Certificate2 certificate)
    {
        // cert-manager and SPIFFE issue certificates with an empty subject.
        var name = certificate.Subject.Length > 0 ? certificate.Subject : $"serial number {certificate.SerialNumber}";
        var subject = new string([.. name.Select(c => char.IsControl(c) ? '?' : c)]);
        return subject.Length <= LongestSubject ? subject : $"{subject[..LongestSubject]}...";
    }

    /// <summary>The certificate's subject, and until when it is valid.</summary>
    public override string ToString() =>
        $"{SubjectOf(Own.TargetCertificate)}, valid until {Own.TargetCertificate.NotAfter.ToUniversalTime():u}";
}
