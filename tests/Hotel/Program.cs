// An Akka.NET application with the settings of a large cluster: Cluster Bootstrap, TLS, Hyperion and its own frame size.
// Contacts lists the endpoints that its discovery returns, and Notes names the file in which its actors note their starts and stops.
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Discovery.Config.Hosting;
using Akka.Hosting;
using Akka.Management.Cluster.Bootstrap;
using Akka.Remote.Hosting;
using AkkaPaxos;
using AkkaPaxos.Hosting;
using Hotel;

const string Hocon = """
    akka.remote.dot-netty.tcp.maximum-frame-size = 256000b
    akka.actor.serializers.hyperion = "Akka.Serialization.HyperionSerializer, Akka.Serialization.Hyperion"
    akka.actor.serialization-bindings { "System.Object" = hyperion }
    """;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "))
    .AddFilter("Microsoft", LogLevel.Warning).AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.None);
var settings = builder.Configuration;
var remoting = settings.GetSection("Remoting").Get<RemoteOptions>()!;
remoting.EnableSsl = true;
remoting.Ssl = new() { SuppressValidation = true, X509Certificate = SelfSigned() };
var contacts = settings["Contacts"]!.Split(',');
var ownContact = contacts.Select(IPEndPoint.Parse).Single(contact => $"{contact.Address}" == remoting.HostName);
var notes = new Notes(settings["Notes"]!, remoting.HostName!);

builder.Services.AddAkka("hotel", akka => akka
    .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
    .AddHocon(Hocon, HoconAddMode.Prepend)
    .WithRemoting(remoting)
    .WithClustering()
    .WithAkkaClusterReadinessCheck()
    .WithClusterBootstrap(bootstrap =>
    {
        bootstrap.ContactPointDiscovery.ServiceName = "hotel";
        bootstrap.ContactPointDiscovery.RequiredContactPointsNr = 3;
        bootstrap.ContactPoint.FilterOnFallbackPort = false;
    }, autoStart: false)
    .AddStartup((system, _) => ContactPoint.StartAsync(system, ownContact))
    .WithConfigDiscovery(discovery => discovery.Services.Add(new() { Name = "hotel", Endpoints = contacts }))
    .WithShardRegion<Visit>("rooms", room => Worker.Of(notes, $"room-{room}"), new OnePerShard(),
        new() { StateStoreMode = StateStoreMode.DData, ShouldPassivateIdleEntities = false })
    .WithShardedDaemonProcess<Notes>("cleaners", 3, (_, _, _) => number => Worker.Of(notes, $"cleaner-{number}"))
    .WithSingleton<Worker>("manager", Worker.Of(notes, "manager")));

var paxos = builder.AddPaxos().AddStateMachine<Bookings>(options => options.Replicas = 3);
if (settings.GetValue("Leases", true)) paxos.AddLeases();

var app = builder.Build();
app.MapPaxos();
app.MapHealthChecks("/readyz");
app.MapPost("/book", (IReplicated<Bookings> bookings, int bytes) => bookings.SubmitAsync(new Book(new string('x', bytes))));
app.MapPost("/backup", (ActorSystem system, string file) => PaxosBackup.SaveToFileAsync(system, file));
app.MapPost("/visit", (IRequiredActor<Visit> rooms, int count) =>
{
    for (var room = 0; room < count; room++) rooms.ActorRef.Tell(new Visit($"{room}"));
});
return await app.RunWithPaxosCommandsAsync(args);

static X509Certificate2 SelfSigned()
{
    using var key = RSA.Create(2048);
    using var signed = new CertificateRequest("CN=hotel", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
        .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    return X509CertificateLoader.LoadPkcs12(signed.Export(X509ContentType.Pfx), null);
}
