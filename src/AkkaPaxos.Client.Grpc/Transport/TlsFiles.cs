using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Client.Grpc;

/// <summary>
/// The client's certificate files. They are read for each new connection, so renewed ones take effect without a restart. While they are
/// unusable, such as between the renewal of a certificate and of its key, the last usable ones apply.
/// </summary>
internal sealed class TlsFiles
{
    private const string AuthorityOption = nameof(PaxosGrpcClientOptions.AuthorityFile);
    private const string CertificateOption = nameof(PaxosGrpcClientOptions.CertificateFile);
    private const string KeyOption = nameof(PaxosGrpcClientOptions.KeyFile);

    private sealed record Contents(Authorities? Authorities, SslStreamCertificateContext? Own);

    private readonly string? _authorityFile, _certificateFile, _keyFile;
    private volatile Contents _usable;

    private TlsFiles(string? authorityFile, string? certificateFile, string? keyFile)
    {
        (_authorityFile, _certificateFile, _keyFile) = (authorityFile, certificateFile, keyFile);
        _usable = Read();
    }

    /// <summary>Why the files were unusable at the last connection; null if they were usable.</summary>
    public string? ReloadFailure { get; private set; }

    /// <summary>Reads the files that the options name; null if they name none.</summary>
    /// <exception cref="ArgumentException">A file is unusable; the message names its option.</exception>
    public static TlsFiles? Of(PaxosGrpcClientOptions options)
    {
        var (authority, certificate, key) = (FullPath(options.AuthorityFile), FullPath(options.CertificateFile), FullPath(options.KeyFile));
        if (key is not null && certificate is null) throw ClientSettings.Invalid(KeyOption, "it requires CertificateFile");
        return (authority ?? certificate) is null ? null : new(authority, certificate, key);

        static string? FullPath(string? file) => string.IsNullOrEmpty(file) ? null : Path.GetFullPath(file);
    }

    /// <summary>Opens a connection and performs its handshake. The HTTP handler's own handshake would use fixed certificates.</summary>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        SslStream? stream = null;
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
            stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await stream.AuthenticateAsClientAsync(ReloadOptions(context.InitialRequestMessage.RequestUri!.IdnHost), cancellationToken)
                .ConfigureAwait(false);
            return stream;
        }
        catch
        {
            stream?.Dispose();
            socket.Dispose();
            throw;
        }
    }

    private SslClientAuthenticationOptions ReloadOptions(string host)
    {
        try
        {
            (_usable, ReloadFailure) = (Read(), null);
        }
        catch (ArgumentException e)
        {
            ReloadFailure = e.Message;
        }
        var (authorities, own) = _usable;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            ClientCertificateContext = own,
        };
        if (authorities is not null) options.Trust(authorities);
        return options;
    }

    private Contents Read()
    {
        var authorities = _authorityFile is null ? null
            : Load(AuthorityOption, () => new Authorities(Certificates.All(File.ReadAllText(_authorityFile))));
        if (_certificateFile is null) return new(authorities, null);
        var key = _keyFile is null ? null : Load(KeyOption, () => File.ReadAllText(_keyFile));
        return new(authorities, Load(CertificateOption, () =>
        {
            var certificate = File.ReadAllText(_certificateFile);
            return Certificates.Parse(certificate, key ?? certificate, authorities ?? Authorities.None).Own;
        }));
    }

    private static T Load<T>(string option, Func<T> load)
    {
        try
        {
            return load();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or NotSupportedException)
        {
            throw ClientSettings.Invalid(option, e.Message);
        }
    }
}
