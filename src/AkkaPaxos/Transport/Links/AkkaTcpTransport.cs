using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Akka.Serialization;

namespace AkkaPaxos.Links;

/// <summary>Akka.Remote's TCP transport, except that a failed TLS handshake ends only its own connection.</summary>
/// <remarks>
/// Akka's transport shuts down the actor system that it was created with if an outbound handshake fails. Nodes and clients keep calling
/// addresses that another program may have by now, and no check in advance can rule that out. So with TLS, the transport is created with
/// an empty actor system whose coordinated shutdown does nothing. It gets the same settings and setups, and validates peers as before.
/// </remarks>
internal sealed class AkkaTcpTransport : Transport
{
    /// <summary>The value of <c>transport-class</c> that selects this transport.</summary>
    public const string ClassName = "AkkaPaxos.Links.AkkaTcpTransport, AkkaPaxos";

    private const string StandInSettings = """
        akka {
          loggers = []
          stdout-loglevel = off
          log-dead-letters = off
          scheduler.tick-duration = 1s
          coordinated-shutdown { terminate-actor-system = off, run-by-actor-system-terminate = off, run-by-clr-shutdown-hook = off }
        }
        """;

    private readonly Transport _tcp;

    /// <summary>The constructor that Akka calls.</summary>
    public AkkaTcpTransport(ActorSystem system, Config config)
    {
        var tcp = Type.GetType("Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote", throwOnError: true)!;
        var owner = RemotingAddress.HasAkkaTls(system.Settings.Config) ? StartStandIn(system) : system;
        _tcp = (Transport)tcp.GetConstructor([typeof(ActorSystem), typeof(Config)])!
            .Invoke(BindingFlags.DoNotWrapExceptions, null, [owner, config], null);
        System = system;
        Config = config;
        SchemeIdentifier = _tcp.SchemeIdentifier;
        MaximumPayloadBytes = _tcp.MaximumPayloadBytes;
    }

    public override bool IsResponsibleFor(Address remote) => _tcp.IsResponsibleFor(remote);

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => _tcp.Listen();

    public override Task<AssociationHandle> Associate(Address remoteAddress) => _tcp.Associate(remoteAddress);

    public override Task<bool> Shutdown() => _tcp.Shutdown();

    // It has the real system's name, which the transport puts into addresses.
    private static ActorSystem StartStandIn(ActorSystem system)
    {
        var config = ConfigurationFactory.ParseString($"{StandInSettings}\nakka.loglevel = {system.Settings.LogLevel}")
            .WithFallback(system.Settings.Config.GetValue("akka.remote").AtKey("remote").Root.AtKey("akka"));
        var setup = system.Settings.Setup.And(BootstrapSetup.Create().WithConfig(config)).And(SerializationSetup.Create(_ => []));
        var standIn = ActorSystem.Create(system.Name, setup);
        system.WhenTerminated.ContinueWith(_ => standIn.Terminate(), TaskScheduler.Default);
        standIn.EventStream.Subscribe(new LogRelay((ExtendedActorSystem)standIn, system.EventStream), typeof(LogEvent));
        return standIn;
    }

    /// <summary>Passes the transport's log on. Each kind of problem is logged once a minute, because connections are retried.</summary>
    private sealed class LogRelay(ExtendedActorSystem standIn, EventStream target) : WatchableRef
    {
        private static readonly TimeSpan RepeatAfter = TimeSpan.FromMinutes(1);

        private readonly HashSet<(Type Source, string Format)> _logged = [];
        private TimeSpan _forgetAt;

        public override ActorPath Path { get; } = standIn.Provider.RootPath / "log-relay";

        public override IActorRefProvider Provider => standIn.Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is LogEvent entry && (entry.LogLevel() < LogLevel.WarningLevel || TryRecord(entry))) target.Publish(entry);
        }

        private bool TryRecord(LogEvent entry)
        {
            var now = standIn.Scheduler.MonotonicClock;
            lock (_logged)
            {
                if (now >= _forgetAt)
                {
                    _logged.Clear();
                    _forgetAt = now + RepeatAfter;
                }
                return _logged.Add((entry.LogClass, entry.Message is LogMessage formatted ? formatted.Format : $"{entry.Message}"));
            }
        }
    }
}
