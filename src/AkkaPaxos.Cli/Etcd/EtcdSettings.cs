using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>Translates etcd's options into a node's settings.</summary>
internal sealed class EtcdSettings
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    private static readonly Config Defaults = PaxosSettings.DefaultConfig().GetConfig("akkapaxos");

    private readonly EtcdOptions _options;
    private readonly List<string> _settings = [];

    /// <param name="options">etcd's options.</param>
    /// <param name="native">The settings in <c>AKKAPAXOS__*</c> variables, which override etcd's defaults but not its options.</param>
    /// <exception cref="CliException">An option is malformed or cannot be honored.</exception>
    public EtcdSettings(EtcdOptions options, Config native)
    {
        (_options, Warnings) = (options, [.. options.Warnings]);
        var data = options.DataDirectory(native);
        Folder = MemberFolder.Choose(data);
        if (Folder == data && new DirectoryInfo(data).Name != MemberFolder.Name)
            Warnings.Add($"the data is directly in {data}, so deleting {Path.Combine(data, MemberFolder.Name)} has no effect; for etcd's "
                + "layout, stop the member and move all its files into that subdirectory");
        Set("data-directory", Folder);
        Stored = new(() => StoredMember.Read(Folder, GroupIn(native)));
        Members = EtcdMembers.OfNode(options, DataFolder.FindOwner(Folder)?.Value, Stored);
        SetPeers();
        SetClientPort();
        SetMetricsPort();
        SetCompaction(native);
        SetLimits();
        SetTimeouts();
        SetLog();
    }

    /// <summary>The settings, as for <c>--set</c>.</summary>
    public string[] Settings => [.. _settings, .. Members.Settings];

    /// <summary>The folder with the member's files.</summary>
    public string Folder { get; }

    /// <summary>The member in that folder before the start.</summary>
    public Lazy<StoredMember?> Stored { get; }

    /// <summary>The option that asks for a <see cref="ForcedCluster"/>; null if there is none.</summary>
    public EtcdValue? ForceNewCluster => _options["force-new-cluster"] is { } flag && flag.ToBoolean() ? flag : null;

    /// <summary>This member and its peers.</summary>
    public EtcdMembers Members { get; }

    /// <summary>Lines for the log about options that are not used as in etcd.</summary>
    public List<string> Warnings { get; }

    /// <summary>The client URLs other than the one in the settings.</summary>
    public IReadOnlyList<EtcdUrl> MoreClientUrls { get; private set; } = [];

    /// <summary>The metrics URLs other than the one in the settings.</summary>
    public IReadOnlyList<EtcdUrl> MoreMetricsUrls { get; private set; } = [];

    /// <summary>Whether the log goes to standard output. etcd's default is standard error.</summary>
    public bool LogsToOutput { get; private set; }

    /// <summary>The name of the store's group.</summary>
    public static string GroupIn(Config native) => native.GetString("akkapaxos.group") ?? Defaults.GetString("group");

    private void Set(string key, object value) => _settings.Add($"akkapaxos.{key}={HoconText.Quote($"{value}")}");

    private void SetPeers()
    {
        if (_options["initial-cluster-state"]?.Text == "existing") Set("bootstrap", "off");
        _settings.Add($"{Tcp}.bind-hostname={HoconText.Quote(Members.Listen.BindHost)}");
        if (Members.Listen.IsTls && _options["peer-trusted-ca-file"] is null)
            throw _options["listen-peer-urls"]!.Error("peers always authenticate each other over https; pass --peer-trusted-ca-file");
        SetTls("tls", "peer-", _options["listen-peer-urls"], [Members.Listen]);
    }

    private void SetClientPort()
    {
        var (given, http) = (_options["listen-client-urls"], _options["listen-client-http-urls"]);
        if (given is null && http is not null) throw http.Error("pass --listen-client-urls too");
        List<EtcdUrl> urls = [.. EtcdUrl.ParseAll(given), .. EtcdUrl.ParseAll(http)];
        if (urls.DistinctBy(url => url.IsTls).Count() > 1)
            throw given!.Error("mixing http and https is not supported; use one scheme, and --listen-metrics-urls for plain probes");
        MoreClientUrls = SetListener("gateway.", urls);
        SetTls("gateway.tls", "", given, urls);
        if (EtcdUrl.ParseAll(_options["advertise-client-urls"]) is [{ Port: not 0 } first, ..]) Set("gateway.client-url", first);
        foreach (var flag in (string[])["cors", "host-whitelist"])
            if (_options[flag] is { } list)
                _settings.Add($"akkapaxos.gateway.{flag}=[{string.Join(", ", list.Items.Select(HoconText.Quote))}]");
    }

    private void SetMetricsPort()
    {
        var given = _options["listen-metrics-urls"];
        var urls = EtcdUrl.ParseAll(given);
        if (urls.Any(url => url.IsTls)) throw given!.Error("https is not supported; use http, or scrape /metrics at a client URL");
        MoreMetricsUrls = SetListener("gateway.metrics-", urls);
    }

    /// <summary>Sets the most exposed URL, by which the gateway judges whether the store is open, and returns the others.</summary>
    private List<EtcdUrl> SetListener(string prefix, List<EtcdUrl> urls)
    {
        var distinct = urls.OrderBy(url => (!url.IsWildcard, url.IsLoopback))
            .DistinctBy(url => (urls.Any(other => other.IsWildcard && other.Port == url.Port) ? "" : url.BindHost, url.Port)).ToList();
        if (distinct is not [var first, .. var others]) return [];
        Set($"{prefix}host", first.BindHost);
        Set($"{prefix}port", first.Port);
        return others;
    }

    private void SetTls(string section, string prefix, EtcdValue? listen, List<EtcdUrl> urls)
    {
        var (certificate, key) = (_options[$"{prefix}cert-file"], _options[$"{prefix}key-file"]);
        var authority = _options[$"{prefix}trusted-ca-file"];
        var authentication = _options[$"{prefix}client-cert-auth"] is { } given && given.ToBoolean() ? given : null;
        if (!urls.Any(url => url.IsTls))
        {
            if ((authentication ?? authority) is { } protection && urls.Find(url => !url.IsLoopback) is { } open)
                throw protection.Error($"{open} would admit everyone without a certificate; listen on https, or remove this option");
            if ((authentication ?? certificate ?? key ?? authority) is { } unused)
                Warnings.Add($"{unused.Source} is ignored, as in etcd, because the listen URL has http; use https to enable TLS");
            return;
        }
        if (certificate is null || key is null) throw listen!.Error($"https requires --{prefix}cert-file and --{prefix}key-file");
        if (authentication is not null && authority is null) throw authentication.Error($"pass --{prefix}trusted-ca-file too");
        SetFile($"{section}.certificate", certificate);
        SetFile($"{section}.key", key);
        // As in etcd, a CA makes certificates mandatory even without --client-cert-auth.
        if (authority is not null) SetFile($"{section}.authority", authority);
    }

    private void SetFile(string key, EtcdValue file) =>
        Set(key, File.Exists(file.Text) ? file.Text : throw file.Expected("the path of an existing file"));

    private void SetCompaction(Config native)
    {
        var (mode, retention) = (_options["auto-compaction-mode"], _options["auto-compaction-retention"]);
        if (mode is { Text: not ("periodic" or "revision") }) throw mode.Expected("periodic or revision");
        if (retention is null
            && (native.HasPath("akkapaxos.kv.auto-compaction-mode") || native.HasPath("akkapaxos.kv.auto-compaction-retention"))) return;
        var isByRevision = mode?.Text == "revision";
        var kept = (isByRevision ? retention?.ToNumber() : retention?.ToMilliseconds("h")) ?? 0;
        Set("kv.auto-compaction-mode", kept == 0 ? "off" : isByRevision ? "revision" : "periodic");
        if (kept > 0) Set("kv.auto-compaction-retention", isByRevision ? $"{kept}" : $"{kept}ms");
    }

    private void SetLimits()
    {
        if (_options["quota-backend-bytes"]?.ToNumber() is > 0 and var quota) Set("kv.quota", quota);
        if (_options["snapshot-count"]?.ToNumber() is > 0 and var slots) Set("snapshot.slots", slots);
        if (_options["max-txn-ops"]?.ToNumber(1, int.MaxValue) is { } operations) Set("gateway.max-txn-ops", operations);
        if (_options["unsafe-no-fsync"]?.ToBoolean() == true) Set("durability", "relaxed");
        if (_options["max-request-bytes"]?.ToNumber(1, 512 << 20) is not { } bytes) return;
        Set("max-request-bytes", bytes);
        var defaultBytes = Defaults.GetByteSize("max-request-bytes");
        if (bytes > defaultBytes) _settings.Add($"{Tcp}.maximum-frame-size={bytes + defaultBytes}b");
    }

    private void SetTimeouts()
    {
        // The YAML file has this duration in nanoseconds.
        if (_options["watch-progress-notify-interval"]?.ToMilliseconds("ns") is > 0 and var interval)
            Set("gateway.watch-progress-interval", $"{Math.Max(interval, 100)}ms"); // etcd's minimum
        if (_options["auth-token-ttl"]?.ToNumber(0, int.MaxValue) is > 0 and var seconds) Set("gateway.token-ttl", $"{seconds}s");
        if ((_options["election-timeout"] ?? _options["heartbeat-interval"]) is not { } given) return;
        // A user who sets one of the two relies on etcd's default for the other.
        var heartbeat = _options["heartbeat-interval"]?.ToNumber(1, 50_000) ?? 100;
        var timeout = _options["election-timeout"]?.ToNumber(1, 50_000) ?? 1000;
        if (timeout <= heartbeat) throw given.Error($"make the election timeout ({timeout}) longer than the heartbeat ({heartbeat})");
        Set("leader.heartbeat-interval", $"{heartbeat}ms");
        Set("leader.timeout", $"{timeout}ms");
        Set("leader.timeout-max", $"{Math.Max((long)Defaults.GetTimeSpan("leader.timeout-max").TotalMilliseconds, 2 * timeout)}ms");
    }

    private void SetLog()
    {
        if (_options["log-level"] is { } level)
            Set("log.level", level.Text.ToLowerInvariant() switch
            {
                "debug" or "info" or "warn" or "error" => level.Text.ToUpperInvariant(),
                "panic" or "fatal" => "OFF",
                _ => throw level.Expected("debug, info, warn, error, panic or fatal"),
            });
        if (_options["debug"]?.ToBoolean() == true) Set("log.level", "DEBUG");
        if (_options["log-format"] is { } format)
            Set("log.format", format.Text switch { "json" => "json", "console" => "text", _ => throw format.Expected("json or console") });
        if (_options["log-outputs"] is not { } outputs) return;
        if (outputs.Text is not ("default" or "stderr" or "stdout"))
            throw outputs.Error($"\"{outputs.Text}\" is not supported; use stderr or stdout, and redirect it");
        LogsToOutput = outputs.Text == "stdout";
    }
}
