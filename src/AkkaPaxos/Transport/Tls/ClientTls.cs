using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace AkkaPaxos.Tls;

/// <summary>How commands and the gRPC client verify a node's client port. The gRPC client's package compiles this file too.</summary>
internal static class ClientTls
{
    /// <summary>Makes connections accept only servers whose certificates these authorities have issued.</summary>
    public static void Trust(this SslClientAuthenticationOptions options, Authorities authorities)
    {
        options.CertificateChainPolicy = Authorities.OfflinePolicy();
        options.AllowTlsResume = false; // a resumed session lacks the server's intermediate certificates
        // Returning false would lose the reason.
        options.RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
            Problem(authorities, shown as X509Certificate2, chain, errors) is { } why ? throw new AuthenticationException(why) : true;
    }

    private static string? Problem(Authorities authorities, X509Certificate2? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (shown is null) return "the server sent no certificate";
        var why = authorities.Distrust(shown, chain, Certificates.ServerUse)
            ?? (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? "it does not match the endpoint's host name" : null);
        return why is null ? null : $"the server's certificate, {Certificates.SubjectOf(shown)}, is not trusted: {why}";
    }
}
