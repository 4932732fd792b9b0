using AkkaPaxos.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The tests of inspection, export and parked work, on a type that was regrouped twice.</summary>
[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class RegroupedEntityCommandTests(RegroupedEntityCommandTests.RegroupedService service)
    : EntityCommandTests(service), IClassFixture<RegroupedEntityCommandTests.RegroupedService>
{
    public sealed class RegroupedService : Service
    {
        private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
        private readonly int _port = Ports.Free(1)[0];

        protected override string[] Settings =>
        [
            "Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", $"Akka:Remote:DotNetty:Tcp:Port={_port}", "AkkaPaxos:LinksPort=0",
            "AkkaPaxos:NodeId=1", $"AkkaPaxos:Members:1=127.0.0.1:{_port}", "AkkaPaxos:Placement:Replicas=1",
            $"AkkaPaxos:DataDirectory={_folder}", "AkkaPaxos:CallTimeout=15s", "AkkaPaxos:Placement:Bootstrap=true",
            $"Akka:Cluster:SeedNodes:0=akka.tcp://akkapaxos@127.0.0.1:{_port}",
        ];

        protected override PaxosBuilder AddGuests(PaxosBuilder paxos) =>
            paxos.AddEntities<Guest>(options => (options.Name, options.Groups, options.Replicas) = ("guests", 3, 1));

        public override async Task InitializeAsync()
        {
            await base.InitializeAsync();
            var placement = App.Services.GetRequiredService<PaxosPlacement>();
            foreach (var groups in (int[])[2, 3])
            {
                await Eventually.Holds(async () =>
                    await Record.ExceptionAsync(() => placement.PlanRegroupingAsync("guests", groups)) is null);
                await placement.RegroupAsync("guests", groups);
            }
        }

        public override async Task DisposeAsync()
        {
            await base.DisposeAsync();
            Directory.Delete(_folder, recursive: true);
        }
    }
}
