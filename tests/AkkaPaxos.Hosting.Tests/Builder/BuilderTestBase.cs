using Akka.Configuration;
using AkkaPaxos.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests.Builder;

public sealed record Add(int Amount) : ICommand<int>;

public sealed record GetTotal : IQuery<int>;

public sealed class Tally : ReplicatedStateMachine
{
    public Tally(ILogger<Tally> log, ILoggerFactory loggers)
    {
        var (total, audit) = (Value<int>("total"), loggers.CreateLogger("AkkaPaxos.Audit"));
        Command<Add, int>((add, _) =>
        {
            log.LogInformation("adding {Amount}", add.Amount);
            audit.LogInformation("auditing {Amount}", add.Amount);
            return total.Value += add.Amount;
        });
        Query<GetTotal, int>(_ => total.Value);
    }
}

public sealed class Wallet : ReplicatedEntity
{
    public Wallet()
    {
        var total = Value<int>("total");
        Command<Add, int>((add, _) => total.Value += add.Amount);
    }
}

/// <summary>Hosts whose node is added by <c>AddPaxos</c> on their builder.</summary>
public abstract class BuilderTestBase : HostTestBase
{
    protected const string InMemory = "AkkaPaxos:Durability=Memory";

    protected const string MayBootstrap = "AkkaPaxos:Placement:Bootstrap=true";

    protected static readonly CommandOptions Patient = new() { Timeout = InTime };

    /// <summary>A builder whose only configuration is these <c>key=value</c> arguments.</summary>
    protected static HostApplicationBuilder NewBuilder(params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(new() { ValidateOnBuild = true, ValidateScopes = true }));
        return builder;
    }

    protected Task<IHost> Start(Action<PaxosBuilder> declare, params string[] settings)
    {
        var builder = NewBuilder(settings);
        declare(builder.AddPaxos());
        return Start(builder);
    }

    /// <summary>The settings of each group, from a host that is not started. Its classes need parameterless constructors.</summary>
    protected static Dictionary<string, PaxosSettings> Describe(HostApplicationBuilder builder)
    {
        using var host = builder.Build();
        var config = HostedNode.Describe(host.Services).Config;
        return PaxosSettings.OfGroups(config).ToDictionary(group => group.Group);
    }

    protected static string Refusal(HostApplicationBuilder builder) =>
        Assert.ThrowsAny<ConfigurationException>(() => Describe(builder)).Message;

    protected static Task<int> AddAsync(IHost host, int amount) =>
        host.Services.GetRequiredService<IReplicated<Tally>>().SubmitAsync(new Add(amount), Patient);

    protected static string[] Cluster(int id, params int[] ports) =>
        [$"AkkaPaxos:NodeId={id}", .. ports.Select((port, index) => $"AkkaPaxos:Members:{index + 1}=127.0.0.1:{port}")];
}
