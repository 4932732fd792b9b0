using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos;
using AkkaPaxos.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddOpenApi().AddHostedService<WarmUp>();
if (builder.Configuration.GetValue<int?>("RemotingPort") is { } port)
    builder.Services.AddAkka("shop", akka => akka.WithRemoting("localhost", port).WithClustering());
builder.AddPaxos().AddEntities<Tally>(options => options.Groups = 4);
var app = builder.Build();
app.MapPaxos();
app.MapPost("/count", (IReplicatedEntities<Tally> tallies) => tallies["visits"].SubmitAsync(new Increment()));
app.Run();

public sealed record Increment : ICommand<int>;

public sealed class Tally : ReplicatedEntity
{
    public Tally()
    {
        var count = Value<int>("count");
        Command<Increment, int>((_, _) => ++count.Value);
    }
}

/// <summary>The generator of OpenAPI documents starts hosted services too.</summary>
public sealed class WarmUp(IReplicatedEntities<Tally> tallies) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) => tallies["starts"].SubmitAsync(new Increment(), stoppingToken);
}
