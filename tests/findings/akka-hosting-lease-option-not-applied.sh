#!/usr/bin/env bash
# Akka.Cluster.Hosting 1.5.74: the split brain resolver and a singleton are given a lease as an option, LeaseImplementation, which has the
# lease's settings and an Apply that writes them.
#
# Expected: the option is applied, as the resolver's own option is that it stands in, and the lease has its settings.
# Instead: Apply is never called, and what the option says is lost. Only its ConfigPath is written down, as the name of a section that has
# to come from elsewhere. Who implements such an option has to offer another call that applies it, and users have to know of that.
# In AkkaPaxos `WithPaxosLease(lease)` applies it (LeaseOptionTests).
#
# Prints one line and exits 0 while that is so, 1 when it has changed.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > finding.csproj <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings><Nullable>annotations</Nullable></PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Akka.Cluster.Hosting" Version="1.5.74" />
    <PackageReference Include="Microsoft.Extensions.Hosting" Version="10.0.0" />
  </ItemGroup>
</Project>
X
cat > Program.cs <<'X'
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

var lease = new LeaseOption();
var builder = Host.CreateApplicationBuilder();
builder.Logging.ClearProviders();
builder.Services.AddAkka("finding", akka => akka
    .AddHocon($"akka.loglevel = OFF, akka.stdout-loglevel = OFF, {LeaseOption.Path}.lease-class = \"{typeof(AlwaysFree).AssemblyQualifiedName}\"", HoconAddMode.Prepend)
    .WithRemoting("127.0.0.1", 0)
    .WithClustering(new ClusterOptions { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease, LeaseName = "who-stays" } })
    .WithSingleton<LeaseOption>("one", Props.Create(() => new One()), new ClusterSingletonOptions { LeaseImplementation = lease }));
using var host = builder.Build();
await host.StartAsync();
var config = host.Services.GetRequiredService<ActorSystem>().Settings.Config;
var named = config.GetString("akka.cluster.split-brain-resolver.lease-majority.lease-implementation");
var isThere = config.HasPath($"{LeaseOption.Path}.color");
await host.StopAsync();
Console.WriteLine($"Akka.Cluster.Hosting 1.5.74: the resolver's lease is named {named}, its option was applied {lease.Applied} times, and the option's setting is {(isThere ? "there" : "not there")}");
return named == LeaseOption.Path && lease.Applied == 0 && !isThere ? 0 : 1;

sealed class LeaseOption : LeaseOptionBase
{
    public const string Path = "my.lease";
    public int Applied { get; private set; }
    public override string ConfigPath => Path;
    public override Type Class => typeof(AlwaysFree);
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        Applied++;
        builder.AddHocon($"{Path}.color = blue", HoconAddMode.Prepend);
    }
}

sealed class AlwaysFree(LeaseSettings settings) : Lease(settings)
{
    public override Task<bool> Acquire() => Task.FromResult(true);
    public override Task<bool> Acquire(Action<Exception>? lost) => Acquire();
    public override Task<bool> Release() => Task.FromResult(true);
    public override bool CheckLease() => true;
}

sealed class One : ReceiveActor;
X
dotnet build -c Release -v q -nologo >build.log 2>&1 || { cat build.log; exit 2; }
dotnet bin/Release/net11.0/finding.dll
