using System.Formats.Asn1;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using AkkaPaxos.Gateway;
using AkkaPaxos.Hocon;
using AkkaPaxos.Tls;
using static AkkaPaxos.Testing.TestCertificate;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Which certificate layouts are accepted between nodes, at the client port and by commands.</summary>
public sealed class CertificateLayoutTests : CertificateTestBase
{
    private const string OtherAuthority = "it is signed by an unknown authority";
    private static readonly (double, double) Expired = (-10, -1);

    private static readonly TestCertificate Root = Authority("root"), OldRoot = Authority("old root") with { Days = Expired };
    private static readonly TestCertificate Mid = Authority("mid", Root), Low = Authority("low", Mid), Leaf = NodeLeaf(Mid);

    private static Layout UnderMid(TestCertificate leaf) => new([leaf, Mid], [Root]);

    private static Layout With(TestCertificate certificate, Func<TestCertificate, Layout> layout) => layout(certificate);

    private static readonly Dictionary<string, Func<Layout>> Valid = new()
    {
        ["chain, root as authority"] = () => new([Leaf, Mid], [Root]),
        ["intermediate as authority"] = () => new([Leaf], [Mid]),
        ["full chain, intermediate as authority"] = () => new([Leaf, Mid, Root], [Mid]),
        ["root in the chain"] = () => new([Leaf, Mid, Root], [Root]),
        ["intermediate only in the authority file"] = () => new([Leaf], [Root, Mid]),
        ["two intermediates out of order"] = () => new([NodeLeaf(Low), Mid, Low], [Root]),
        ["upper intermediate as authority"] = () => new([NodeLeaf(Low), Low], [Mid]),
        ["reissued intermediate as authority"] = () => new([Leaf, Mid], [Mid with { Days = (-2, 30) }]),
        ["expired authorities in the bundle"] = () => new([Leaf, Mid], [OldRoot, Root with { Days = Expired }, Root]),
        ["expired intermediate in the bundle"] = () => new([Leaf, Mid], [Mid with { Days = Expired }, Root]),
        ["authorities with one name"] = () => new([Leaf, Mid], [Authority("root"), Root]),
        ["root cross-signed by an expired one"] = () => new([Leaf, Mid, Root with { Issuer = OldRoot }], [OldRoot, Root]),
        ["only the cross-signer is trusted"] = () => With(Authority("other"), other =>
            new([Leaf, Mid, Root, Root with { Issuer = other }], [other])),
        ["cross-signed intermediate"] = () => new([Leaf, Mid with { Issuer = Authority("other") }, Mid], [Root]),
        ["self-signed leaf"] = () => With(NodeLeaf(null) with { Extensions = [Usage(X509KeyUsageFlags.DigitalSignature)] },
            leaf => new([leaf], [leaf])),
        ["pinned leaf"] = () => new([Leaf], [Leaf]),
        ["no extended key usage"] = () => UnderMid(Leaf with { Uses = [] }),
        ["any extended key usage"] = () => UnderMid(Leaf with { Uses = [AnyUse] }),
        ["key usages of cfssl"] = () =>
            UnderMid(Leaf with { Extensions = [Usage(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment)] }),
        ["key usages of Vault"] = () => UnderMid(Leaf with
        {
            Extensions = [Usage(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment | X509KeyUsageFlags.KeyAgreement)],
        }),
        ["empty subject"] = () => UnderMid(Leaf with { Subject = "" }),
        ["name within constraints"] = () => new([Leaf with { Names = ["127.0.0.1", "a.example.com"] }], [OnlyFor("example.com")]),
        ["PKCS#1 key"] = () => With(Leaf with { Key = RSA.Create(2048) },
            leaf => UnderMid(leaf) with { Key = ((RSA)leaf.Key).ExportRSAPrivateKeyPem() }),
        ["SEC1 key with parameters"] = () => UnderMid(Leaf) with
        {
            Key = "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
                + ((ECDsa)Leaf.Key).ExportECPrivateKeyPem(),
        },
        ["key first, text and CRLF"] = () => new(
            $"Bag Attributes\n{Leaf.KeyPem}\nsubject=node\n{Leaf.Pem}\n\n# mid\n{Mid.Pem}\nend".ReplaceLineEndings("\r\n"),
            $"{Leaf.Pem}\nKey:\n{Leaf.KeyPem}", $"\uFEFF# root\n{Root.Pem}"),
    };

    // Each is refused with a reason that contains the text; the platform words the empty ones.
    private static readonly Dictionary<string, (string Reason, Func<Layout> Layout)> Invalid = new()
    {
        ["other root"] = (OtherAuthority, () => new([Leaf, Mid, Root], [Authority("other")])),
        ["other root with the same name"] = (OtherAuthority, () => new([Leaf, Mid, Root], [Authority("root")])),
        ["missing intermediate"] = (OtherAuthority, () => new([Leaf], [Root])),
        ["sibling of the trusted intermediate"] = (OtherAuthority, () => With(Authority("sibling", Root), sibling =>
            new([NodeLeaf(sibling), sibling, Mid, Root], [Mid]))),
        ["leaf not signed by the intermediate it names"] = (OtherAuthority, () => new([NodeLeaf(Authority("mid"))], [Mid])),
        ["issuer not signed by the intermediate it names"] = (OtherAuthority, () => With(Authority("low", Authority("mid")), low =>
            new([NodeLeaf(low), low], [Mid]))),
        ["other self-signed leaf"] = (OtherAuthority, () => new([NodeLeaf(null)], [NodeLeaf(null)])),
        ["issuer is no authority"] = ("", () => With(Mid with { IsAuthority = false }, mid => new([Leaf, mid], [Root]))),
        ["trusted issuer is no authority"] = ("", () => new([Leaf], [Mid with { IsAuthority = false }])),
        ["issuer below a trusted intermediate is no authority"] = ("", () => new([NodeLeaf(Low), Low with { IsAuthority = false }], [Mid])),
        ["issuer may not sign"] = ("", () => new([Leaf], [Mid with { Extensions = [Usage(X509KeyUsageFlags.DigitalSignature)] }])),
        ["path too long"] = ("", () => new([NodeLeaf(Low), Low], [Mid with { PathLength = 0 }])),
        ["name outside constraints"] = ("", () => new([Leaf with { Names = ["127.0.0.1", "a.example.org"] }], [OnlyFor("example.com")])),
        ["unknown critical extension"] = ("", () => new([Leaf with { Extensions = [new("1.2.3.4", [5, 0], critical: true)] }], [Mid])),
        ["expired intermediate"] = ("its issuer CN=mid is not valid now", () => new([Leaf, Mid with { Days = Expired }], [Root])),
        ["expired trusted intermediate"] = ("its issuer CN=mid is not valid now", () => new([Leaf], [Mid with { Days = Expired }])),
        ["expired root"] = ("its issuer CN=root is not valid now", () => new([Leaf, Mid], [Root with { Days = Expired }])),
        ["leaf for code signing"] = ("its key usage does not allow this use", () => UnderMid(Leaf with { Uses = ["1.3.6.1.5.5.7.3.3"] })),
        ["issuer for code signing"] =
            ("its key usage does not allow this use", () => new([Leaf], [Mid with { Uses = ["1.3.6.1.5.5.7.3.3"] }])),
    };

    public static TheoryData<string> ValidLayouts => [.. Valid.Keys];

    public static TheoryData<string> InvalidLayouts => [.. Invalid.Keys];

    private static X509KeyUsageExtension Usage(X509KeyUsageFlags flags) => new(flags, critical: true);

    // The intermediate with a name constraint (RFC 5280, 4.2.1.10) that permits one DNS domain.
    private static TestCertificate OnlyFor(string domain)
    {
        var der = new AsnWriter(AsnEncodingRules.DER);
        using (der.PushSequence())
        using (der.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
        using (der.PushSequence())
            der.WriteCharacterString(UniversalTagNumber.IA5String, domain, new Asn1Tag(TagClass.ContextSpecific, 2));
        return Mid with { Extensions = [new("2.5.29.30", der.Encode(), critical: true)] };
    }

    /// <summary>A resolver that knows only these pairs of name and address. It answers a reverse lookup with the first name.</summary>
    private static PeerNames Resolver(params (string Name, string Address)[] hosts) => new((asked, _) =>
        hosts.Where(h => h.Address == asked || h.Name.Equals(asked, StringComparison.OrdinalIgnoreCase)).ToList() is [var host, ..]
            ? Task.FromResult(new IPHostEntry { HostName = host.Name, AddressList = [IPAddress.Parse(host.Address)] })
            : throw new SocketException((int)SocketError.HostNotFound));

    /// <summary>Runs the handshake of remoting and direct links over loopback, and returns each side's refusal.</summary>
    private static async Task<(string? Server, string? Client)> Handshake(
        NodeTls server, NodeTls client, string host = "127.0.0.1", string from = "127.0.0.1")
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var dialed = new TcpClient { NoDelay = true };
        await dialed.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var accepted = await listener.AcceptTcpClientAsync();
        accepted.NoDelay = true;
        static async Task<string?> Refusal(TcpClient socket, Task handshake)
        {
            try
            {
                await handshake.WaitAsync(TimeSpan.FromMinutes(1));
                return null;
            }
            catch (Exception e) when (e is AuthenticationException or IOException)
            {
                socket.Close();
                return e.Message;
            }
        }
        var served = Refusal(accepted, server.Serve(accepted.GetStream(), IPAddress.Parse(from), default));
        var connected = Refusal(dialed, client.Connect(dialed.GetStream(), host, default));
        return (await served, await connected);
    }

    /// <summary>Makes two requests on separate connections, as the second may resume the session. Returns the first failure.</summary>
    private static async Task<string?> Request(HttpGateway gateway, ClientCertificates files)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = files.Options() });
        http.DefaultRequestHeaders.ConnectionClose = true;
        try
        {
            for (var i = 0; i < 2; i++) await http.GetStringAsync($"{gateway.Address}/version");
            return null;
        }
        catch (HttpRequestException e)
        {
            return e.GetBaseException().Message;
        }
    }

    private NodeTls Peer(Layout layout, string name, PeerNames? names = null) => new(Read(Write(layout, name)), names ?? Resolver());

    [Theory]
    [MemberData(nameof(ValidLayouts))]
    public void A_node_starts_with_a_valid_layout(string layout) =>
        Assert.Null(NodeTls.Read(ConfigOf(Write(Valid[layout]())))!.ExpiryWarning(DateTime.UtcNow));

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(ValidLayouts))]
    public async Task Nodes_accept_a_valid_layout(string layout)
    {
        var node = new NodeTls(NodeTls.Read(ConfigOf(Write(Valid[layout]()))), Resolver());
        for (var i = 0; i < 2; i++) Assert.Equal((null, null), await Handshake(node, node));
    }

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(ValidLayouts))]
    public async Task The_client_port_and_commands_accept_a_valid_layout(string layout)
    {
        var files = Write(Valid[layout]());
        await using var gateway = await StartGateway(files);
        Assert.Null(await Request(gateway, files));
    }

    [Theory]
    [MemberData(nameof(InvalidLayouts))]
    public void A_node_does_not_start_with_an_invalid_layout(string layout)
    {
        var refusal = Assert.Throws<SettingException>(() => NodeTls.Read(ConfigOf(Write(Invalid[layout].Layout()))));
        Assert.Contains($"other nodes would reject this certificate: {Invalid[layout].Reason}", refusal.Message);
    }

    [Theory]
    [Trait("Cost", "full")]
    [MemberData(nameof(InvalidLayouts))]
    public async Task Every_side_refuses_an_invalid_layout(string layout)
    {
        var (reason, invalid) = (Invalid[layout].Reason, Invalid[layout].Layout());
        // Only one side can have a reason to refuse: the other trusts its certificate.
        var good = NodeLeaf(null) with { Subject = "CN=good" };
        var judge = Write(new Layout(good.Pem, good.KeyPem, invalid.Authority), "judge");
        var suspect = Write(invalid with { Authority = good.Pem }, "suspect");
        var (judging, suspected) = (new NodeTls(Read(judge), Resolver()), new NodeTls(Read(suspect), Resolver()));
        Assert.Contains($"was rejected: {reason}", (await Handshake(judging, suspected)).Server);
        Assert.Contains($"was rejected: {reason}", (await Handshake(suspected, judging)).Client);
        await using (var gateway = await StartGateway(judge)) Assert.NotNull(await Request(gateway, suspect));
        await using (var gateway = await StartGateway(suspect)) Assert.Contains($"is not trusted: {reason}", await Request(gateway, judge));
    }

    [Theory]
    [InlineData(ClientUse)]
    [InlineData(ServerUse)]
    public async Task Peer_ports_refuse_a_certificate_with_only_one_use(string use)
    {
        var (node, other) = (Peer(new([Leaf], [Mid]), "node"), Peer(new([Leaf with { Uses = [use] }], [Mid]), "other"));
        Assert.EndsWith("its key usage does not allow this use", (await Handshake(node, other)).Server);
    }

    [Fact]
    public void An_expired_leaf_is_refused_even_if_it_is_pinned()
    {
        var leaf = Certificates.All((Leaf with { Days = Expired }).Pem);
        Assert.StartsWith("it is valid from", new Authorities(Certificates.All(Mid.Pem)).Verify(leaf[0], []).Problem);
        Assert.StartsWith("it is valid from", new Authorities(leaf).Verify(leaf[0], []).Problem);
    }

    [Theory]
    [InlineData("::1", "[::1]", "::1", true, true)]
    [InlineData("fe80::1", "[fe80::1%1]", "fe80::1%1", true, true)]
    [InlineData("::1", "[::2]", "::2", false, false)]
    [InlineData("N1.DB.Example", "n1.db.EXAMPLE", "10.0.0.1", true, true)]
    [InlineData("n1.db.example", "n2.db.example", "10.0.0.2", false, false)]
    [InlineData("*.db.example", "n1.db.example", "10.0.0.1", true, true)] // a member, whose reverse name is in another domain
    [InlineData("*.db.example", "n2.db.example.", "10.0.0.2", true, true)] // no member, but its reverse name fits
    [InlineData("*.db.example", "a.n1.db.example", "10.0.0.3", false, false)]
    [InlineData("*.db.example", "db.example", "10.0.0.9", false, false)]
    [InlineData("*.web.example", "n1.db.example", "10.0.0.1", false, false)]
    public async Task A_peer_must_be_named_by_its_certificate(string name, string host, string from, bool isDialed, bool isAdmitted)
    {
        var names = Resolver(("pod-1.example", "10.0.0.1"), ("n1.db.example", "10.0.0.1"),
            ("n2.db.example", "10.0.0.2"), ("n3.otherdb.example", "10.0.0.3"));
        names.Remember("n1.db.example");
        var (node, other) = (Peer(UnderMid(Leaf), "node", names), Peer(UnderMid(Leaf with { Names = [name] }), "other"));
        string? Refusal(bool isAccepted, string of) =>
            isAccepted ? null : $"its certificate, CN=node, was rejected: it is not valid for {of}";
        Assert.Equal(Refusal(isAdmitted, from), (await Handshake(node, other, from: from)).Server);
        Assert.Equal(Refusal(isDialed, host), (await Handshake(other, node, host)).Client);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Commands_refuse_a_gateway_with_another_name()
    {
        var files = Write(new([Leaf with { Names = ["10.9.8.7"] }], [Mid]));
        await using var gateway = await StartGateway(files);
        Assert.EndsWith("it does not match the endpoint's host name", await Request(gateway, files));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Issuers_and_revocation_lists_are_not_downloaded()
    {
        using var issuers = new TcpListener(IPAddress.Loopback, 0);
        issuers.Start();
        string[] urls = [$"http://{issuers.LocalEndpoint}/mid"];
        X509Extension[] links = [new X509AuthorityInformationAccessExtension(urls, urls),
            CertificateRevocationListBuilder.BuildCrlDistributionPointExtension(urls)];
        var files = Write(new([Leaf with { Extensions = links }], [Root]));
        var node = new NodeTls(Read(files), Resolver());
        Assert.EndsWith(OtherAuthority, (await Handshake(node, node)).Client);
        await using var gateway = await StartGateway(files);
        Assert.NotNull(await Request(gateway, files));
        Assert.NotNull(await Request(gateway, files with { Authority = null }));
        Assert.False(issuers.Pending());
    }

    [Theory]
    [InlineData("")]
    [InlineData("-----BEGIN CERTIFICATE-----\nMIIB")]
    public void An_authority_file_without_a_certificate_does_not_turn_off_client_authentication(string authority)
    {
        var refusal = Assert.Throws<SettingException>(() =>
            new GatewaySettings(ConfigOf(Write(UnderMid(Leaf) with { Authority = authority }))));
        Assert.Equal("akkapaxos.gateway.tls.authority", refusal.Key);
        Assert.Contains("no certificate found", refusal.Message);
    }

    [Fact]
    public void An_Ed25519_key_is_refused_with_the_cause()
    {
        var request = new CertificateRequest(new("CN=node"), new PublicKey(new Oid("1.3.101.112"), null, new(new byte[32])),
            HashAlgorithmName.SHA256);
        using var certificate = request.Create(new(Mid.Subject), X509SignatureGenerator.CreateForECDsa((ECDsa)Mid.Key),
            DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1), [1]);
        var files = Write(new Layout(certificate.ExportCertificatePem(), "", Mid.Pem));
        const string cause = "its key is Ed25519, which .NET cannot use for TLS: issue a certificate with an ECDSA or RSA key";
        Assert.EndsWith(cause, Assert.Throws<SettingException>(() => Read(files)).Message);
        Assert.EndsWith(cause, Assert.Throws<CliException>(files.Options).Message);
    }
}
