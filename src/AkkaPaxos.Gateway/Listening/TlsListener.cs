using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using AkkaPaxos.Tls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace AkkaPaxos.Gateway;

/// <summary>
/// TLS in front of <see cref="HttpGateway"/>: shows the node's certificate, and checks the client's. A renewed certificate is for new
/// connections; open ones keep theirs.
/// </summary>
internal sealed class TlsListener : IAsyncDisposable
{
    private readonly CertificateFiles _files;
    private readonly bool _isCertificateRequired;
    private readonly LinkComplaints _complaints;
    private readonly IDisposable _watch;
    private readonly CertificateMeter _meter;
    private readonly WebApplication _application;

    public TlsListener(MeterOwner owner, GatewaySettings settings, ILoggingAdapter log)
    {
        (_files, _isCertificateRequired) = (settings.Certificates!, settings.RequiresClientCertificate);
        _complaints = new LinkComplaints(() => log);
        _watch = _files.Watch(() => log);
        _meter = new CertificateMeter(owner, "client", () => _files.Current.Expiries);
        // This application never runs: Kestrel takes what it needs for TLS only from the services of one.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        _application = builder.Build();
    }

    /// <summary>The services that Kestrel's options need for TLS.</summary>
    public IServiceProvider Services => _application.Services;

    /// <summary>Puts TLS before all that is served at an endpoint. Clients choose HTTP/1.1 or HTTP/2 by ALPN.</summary>
    public void Guard(ListenOptions listen)
    {
        listen.Protocols = HttpProtocols.Http1AndHttp2;
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            OnConnection = connection => ValueTask.FromResult(For(ListeningSocket.ClientAt(connection.Connection.RemoteEndPoint).Address))
        });
    }

    private SslServerAuthenticationOptions For(IPAddress client)
    {
        var certificates = _files.Current;
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = certificates.Own,
            ClientCertificateRequired = certificates.HasAuthorities,
            CertificateChainPolicy = Authorities.OfflinePolicy(),
            AllowTlsResume = !certificates.HasAuthorities, // a resumed session lacks the client's intermediate certificates
            RemoteCertificateValidationCallback = (_, shown, chain, _) => Problem(certificates, shown as X509Certificate2, chain)
                is not { } problem || Refuse(client, problem),
        };
    }

    private string? Problem(Certificates certificates, X509Certificate2? shown, X509Chain? chain) =>
        !certificates.HasAuthorities ? null
        : shown is null ? _isCertificateRequired ? "it presented no certificate" : null
        : certificates.Authorities.Distrust(shown, chain, Certificates.ClientUse) is { } why
        ? $"its certificate, {Certificates.SubjectOf(shown)}, was rejected: {why}" : null;

    private bool Refuse(IPAddress client, string problem)
    {
        _complaints.Say($"a client at {client} was refused", problem);
        return false;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _watch.Dispose();
        _meter.Dispose();
        return _application.DisposeAsync();
    }
}
