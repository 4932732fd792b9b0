using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit;
using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Wire;
using Google.Protobuf;
using Proto = AkkaPaxos.Wire.Proto;

namespace AkkaPaxos.Tests;

/// <summary>Direct links between two actor systems on this machine, and with who is none of ours.</summary>
public sealed class LinksTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan InTime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan AMoment = TimeSpan.FromMilliseconds(200);
    private readonly List<ActorSystem> _systems = [];
    private readonly List<LinkHub> _hubs = [];

    private static LinkSettings Settings => new(true, "127.0.0.1", 0, 4 << 20, 1 << 20);

    private static Accept OfBytes(int bytes, long slot = 1) =>
        new(new PValue(new Ballot(1, new NodeId(1)), slot, Value.Batch([new Command(1, slot, 1, new byte[bytes])])));

    private (ExtendedActorSystem System, LinkHub Hub) Node(int number, string more = "", LinkSettings? settings = null)
    {
        var config = ConfigurationFactory.ParseString(more + """
            akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """).WithFallback(PaxosSettings.DefaultConfig());
        var system = (ExtendedActorSystem)ActorSystem.Create("links", config);
        _systems.Add(system);
        var hub = new LinkHub(system, number, settings ?? Settings);
        _hubs.Add(hub);
        hub.Open();
        return (system, hub);
    }

    private Task Until(Func<bool> condition) =>
        AwaitConditionAsync(() => Task.FromResult(condition()), InTime, TimeSpan.FromMilliseconds(20));

    private static string AddressOf(ActorSystem system) => $"{((ExtendedActorSystem)system).Provider.DefaultAddress}";

    /// <summary>Two that know each other; the first one is connected to the second one.</summary>
    private async Task<(ExtendedActorSystem One, ExtendedActorSystem Two, LinkPeer ToTwo)> Pair(string more = "")
    {
        var (one, oneHub) = Node(1, more);
        var (two, twoHub) = Node(2, more);
        twoHub.Node(AddressOf(one));
        var peer = oneHub.Node(AddressOf(two));
        _ = oneHub.Connect(peer, twoHub.Port);
        await Until(() => peer.IsConnected);
        return (one, two, peer);
    }

    private TestProbe Probe(ActorSystem system, string name) => CreateTestProbe(system, name);

    // What TestKit names a probe in another system: /system/..., where links do not deliver; so an actor of ours passes on.
    private sealed class PassOn(IActorRef to) : ReceiveActor
    {
        protected override bool AroundReceive(Receive receive, object message)
        {
            to.Forward(message);
            return true;
        }
    }

    private static void Door(ActorSystem system, string name, IActorRef to) => system.ActorOf(Props.Create(typeof(PassOn), to), name);

    protected override void AfterAll()
    {
        foreach (var hub in _hubs) hub.Dispose();
        foreach (var system in _systems) system.Terminate().Wait(InTime);
        base.AfterAll();
    }

    [Fact]
    public async Task One_offer_links_both_nodes_and_a_peer_that_stops_is_reported_lost()
    {
        var ((one, oneHub), (two, twoHub)) = (Node(1), Node(2));
        var (toTwo, toOne) = (oneHub.Node(AddressOf(two)), twoHub.Node(AddressOf(one)));
        var lost = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        oneHub.PeerLost += address => lost.TrySetResult(address);
        await StartFinder(one, oneHub, toTwo);
        await StartFinder(two, twoHub, toOne);

        one.EventStream.Publish(new LinkOffered(AddressOf(two), twoHub.Port));
        await Until(() => toTwo.IsConnected && toOne.IsConnected);
        Assert.False(lost.Task.IsCompleted);

        twoHub.Dispose();
        Assert.Equal(AddressOf(two), await lost.Task.WaitAsync(InTime));

        static Task StartFinder(ActorSystem system, LinkHub hub, LinkPeer peer)
        {
            var finder = system.ActorOf(Props.Create(typeof(LinkFinder), hub));
            finder.Tell(new LinkFinder.Seek(peer, "/user/nobody"));
            return finder.Ask(new Identify(0), InTime);
        }
    }

    [Fact]
    public async Task A_former_member_is_called_only_while_another_group_has_it()
    {
        var (system, hub) = Node(1);
        var (first, second) = (Probe(system, "first"), Probe(system, "second"));
        Door(system, "first", first.Ref);
        Door(system, "second", second.Ref);
        var peer = hub.Node(AddressOf(system));
        var finder = system.ActorOf(Props.Create(typeof(LinkFinder), hub));
        finder.Tell(new LinkFinder.SeekMembers([peer], "/user/first"));
        finder.Tell(new LinkFinder.SeekMembers([peer], "/user/second"));

        foreach (var (group, probe) in new[] { ("first", first), ("second", second) })
        {
            await probe.ExpectMsgAsync<FindLink>(InTime);
            await probe.ExpectMsgAsync<FindLink>(InTime);
            finder.Tell(new LinkFinder.SeekMembers([], $"/user/{group}"));
            await finder.Ask(new Identify(0), InTime);
            foreach (var (name, asked) in new[] { ("first", first), ("second", second) })
            {
                system.ActorSelection($"/user/{name}").Tell("removed");
                await asked.FishForMessageAsync(message => message is string, InTime);
            }
            await probe.ExpectNoMsgAsync(2 * AMoment);
        }
    }

    [Fact]
    public async Task Messages_go_directly_and_so_do_answers_to_their_sender()
    {
        var (one, two, peer) = await Pair();
        var (here, there, otherwise) = (Probe(one, "here"), Probe(two, "there"), CreateTestProbe());
        Door(two, "door", there.Ref);
        var asker = one.ActorOf(Props.Create(typeof(PassOn), here.Ref), "asker");
        peer.Actor("/user/door", otherwise.Ref).Tell(new Prepare(new Ballot(4, new NodeId(1)), 9), asker);
        await there.ExpectMsgAsync(new Prepare(new Ballot(4, new NodeId(1)), 9), InTime);
        Assert.Equal(AddressOf(one), $"{there.LastSender.Path.Address}");
        Assert.Equal(asker.Path.ToStringWithoutAddress(), there.LastSender.Path.ToStringWithoutAddress());
        Assert.Equal(asker.Path.Uid, there.LastSender.Path.Uid);
        there.LastSender.Tell(new CatchUp(7), ActorRefs.NoSender); // the second one is not connected to the first: by remoting
        await here.ExpectMsgAsync(new CatchUp(7), InTime);
        await otherwise.ExpectNoMsgAsync(AMoment);
        // The same sender is the same reference: what it asked is found by it again.
        var first = there.LastSender;
        peer.Actor("/user/door", otherwise.Ref).Tell(new CatchUp(8), asker);
        await there.ExpectMsgAsync(new CatchUp(8), InTime);
        Assert.Same(first, there.LastSender);
        // Large and small ones, in any number, each as it was.
        for (var slot = 1; slot <= 200; slot++)
            peer.Actor("/user/door").Tell(OfBytes(slot % 10 == 0 ? 40_000 : slot, slot), ActorRefs.NoSender);
        var came = new List<long>();
        while (came.Count < 200)
        {
            var accept = (Accept)await there.ReceiveOneAsync(InTime);
            Assert.Equal(OfBytes(accept.PValue.Slot % 10 == 0 ? 40_000 : (int)accept.PValue.Slot, accept.PValue.Slot), accept);
            came.Add(accept.PValue.Slot);
        }
        Assert.Equal(Enumerable.Range(1, 200).Select(s => (long)s), came.Order());
        Assert.True(there.LastSender.IsNobody());
    }

    [Fact]
    public async Task A_client_is_answered_on_the_connection_that_it_made()
    {
        var (node, hub) = Node(1);
        var there = Probe(node, "there");
        Door(node, "door", there.Ref);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, hub.Port);
        var stream = client.GetStream();
        // where remoting reaches nobody
        await Introduce(stream, new Proto.LinkHello { From = "akka.tcp://client@127.0.0.1:9", To = AddressOf(node) });
        await Introduction(stream);
        await stream.WriteAsync(Frame("CatchUp/1", "/user/door", "/user/session#42"));
        await there.ExpectMsgAsync(new CatchUp(5), InTime);
        there.LastSender.Tell(new CatchUp(6), ActorRefs.NoSender);
        var body = new byte[200];
        var length = await stream.ReadAsync(body).AsTask().WaitAsync(InTime);
        Assert.Contains("/user/session#42", Encoding.UTF8.GetString(body, 0, length));
    }

    private sealed class Parent(IActorRef to) : UntypedActor
    {
        protected override void PreStart()
        {
            Context.ActorOf(Props.Create(typeof(PassOn), to), "door");
            to.Tell("begun");
        }

        protected override void OnReceive(object message)
        {
        }
    }

    [Fact]
    public async Task Who_starts_again_by_the_same_name_gets_what_is_for_it_and_for_its_children()
    {
        var (_, two, peer) = await Pair();
        var there = Probe(two, "there");
        for (var start = 1; start <= 3; start++)
        {
            var parent = two.ActorOf(Props.Create(typeof(Parent), there.Ref), "house");
            await there.ExpectMsgAsync("begun", InTime);
            peer.Actor("/user/house/door").Tell(new CatchUp(start), ActorRefs.NoSender);
            await there.ExpectMsgAsync(new CatchUp(start), InTime);
            Assert.True(await parent.GracefulStop(InTime));
            await Eventually.Holds(() => two.Guardian.GetChild(["house"]).IsNobody()); // who watched it is told before its name is free
        }
    }

    /// <summary>As when a replica passes on to the leader's what it was asked itself, a change of members for one.</summary>
    [Fact]
    public async Task Who_waits_for_an_answer_gets_it_from_whom_his_question_was_passed_on_to()
    {
        var (one, two, peer) = await Pair();
        var back = _hubs[1].Node(AddressOf(one));
        _ = _hubs[1].Connect(back, _hubs[0].Port);
        await Until(() => back.IsConnected);
        var there = Probe(two, "there");
        Door(two, "door", there.Ref);
        var asked = one.ActorOf(Props.Create(typeof(PassOn), peer.Actor("/user/door")), "asked");
        var answer = asked.Ask<CatchUp>(new CatchUp(1), InTime);
        await there.ExpectMsgAsync(new CatchUp(1), InTime);
        there.LastSender.Tell(new CatchUp(2), ActorRefs.NoSender);
        Assert.Equal(new CatchUp(2), await answer);
        Assert.True(back.IsConnected);
    }

    [Fact]
    public async Task No_way_leads_to_the_systems_own_actors()
    {
        var (_, two, peer) = await Pair();
        var there = Probe(two, "there"); // TestKit has it in /system
        Door(two, "door", there.Ref);
        peer.Actor($"/user/..{there.Ref.Path.ToStringWithoutAddress()}").Tell(new CatchUp(1), ActorRefs.NoSender);
        peer.Actor("/user/door").Tell(new CatchUp(2), ActorRefs.NoSender);
        await there.ExpectMsgAsync(new CatchUp(2), InTime);
    }

    public sealed record Parcel(string Text, IActorRef? ReplyTo = null);

    public sealed record Unwritable
    {
        public int Answer => throw new NotSupportedException();
    }

    public sealed class Unreadable
    {
        public Unreadable(int value) => ArgumentOutOfRangeException.ThrowIfZero(value);
    }

    private const string RolePath = "/user/paxos/door";

    private async Task<(ExtendedActorSystem One, TestProbe Role, LinkPeer ToTwo)> PairWithRole()
    {
        var (one, two, peer) = await Pair();
        var role = Probe(two, "role");
        two.ActorOf(Props.Create(typeof(Parent), role.Ref), "paxos");
        await role.ExpectMsgAsync("begun", InTime);
        return (one, role, peer);
    }

    [Fact]
    public async Task Custom_messages_of_any_size_reach_a_role_in_order_and_their_sender_can_be_watched()
    {
        var (one, role, peer) = await PairWithRole();
        var sender = one.ActorOf(Props.Create(typeof(PassOn), TestActor), "sender");
        var parcels = Enumerable.Range(0, 20).Select(i => new Parcel(new('x', i % 2 == 0 ? 40_000 : i), sender)).ToList();

        foreach (var parcel in parcels) peer.Actor(RolePath, otherwise: ActorRefs.Nobody).Tell(parcel, sender);

        foreach (var parcel in parcels)
        {
            var received = await role.ExpectMsgAsync<Parcel>(InTime);
            Assert.Equal((parcel.Text, role.LastSender), (received.Text, received.ReplyTo));
        }
        var watched = await role.WatchAsync(role.LastSender);
        one.Stop(sender);
        await role.ExpectTerminatedAsync(watched, InTime);
    }

    [Fact]
    public async Task Remoting_takes_what_is_for_Akka_and_what_it_must_refuse()
    {
        var (_, _, peer) = await PairWithRole();

        foreach (var message in (object[])[new Unwritable(), new Parcel(new('x', Settings.MaxFrameBytes)), new Identify(1), Kill.Instance])
            Assert.False(peer.TrySend(RolePath, message, ActorRefs.NoSender), $"{message.GetType()}");
    }

    [Fact]
    public async Task A_custom_message_that_cannot_be_read_does_not_cost_the_next_one()
    {
        var (_, role, peer) = await PairWithRole();

        Assert.True(peer.TrySend(RolePath, new Unreadable(1), ActorRefs.NoSender));
        Assert.True(peer.TrySend(RolePath, new Parcel("next"), ActorRefs.NoSender));

        await role.ExpectMsgAsync(new Parcel("next"), InTime);
        Assert.True(peer.IsConnected);
    }

    // Otherwise a node of 1.4.0 would send them by remoting.
    [Fact]
    public async Task A_member_is_told_that_the_link_takes_custom_messages()
    {
        var (one, two, _) = await Pair();
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, _hubs[1].Port);

        await Introduce(socket.GetStream(), new Proto.LinkHello { From = AddressOf(one), To = AddressOf(two), Node = 1 });

        var welcome = Proto.LinkWelcome.Parser.ParseFrom(await Introduction(socket.GetStream()));
        Assert.Equal(("", true), (welcome.Problem, welcome.TakesCustom));
    }

    [Fact]
    public async Task Without_a_connection_and_for_what_is_not_ours_remoting_is_the_way()
    {
        var (_, two, peer) = await Pair();
        var (there, otherwise) = (Probe(two, "there"), CreateTestProbe());
        Door(two, "door", there.Ref);
        var door = peer.Actor("/user/door", otherwise.Ref);
        door.Tell("a text", ActorRefs.NoSender);
        await otherwise.ExpectMsgAsync("a text", InTime);
        door.Tell(new LinkAt(1), ActorRefs.NoSender);
        await there.ExpectMsgAsync(new LinkAt(1), InTime);
        _hubs[1].Dispose();
        await Until(() => !peer.IsConnected);
        door.Tell(new LinkAt(2), ActorRefs.NoSender);
        await otherwise.ExpectMsgAsync(new LinkAt(2), InTime);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Only_a_member_may_exceed_the_frame_size_of_the_receiver(bool isMember)
    {
        var (sender, hub) = Node(isMember ? 1 : 0);
        var (receiver, limited) = Node(2, settings: Settings with { MaxFrameBytes = 100_000 });
        limited.Node(AddressOf(sender));
        var (peer, probe) = (hub.Node(AddressOf(receiver)), CreateTestProbe(receiver));
        receiver.ActorOf(Akka.TestKit.TestActors.ForwardActor.Props(probe), "acceptor");
        var link = hub.Connect(peer, limited.Port);
        await Until(() => peer.IsConnected);

        peer.Actor("/user/acceptor").Tell(OfBytes(200_000), ActorRefs.NoSender);

        if (isMember) await probe.ExpectMsgAsync<Accept>(InTime);
        else Assert.True(await link.WaitAsync(InTime) && !probe.HasMessages);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Large_messages_by_remoting_are_limited_only_if_a_link_has_ended(bool hadLink)
    {
        var (_, _, peer) = await Pair();
        _hubs[1].Dispose();
        await Until(() => !peer.IsConnected);
        if (!hadLink) peer = _hubs[0].Node("akka.tcp://links@127.0.0.1:9");
        var large = OfBytes(1 << 20);

        var byRemoting = Enumerable.Range(0, 1000).Count(_ => !peer.TrySend("/user/door", large, ActorRefs.NoSender));

        Assert.InRange(byRemoting, hadLink ? 2 : 1000, hadLink ? 100 : 1000);
        Assert.False(peer.TrySend("/user/door", OfBytes(100), ActorRefs.NoSender));
    }

    [Fact]
    public async Task Votes_and_heartbeats_do_not_wait_behind_values_that_the_peer_does_not_take()
    {
        var (_, hub) = Node(1);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        const string Address = "akka.tcp://links@127.0.0.1:9";
        var peer = hub.Node(Address);
        _ = hub.Connect(peer, ((IPEndPoint)listener.LocalEndpoint).Port);
        using var small = await Welcome(listener);
        using var large = await Welcome(listener);
        await Until(() => peer.IsConnected);

        var acceptor = peer.Actor("/user/acceptor");
        for (var i = 0; i < 100; i++) acceptor.Tell(OfBytes(300_000, i + 1), ActorRefs.NoSender); // nobody reads them
        for (var round = 1; round <= 50; round++) acceptor.Tell(new Heartbeat(new Ballot(round, new NodeId(1))), ActorRefs.NoSender);
        var bytes = new byte[1 << 16];
        var text = new StringBuilder();
        var stream = small.GetStream();
        while (text.ToString().Split("Heartbeat/1").Length <= 50)
            text.Append(Encoding.Latin1.GetString(bytes, 0, await stream.ReadAsync(bytes).AsTask().WaitAsync(InTime)));

        // What waits for the large one is bounded: by the limit, and by what the system's buffers hold.
        var drained = 0L;
        var rest = large.GetStream();
        while (true)
        {
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            try
            {
                drained += await rest.ReadAsync(bytes, patience.Token);
            }
            catch (OperationCanceledException)
            {
                break;
            }
        }
        Assert.InRange(drained, 300_000, 25_000_000); // of 30 MB
    }

    [Fact]
    public async Task A_large_value_that_still_waits_is_not_taken_twice()
    {
        using var stuck = new StuckStream();
        using var connection = new LinkConnection(stuck, 10 << 20);
        var value = new object();
        var form = new WireForm(new Proto.CatchUp { FromSlot = 5 });
        Assert.Equal(Sending.Sent, connection.Send(form, "CatchUp/1", "/user/a", "", value));
        Assert.Equal(Sending.Dropped, connection.Send(form, "CatchUp/1", "/user/a", "", value));
        stuck.Go.SetResult();
        await Until(() => connection.Send(form, "CatchUp/1", "/user/a", "", value) == Sending.Sent);
        connection.Close("enough");
        Assert.Equal(Sending.Closed, connection.Send(form, "CatchUp/1", "/user/a", "", null));
        Assert.Equal("enough", await connection.Closed);
    }

    // ---- who is none of ours ----

    private static readonly (string What, byte[] Bytes)[] Garbage =
    [
        ("another protocol", "GET / HTTP/1.1\r\n\r\n"u8.ToArray()),
        ("another version", "AKPXLNK\u0007"u8.ToArray()),
        ("a frame of 2 GiB", [.. "AKPXLNK\u0001"u8, 0xff, 0xff, 0xff, 0x7f]),
        ("an introduction that is none", [.. "AKPXLNK\u0001"u8, 3, 0, 0, 0, 0xff, 0xff, 0xff]),
        ("nothing", []),
    ];

    [Fact]
    public async Task What_is_no_link_is_closed_and_nothing_else_is_touched()
    {
        var (_, two, peer) = await Pair();
        foreach (var (what, bytes) in Garbage)
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPAddress.Loopback, _hubs[1].Port);
            if (bytes.Length > 0) await socket.GetStream().WriteAsync(bytes);
            Assert.True(await IsClosed(socket), what); // who says nothing too, after a while
        }
        await StillWorks(two, peer);
    }

    private static async Task<bool> IsClosed(TcpClient socket)
    {
        try
        {
            return await socket.GetStream().ReadAsync(new byte[100]).AsTask().WaitAsync(InTime) == 0;
        }
        catch (IOException)
        {
            return true; // by a reset
        }
    }

    [Theory]
    [InlineData("akka.tcp://links@127.0.0.1:1", 3, "is not a member known to node 1")]
    [InlineData("nonsense", 0, "not an address")]
    public async Task A_stranger_is_refused_with_the_reason(string from, int node, string reason)
    {
        var (system, hub) = Node(1);
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, hub.Port);
        await Introduce(socket.GetStream(), new Proto.LinkHello { From = from, To = AddressOf(system), Node = node });
        var welcome = await Introduction(socket.GetStream());
        Assert.Contains(reason, Proto.LinkWelcome.Parser.ParseFrom(welcome).Problem);
        Assert.Equal(0, await socket.GetStream().ReadAsync(new byte[100]).AsTask().WaitAsync(InTime));
    }

    [Fact]
    public async Task Who_looks_for_another_node_is_refused()
    {
        await Pair();
        var elsewhere = _hubs[0].Node("akka.tcp://links@127.0.0.1:9");
        await _hubs[0].Connect(elsewhere, _hubs[1].Port).WaitAsync(InTime);
        Assert.False(elsewhere.IsConnected);
    }

    [Fact]
    public async Task A_message_that_may_not_come_ends_its_connection_alone()
    {
        var (_, two, peer) = await Pair();
        foreach (var (manifest, target) in ((string, string)[])
        [
            ("NoSuch/1", "/user/door"),
            ("AcceptorPromised/2", "/user/door"), // what stays on disk does not travel
            ("CatchUp/1", "/system/log1"),
            ("CatchUp/1", ""),
            (CustomMessages.Manifest, RolePath), // only members send these
        ])
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPAddress.Loopback, _hubs[1].Port);
            var stream = socket.GetStream();
            await Introduce(stream, new Proto.LinkHello { From = "akka.tcp://client@127.0.0.1:9", To = AddressOf(two) });
            Assert.Equal("", Proto.LinkWelcome.Parser.ParseFrom(await Introduction(stream)).Problem);
            await stream.WriteAsync(Frame(manifest, target, ""));
            Assert.True(await IsClosed(socket), $"{manifest} to {target}");
        }
        await StillWorks(two, peer);
    }

    private static byte[] Frame(string manifest, string target, string sender)
    {
        var frame = new ArrayBufferWriter<byte>();
        var form = new WireForm(new Proto.CatchUp { FromSlot = 5 });
        LinkFrame.Write(frame, LinkFrame.SizeOf(form.Size, manifest, target, sender), form, manifest, target, sender);
        return frame.WrittenSpan.ToArray();
    }

    [Fact]
    public void A_body_that_ends_too_soon_is_an_error_at_every_length()
    {
        var form = new Proto.CatchUp { FromSlot = 5 };
        var body = Frame("CatchUp/1", "/user/a", "/user/b")[LinkFrame.LengthBytes..];
        for (var length = 0; length < body.Length - form.CalculateSize(); length++)
            Assert.Throws<LinkProtocolException>(() => LinkFrame.Split(body.AsSpan(0, length), out _, out _, out _, out _));
        LinkFrame.Split(body, out var manifest, out var target, out var sender, out var message);
        Assert.Equal(("CatchUp/1", "/user/a", "/user/b"),
            (Encoding.UTF8.GetString(manifest), Encoding.UTF8.GetString(target), Encoding.UTF8.GetString(sender)));
        Assert.Equal(form, Proto.CatchUp.Parser.ParseFrom(message));
    }

    // ---- TLS ----

    [Fact]
    public async Task With_TLS_messages_go_and_a_stranger_without_the_certificate_does_not_come_in()
    {
        var file = Path.Combine(Directory.CreateTempSubdirectory("akkapaxos-links-").FullName, "node.pem");
        using (var key = ECDsa.Create(ECCurve.NamedCurves.nistP256))
        {
            var request = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256);
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
            using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
            await File.WriteAllTextAsync(file, $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
            await File.WriteAllBytesAsync($"{file}.pfx", certificate.Export(X509ContentType.Pkcs12, "secret"));
        }
        var (_, two, peer) = await Pair($$"""
            akkapaxos.tls { certificate = "{{file}}", authority = "{{file}}" }
            akka.remote.dot-netty.tcp.transport-class = "AkkaPaxos.Links.TlsTransport, AkkaPaxos"

            """);
        await StillWorks(two, peer);
        var (_, plainHub) = Node(1);
        var stranger = plainHub.Node(AddressOf(two));
        await plainHub.Connect(stranger, _hubs[1].Port).WaitAsync(InTime);
        Assert.False(stranger.IsConnected);
        await StillWorks(two, peer);
        var wrong = Assert.Throws<Hocon.SettingException>(() => Node(1,
            $"akka.remote.dot-netty.tcp {{ enable-ssl = on, ssl.certificate {{ path = \"{file}.pfx\", password = secret }} }}\n"));
        Assert.Contains("akkapaxos.tls", wrong.Message);
    }

    [Fact]
    public void A_port_in_use_is_named_with_its_key()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        var e = Assert.Throws<Hocon.SettingException>(() => Node(1, settings: Settings with { Port = port }));
        Assert.StartsWith($"akkapaxos.links-port = {port}: cannot listen", e.Message);
        Assert.NotEqual(port, Node(1, settings: Settings with { Port = port, TakesOtherPort = true }).Hub.Port);
    }

    [Theory]
    [InlineData("", "akka.tcp://a@10.0.0.1:4053", true, 5053)]
    [InlineData("", "akka.tcp://a@10.0.0.1:65000", true, 64000)]
    [InlineData("akkapaxos.links-port = 0", "akka.tcp://a@10.0.0.1:4053", true, 0)]
    [InlineData("akkapaxos.links = akka", "akka.tcp://a@10.0.0.1:4053", false, 5053)]
    [InlineData("akka.remote.dot-netty.tcp.enable-ssl = on", "akka.tcp://a@10.0.0.1:4053", false, 5053)]
    [InlineData("", "akka://a", false, 0)]
    public void Links_are_direct_where_nothing_speaks_against_it(string config, string address, bool isDirect, int port)
    {
        var settings = LinkSettings.Read(ConfigurationFactory.ParseString(config).WithFallback(PaxosSettings.DefaultConfig()), address, 1);
        Assert.Equal((isDirect, port), (settings.IsDirect, settings.Port));
    }

    [Fact]
    public async Task A_port_that_stays_closed_is_named_once()
    {
        var (one, hub) = Node(1);
        one.EventStream.SetLogLevel(LogLevel.InfoLevel);
        var log = CreateTestProbe(one);
        one.EventStream.Subscribe(log.Ref, typeof(Info));
        var (peer, closed) = (hub.Node("akka.tcp://links@127.0.0.1:9"), Ports.Free());
        for (var i = 0; i < 12; i++) await hub.Connect(peer, closed).WaitAsync(InTime);
        var said = await log.ExpectMsgAsync<Info>(InTime);
        Assert.Contains($"port {closed} for direct links to {peer.Address} is unreachable", $"{said.Message}");
        await log.ExpectNoMsgAsync(AMoment);
    }

    private static int _doors;

    private async Task StillWorks(ActorSystem two, LinkPeer peer)
    {
        var (there, otherwise, name) = (CreateTestProbe(two), CreateTestProbe(), $"still{Interlocked.Increment(ref _doors)}");
        Door(two, name, there.Ref);
        peer.Actor($"/user/{name}", otherwise.Ref).Tell(new CatchUp(3), ActorRefs.NoSender);
        await there.ExpectMsgAsync(new CatchUp(3), InTime);
    }

    private static async Task<TcpClient> Welcome(TcpListener listener)
    {
        var socket = await listener.AcceptTcpClientAsync().WaitAsync(InTime);
        await Introduction(socket.GetStream());
        await Introduce(socket.GetStream(), new Proto.LinkWelcome());
        return socket;
    }

    private static async Task Introduce(Stream stream, IMessage form)
    {
        var bytes = new ArrayBufferWriter<byte>();
        LinkFrame.Introduce(bytes, form);
        await stream.WriteAsync(bytes.WrittenMemory);
    }

    private static async Task<byte[]> Introduction(Stream stream)
    {
        var start = new byte[LinkFrame.Preface.Length + LinkFrame.LengthBytes];
        await stream.ReadExactlyAsync(start).AsTask().WaitAsync(InTime);
        var body = new byte[BinaryPrimitives.ReadInt32LittleEndian(start.AsSpan(LinkFrame.Preface.Length))];
        await stream.ReadExactlyAsync(body).AsTask().WaitAsync(InTime);
        return body;
    }

    /// <summary>Takes what is written to it only when it may go.</summary>
    private sealed class StuckStream : MemoryStream
    {
        public TaskCompletionSource Go { get; } = new();

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            await Go.Task;
    }
}
