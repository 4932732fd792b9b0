using Akka.Event;
using AkkaPaxos.Tls;
using static AkkaPaxos.Testing.TestCertificate;

namespace AkkaPaxos.Cli.Tests;

/// <summary>When and where certificates that are about to expire are reported.</summary>
public sealed class CertificateExpiryTests : CertificateTestBase
{
    private static readonly (double, double) Ending = (-360, 5);
    private static readonly TestCertificate Root = Authority("root"), Mid = Authority("mid", Root), Leaf = NodeLeaf(Mid);

    private sealed class RecordedLog() : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
    {
        public List<LogLevel> Levels { get; } = [];

        public override bool IsDebugEnabled => false;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) => Levels.Add(logLevel);
    }

    private string? Warning(TestCertificate[] chain, TestCertificate[] authorities) =>
        Read(Write(new(chain, authorities))).ExpiryWarning(DateTime.UtcNow);

    [Theory]
    [InlineData(3650, 31, false)]
    [InlineData(3650, 29, true)]
    [InlineData(90, 29, false)] // cert-manager renews by default when 30 days are left
    [InlineData(90, 14, false)] // and with renewBefore: 360h when 15 are
    [InlineData(90, 8, true)]
    [InlineData(1, 0.3, false)]
    [InlineData(1, 0.09, true)]
    [InlineData(1, -1, true)]
    public void The_notice_depends_on_the_lifetime(double lifetime, double daysLeft, bool isDue)
    {
        var end = DateTime.UnixEpoch;
        Assert.Equal(isDue, new CertificateExpiry(CertificateKind.Leaf, "", end.AddDays(-lifetime), end).IsDue(end.AddDays(-daysLeft)));
    }

    [Fact]
    public void Every_certificate_in_use_is_reported_with_its_file()
    {
        Assert.Matches(@"^akkapaxos.tls.certificate = "".*node.crt"": the certificate CN=node expires at [-\d]+ [:\d]+Z: renew it$",
            Warning([Leaf with { Days = Ending }, Mid], [Root]));
        Assert.Contains("node.crt\": the intermediate certificate CN=mid expires", Warning([Leaf, Mid with { Days = Ending }], [Root]));
        Assert.Contains("node.ca\": the authority CN=root expires", Warning([Leaf, Mid], [Root with { Days = Ending }]));
        // A gateway's clients may have another authority than the gateway itself.
        var clients = Authority("clients");
        Assert.Contains("CN=mid expires", Warning([Leaf, Mid with { Days = Ending }], [clients]));
        Assert.Contains("CN=clients expires", Warning([Leaf, Mid], [Root, clients with { Days = Ending }]));
        Assert.Contains("CN=clients expired", Warning([Leaf, Mid], [clients with { Days = (-9, -1) }]));
    }

    [Fact]
    public void Retired_and_renewed_authorities_are_not_reported()
    {
        Assert.Null(Warning([Leaf, Mid], [Authority("retired") with { Days = (-9, -1) }, Root]));
        Assert.Null(Warning([Leaf, Mid], [Root with { Days = Ending }, Root]));
    }

    [Fact]
    public void The_log_warns_daily_then_hourly_and_stops_after_renewal()
    {
        var files = Read(Write(new([Leaf with { Days = Ending }, Mid], [Root])));
        var (log, start) = (new RecordedLog(), DateTime.UtcNow.AddMinutes(1));
        int LinesOnDay(int day, LogLevel level)
        {
            log.Levels.Clear();
            for (var step = 0; step < 48; step++) files.Poll(() => log, start.AddDays(day).AddMinutes(30 * step));
            Assert.All(log.Levels, logged => Assert.Equal(level, logged));
            return log.Levels.Count;
        }
        Assert.Equal([1, 1, 1, 1, 24], Enumerable.Range(0, 5).Select(day => LinesOnDay(day, LogLevel.WarningLevel)));
        Assert.Equal(24, LinesOnDay(5, LogLevel.ErrorLevel));

        Write(new([Leaf, Mid], [Root]));
        files.Poll(() => log, start.AddDays(6)); // new files are used once two polls have seen them
        Assert.Equal(1, LinesOnDay(6, LogLevel.InfoLevel));
        Assert.Null(files.ExpiryWarning(start.AddDays(7)));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Status_and_metrics_report_the_gateway_certificate_and_the_node_stays_ready()
    {
        var files = Write(new([Leaf with { Days = Ending }, Mid], [Root]));
        await using var gateway = await StartGateway(files);
        var status = await CommandLine.Run(
            "status", "--endpoints", gateway.Address, "--cacert", files.Authority!, "--cert", files.Certificate!, "--key", files.Key!);
        Assert.Matches("node 2: warning: akkapaxos.gateway.tls.certificate = .*: the certificate CN=node expires at", status.Output);
        Assert.DoesNotContain("certificate", status.Error);

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = files.Options() });
        Assert.Equal("ok\n", await http.GetStringAsync($"{gateway.Address}/readyz"));
        var metrics = await http.GetStringAsync($"{gateway.Address}/metrics");
        Assert.Matches("""akkapaxos_certificate_expiring\{node="2",port="client",kind="leaf"} 1\n""", metrics);
        foreach (var kind in (string[])["leaf", "intermediate", "authority"])
            Assert.Contains($$"""akkapaxos_certificate_remaining_seconds{node="2",port="client",kind="{{kind}}"} """, metrics);
    }
}
