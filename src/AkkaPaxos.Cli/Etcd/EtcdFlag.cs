namespace AkkaPaxos.Cli;

/// <summary>A flag of etcd 3.4 to 3.6, and how <c>akkapaxos etcd</c> treats it.</summary>
/// <param name="Name">The name, without dashes in front and without <c>experimental-</c>.</param>
/// <param name="IsSwitch">Whether it is a boolean, which does not take the next argument as its value.</param>
internal sealed record EtcdFlag(string Name, bool IsSwitch)
{
    /// <summary>The prefix of etcd's environment variables.</summary>
    public const string VariablePrefix = "ETCD_";

    private const string Experimental = "experimental-";

    /// <summary>Whether a node accepts it, but runs as it would without it.</summary>
    public bool HasNoEffect { get; private init; }

    /// <summary>What to do instead, if the flag cannot be honored; otherwise null.</summary>
    public string? Advice { get; private init; }

    /// <summary>A value that asks for what the node does anyway, and so needs no <see cref="Advice"/> or <see cref="Caveat"/>.</summary>
    public string? NeutralValue { get; private init; }

    /// <summary>For a flag without effect that an operator may rely on, what the node does instead; otherwise null.</summary>
    public string? Caveat { get; private init; }

    /// <summary>All known flags. In this table, a question mark denotes a switch.</summary>
    public static IReadOnlyList<EtcdFlag> All { get; } =
    [
        .. Named("""
            name data-dir config-file listen-client-urls listen-client-http-urls advertise-client-urls listen-metrics-urls
            listen-peer-urls initial-advertise-peer-urls initial-cluster initial-cluster-state force-new-cluster?
            cert-file key-file trusted-ca-file client-cert-auth? peer-cert-file peer-key-file peer-trusted-ca-file peer-client-cert-auth?
            quota-backend-bytes auto-compaction-mode auto-compaction-retention max-request-bytes max-txn-ops snapshot-count
            heartbeat-interval election-timeout watch-progress-notify-interval auth-token-ttl unsafe-no-fsync?
            log-level log-format log-outputs debug? feature-gates cors host-whitelist
            """),
        .. Named("""
            initial-election-tick-advance? pre-vote? max-snapshots max-wals snapshot-catchup-entries backend-batch-interval
            backend-batch-limit backend-bbolt-freelist-type raft-read-timeout raft-write-timeout grpc-keepalive-min-time
            socket-reuse-address? enable-pprof? metrics logger log-package-levels log-rotation-config-json
            initial-corrupt-check? corrupt-check-time compact-hash-check-enabled? compact-hash-check-time compaction-batch-limit
            compaction-sleep-interval enable-lease-checkpoint? enable-lease-checkpoint-persist? downgrade-check-time
            warning-apply-duration warning-unary-request-duration txn-mode-write-with-shared-buffer? stop-grpc-service-on-defrag?
            bootstrap-defrag-threshold-megabytes self-signed-cert-validity v2-deprecation discovery-fallback
            proxy-failure-wait proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout
            """).Select(flag => flag with { HasNoEffect = true }),
        .. Ignored("initial-cluster-token", "only a restore or recovery uses it; a bootstrap draws a unique identity"),
        .. Ignored("enable-grpc-gateway?", "the JSON API stays on, with the same access control as gRPC", "true"),
        .. Ignored("strict-reconfig-check?", "membership changes are always checked; after a lost quorum, use --force-new-cluster", "true"),
        .. Ignored("max-learners", "the number of learners is not limited"),
        .. Ignored("max-concurrent-streams", "a connection may have 10,000 streams"),
        .. Ignored("grpc-keepalive-interval grpc-keepalive-timeout", "an idle client is pinged after 30 s, and has 20 s to answer"),
        .. Refused("discovery discovery-srv discovery-srv-name discovery-proxy discovery-token discovery-endpoints",
            "list the members in --initial-cluster"),
        .. Refused("wal-dir", "remove it, and put --data-dir on that disk"),
        .. Refused("auto-tls? peer-auto-tls?", "pass certificate files, which `akkapaxos certificates` can create"),
        .. Refused("client-crl-file peer-crl-file", "revocation is not checked, so replace the CA instead"),
        .. Refused("peer-cert-allowed-cn peer-cert-allowed-hostname client-cert-allowed-hostname",
            "use a CA that signs only the allowed certificates"),
        .. Refused("client-cert-file client-key-file peer-client-cert-file peer-client-key-file",
            "use one certificate that is valid for servers and clients"),
        .. Refused("peer-skip-client-san-verification?", "add each node's source address to its peer certificate"),
        .. Refused("cipher-suites", "restrict ciphers in the system's TLS configuration"),
        .. Refused("tls-min-version", "restrict versions in the system's TLS configuration", "TLS1.2"),
        .. Refused("tls-max-version", "restrict versions in the system's TLS configuration", "TLS1.3"),
        .. Refused("auth-token", "for JWT, set AKKAPAXOS__GATEWAY__TOKEN_KEY to the private key's file", "simple"),
        .. Refused("bcrypt-cost", "remove it", "10"),
        .. Refused("enable-v2? enable-v2v3", "move the clients to the v3 API"),
        .. Refused("proxy", "connect the clients to the nodes", "off"),
        .. Refused("enable-log-rotation?", "let the service manager collect the log"),
        .. Refused("enable-distributed-tracing?", "set OTEL_EXPORTER_OTLP_ENDPOINT"),
        .. Refused("socket-reuse-port? memory-mlock?", "remove it"),
    ];

    /// <summary>Finds a flag by name; null if it is unknown. etcd 3.6 has many flags with and without the experimental prefix.</summary>
    public static EtcdFlag? Find(string name) => All.FirstOrDefault(flag => name == flag.Name || name == Experimental + flag.Name);

    /// <summary>Finds the flag that an environment variable sets; null if there is none.</summary>
    public static EtcdFlag? OfVariable(string variable) => variable.StartsWith(VariablePrefix, StringComparison.Ordinal)
        ? Find(variable[VariablePrefix.Length..].ToLowerInvariant().Replace('_', '-')) : null;

    private static IEnumerable<EtcdFlag> Named(string names) => names.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .Select(name => new EtcdFlag(name.TrimEnd('?'), name.EndsWith('?')));

    private static IEnumerable<EtcdFlag> Ignored(string names, string caveat, string? neutralValue = null) =>
        Named(names).Select(flag => flag with { HasNoEffect = true, Caveat = caveat, NeutralValue = neutralValue });

    private static IEnumerable<EtcdFlag> Refused(string names, string advice, string? neutralValue = null) =>
        Named(names).Select(flag => flag with { Advice = advice, NeutralValue = neutralValue });
}
