using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using AkkaPaxos.Storage;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Cli;

/// <summary>An authority for tests, whose certificate and key lie in a folder. It makes certificates for nodes and for users.</summary>
internal sealed class CertificateAuthority : IDisposable
{
    /// <summary>The name of the authority's files.</summary>
    public const string Name = "ca";

    private const int Years = 10;
    private static readonly TimeSpan ClocksDiffer = TimeSpan.FromMinutes(5);

    private readonly string _folder;
    private readonly X509Certificate2 _own;

    private CertificateAuthority(string folder, X509Certificate2 own) => (_folder, _own) = (folder, own);

    /// <summary>The file with a certificate.</summary>
    public static string CertificateIn(string folder, string name) => Path.Combine(folder, $"{name}.crt");

    /// <summary>The file with the key of a certificate.</summary>
    public static string KeyIn(string folder, string name) => Path.Combine(folder, $"{name}.key");

    /// <summary>Opens the authority in a folder, or makes one where there is none.</summary>
    /// <returns>The authority, and whether it is a new one.</returns>
    /// <exception cref="CryptographicException">The files in the folder are not those of an authority.</exception>
    /// <exception cref="IOException">The files cannot be read or written.</exception>
    public static (CertificateAuthority Authority, bool IsNew) In(string folder)
    {
        DiskSync.CreateDirectory(folder);
        PrivateFiles.IgnoreInGit(folder, "*.key");
        var (certificate, key) = (CertificateIn(folder, Name), KeyIn(folder, Name));
        if (File.Exists(certificate) || File.Exists(key)) return (new(folder, X509Certificate2.CreateFromPemFile(certificate, key)), false);

        using var pair = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(Subject("AkkaPaxos test authority"), pair, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true,
            hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        var own = request.CreateSelfSigned(DateTimeOffset.UtcNow - ClocksDiffer, DateTimeOffset.UtcNow.AddYears(Years));
        Write(folder, Name, own, pair);
        return (new(folder, own), true);
    }

    /// <summary>The end of the authority, which no certificate of it outlives.</summary>
    public DateTimeOffset End => _own.NotAfter;

    /// <summary>Makes a node's certificate, which is good for servers and for clients.</summary>
    /// <param name="name">The name of the certificate's files.</param>
    /// <param name="hosts">The names and IP addresses of the node.</param>
    /// <param name="end">The end of the certificate.</param>
    public void IssueNode(string name, IEnumerable<string> hosts, DateTimeOffset end)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
        {
            if (IPAddress.TryParse(host, out var address)) names.AddIpAddress(address);
            else names.AddDnsName(host);
        }
        Issue(name, [Certificates.ServerUse, Certificates.ClientUse], names.Build(), end);
    }

    /// <summary>Makes a user's certificate.</summary>
    /// <param name="name">The name of the user and of the certificate's files.</param>
    /// <param name="end">The end of the certificate.</param>
    public void IssueUser(string name, DateTimeOffset end) => Issue(name, [Certificates.ClientUse], null, end);

    private void Issue(string name, OidCollection uses, X509Extension? names, DateTimeOffset end)
    {
        using var pair = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(Subject(name), pair, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: false,
            hasPathLengthConstraint: false, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(uses, critical: false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(_own,
            includeKeyIdentifier: true, includeIssuerAndSerial: false));
        if (names is not null) request.CertificateExtensions.Add(names);
        var number = RandomNumberGenerator.GetBytes(16);
        number[0] = (byte)((number[0] & 0x3F) | 0x40); // a serial number must be positive, and these all have one length
        using var certificate = request.Create(_own, DateTimeOffset.UtcNow - ClocksDiffer, end < End ? end : End, number);
        Write(_folder, name, certificate, pair);
    }

    private static X500DistinguishedName Subject(string name)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        return subject.Build();
    }

    private static void Write(string folder, string name, X509Certificate2 certificate, ECDsa key)
    {
        Write(KeyIn(folder, name), key.ExportPkcs8PrivateKeyPem());
        Write(CertificateIn(folder, name), certificate.ExportCertificatePem());
    }

    // A file appears whole, as nodes that use it read it when it changes. Only its owner may read a key.
    private static void Write(string path, string pem)
    {
        var written = $"{path}.new";
        File.Delete(written);
        using (var file = path.EndsWith(".key", StringComparison.Ordinal) ? PrivateFiles.CreateSecret(written) : File.Create(written))
        {
            file.Write(Encoding.ASCII.GetBytes(pem + Environment.NewLine));
            DiskSync.SyncFile(file);
        }
        DiskSync.Replace(written, path);
    }

    /// <inheritdoc/>
    public void Dispose() => _own.Dispose();
}
