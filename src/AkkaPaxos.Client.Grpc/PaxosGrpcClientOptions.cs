namespace AkkaPaxos.Client.Grpc;

/// <summary>The settings of a <see cref="PaxosGrpcClient"/>. They are read once, when the client is created.</summary>
public sealed class PaxosGrpcClientOptions
{
    /// <summary>
    /// The client ports of the nodes, such as <c>http://10.0.0.1:2379</c>, tried in order. Without a scheme, an endpoint uses TLS if a
    /// certificate file is set.
    /// </summary>
    public IList<string> Endpoints { get; set; } = [];

    /// <summary>The deadline of each request, including failover. It does not limit waiting for a lock, or an open watch.</summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>How long a lock or a leadership outlives a holder that crashed or is cut off. At least two seconds.</summary>
    public TimeSpan LockTimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>The user, if access control is enabled.</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <summary>A PEM file with the authorities that sign the nodes' certificates. By default, the system's are trusted.</summary>
    public string? AuthorityFile { get; set; }

    /// <summary>A PEM file with the client's certificate, followed by its intermediates.</summary>
    public string? CertificateFile { get; set; }

    /// <summary>A PEM file with the client's unencrypted private key, unless it is in <see cref="CertificateFile"/>.</summary>
    public string? KeyFile { get; set; }
}
