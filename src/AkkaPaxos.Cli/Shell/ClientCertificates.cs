using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Cli;

/// <summary>The files that a client needs for TLS, named by the options that etcdctl has, too.</summary>
/// <param name="Authority"><c>--cacert</c>: certificates of the authorities whose gateways are trusted; null: the machine's.</param>
/// <param name="Certificate"><c>--cert</c>: the client's own certificate; null: the client has none.</param>
/// <param name="Key"><c>--key</c>: the private key of that certificate; null: it is in the same file.</param>
internal sealed record ClientCertificates(string? Authority = null, string? Certificate = null, string? Key = null)
{
    /// <summary>Whether a file is named, which means that gateways use TLS.</summary>
    public bool AreGiven => Authority is not null || Certificate is not null;

    /// <summary>The options for TLS connections with these files.</summary>
    /// <exception cref="CliException">A file cannot be used.</exception>
    public SslClientAuthenticationOptions Options()
    {
        if (Key is not null && Certificate is null) throw new CliException("--key requires --cert", 2);
        var options = new SslClientAuthenticationOptions { CertificateChainPolicy = Authorities.OfflinePolicy(X509ChainTrustMode.System) };
        var authorities = Authorities.None;
        if (Authority is not null)
        {
            authorities = Use("--cacert", Authority, () => new Authorities(Certificates.All(File.ReadAllText(Authority))));
            options.Trust(authorities);
        }
        if (Certificate is not null)
            options.ClientCertificateContext = Use("--cert", Certificate,
                () => Certificates.Parse(File.ReadAllText(Certificate), File.ReadAllText(Key ?? Certificate), authorities).Own);
        return options;
    }

    private static T Use<T>(string option, string file, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or NotSupportedException)
        {
            throw new CliException($"{option} {file}: {e.Message}", 2);
        }
    }
}
