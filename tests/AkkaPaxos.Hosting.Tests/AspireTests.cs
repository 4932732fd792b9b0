using System.Text.RegularExpressions;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>The application model of <c>AddPaxosCluster</c>, without Aspire's orchestrator.</summary>
public sealed class AspireTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public sealed record Increment : ICommand<int>;

    public sealed class Tally : ReplicatedEntity
    {
        public Tally()
        {
            var count = Value<int>("count");
            Command<Increment, int>((_, _) => ++count.Value);
        }
    }

    private static string Seats => Repository.PathOf("samples", "Seats", "Seats.csproj");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Each_instance_has_its_own_port_id_and_directory_and_knows_the_others()
    {
        var builder = NewBuilder();
        var instances = builder.AddPaxosCluster("seats", Seats, cluster => (cluster.Instances, cluster.FirstPort) = (5, 4201));

        Assert.Equal(5, builder.Resources.OfType<DotnetProjectResource>().Count());
        for (var id = 1; id <= 5; id++)
        {
            var resource = instances[id - 1].Resource;
            var endpoints = resource.Annotations.OfType<EndpointAnnotation>().ToDictionary(endpoint => endpoint.Name);
            Assert.Equal($"seats-{id}", resource.Name);
            Assert.Null(endpoints["http"].Port);
            Assert.Equal(4200 + id, endpoints["akka"].Port);
            Assert.False(endpoints["akka"].IsExplicitlyProxied);
            Assert.Single(resource.Annotations.OfType<HealthCheckAnnotation>());

            var settings = await SettingsOfAsync(instances[id - 1]);
            Assert.Equal($"{id}", settings["AkkaPaxos:NodeId"]);
            Assert.Equal($"{4200 + id}", settings["Akka:Remote:DotNetty:Tcp:Port"]);
            Assert.Equal(Path.Combine(builder.AppHostDirectory, "data", resource.Name), settings["AkkaPaxos:DataDirectory"]);
            Assert.Equal("true", settings["AkkaPaxos:Placement:Bootstrap"]);
            Assert.Equal("127.0.0.1:4205", settings["AkkaPaxos:Members:5"]);
            Assert.Equal("akka.tcp://akkapaxos@127.0.0.1:4201", settings["Akka:Cluster:SeedNodes:0"]);
        }
    }

    [Theory]
    [InlineData(0, 4201, "second: Instances is 0; set it to 1 to 9")]
    [InlineData(3, 65_000, "second: FirstPort is 65000; set it to 1 to 64533")]
    [InlineData(3, 4055, "second: first-3 already has port 4055; set another FirstPort")]
    public void Wrong_options_are_refused(int instances, int port, string message)
    {
        var builder = NewBuilder();
        builder.AddPaxosCluster("first", Seats);

        var error = Assert.Throws<ArgumentException>(() =>
            builder.AddPaxosCluster("second", Seats, cluster => (cluster.Instances, cluster.FirstPort) = (instances, port)));
        Assert.Equal(message, error.Message);
    }

    [Fact]
    public void Publishing_is_refused() => Assert.Throws<NotSupportedException>(() =>
        NewBuilder("--operation", "publish", "--publisher", "manifest").AddPaxosCluster("seats", Seats));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Cost", "full")]
    public async Task Nodes_with_its_settings_form_one_cluster(bool isPlaced)
    {
        var ports = Ports.Free(3);
        List<IHost> hosts = [];
        try
        {
            foreach (var instance in NewBuilder().AddPaxosCluster("seats", Seats, cluster => cluster.DataDirectory = _folder))
            {
                var service = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
                service.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
                {
                    ["AkkaPaxos:Members:4"] = "must be discarded",
                    ["Akka:Cluster:SeedNodes:3"] = "must be discarded",
                });
                // Free ports are not consecutive.
                service.Configuration.AddInMemoryCollection((await SettingsOfAsync(instance)).Select(setting =>
                    new KeyValuePair<string, string?>(setting.Key,
                        Regex.Replace(setting.Value, "405[345]$", port => $"{ports[int.Parse(port.Value) - 4053]}"))));
                if (isPlaced) service.AddPaxos().AddEntities<Tally>(options => options.Groups = 2);
                else service.AddPaxos().AddEntities<Tally>("tallies", groups: 2);
                hosts.Add(service.Build());
            }
            await Task.WhenAll(hosts.Select(host => host.StartAsync()));

            for (var i = 0; i < hosts.Count; i++)
                Assert.Equal(i + 1, await hosts[i].Services.GetRequiredService<IReplicatedEntities<Tally>>()["one"]
                    .SubmitAsync(new Increment(), new CommandOptions { Timeout = TimeSpan.FromMinutes(1) }));
        }
        finally
        {
            await Task.WhenAll(hosts.Select(host => host.StopAsync()));
            hosts.ForEach(host => host.Dispose());
        }
    }

    private static IDistributedApplicationBuilder NewBuilder(params string[] args) =>
        DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = args, DisableDashboard = true });

    // Aspire's own callbacks come first, and need the orchestrator.
    private static async Task<Dictionary<string, string>> SettingsOfAsync(IResourceBuilder<DotnetProjectResource> instance)
    {
        var context = new EnvironmentCallbackContext(instance.ApplicationBuilder.ExecutionContext, instance.Resource);
        await instance.Resource.Annotations.OfType<EnvironmentCallbackAnnotation>().Last().Callback(context);
        return context.EnvironmentVariables.ToDictionary(variable => variable.Key.Replace("__", ":"), variable => $"{variable.Value}");
    }
}
