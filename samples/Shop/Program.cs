using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Shop;

// Arguments: this instance's node id and its data directory. A new cluster also needs AkkaPaxos__Placement__Bootstrap=true.
var number = int.Parse(args[0]);
var builder = WebApplication.CreateBuilder();
builder.WebHost.UseUrls($"http://127.0.0.1:{6080 + number}");
builder.Services.AddAkka("shop", akka => akka.WithPaxos(new PaxosOptions
{
    NodeId = number,
    Members =
    {
        [1] = "akka.tcp://shop@127.0.0.1:4081",
        [2] = "akka.tcp://shop@127.0.0.1:4082",
        [3] = "akka.tcp://shop@127.0.0.1:4083",
    },
    // Orders and bills each have their own group. The articles in stock are entities, spread over four groups.
    Groups = { ["orders"] = typeof(Lines), ["bills"] = typeof(Lines) },
    Entities = { ["stock"] = (typeof(Stock), 4) },
    DataDirectory = args[1],
}));
builder.Services.AddPaxos();

var app = builder.Build();
// A POST appends its body as a line and returns the line number. The stock groups get no such route: they must not receive raw bytes.
foreach (var log in (string[])["orders", "bills"])
{
    app.MapPost($"/{log}", async (HttpRequest request, ActorSystem system, CancellationToken stop) =>
        Text(await Paxos.Get(system, log).Submit(Bytes(await new StreamReader(request.Body).ReadToEndAsync(stop)), stop)));
    app.MapGet($"/{log}", async (ActorSystem system, CancellationToken stop) =>
        Text(await Paxos.Get(system, log).Query(default, cancellation: stop)));
}
app.MapPost("/stock/{article}/{change:int}", async (string article, int change, ActorSystem system, CancellationToken stop) =>
    Text(await PaxosEntities.Get(system, "stock").Submit(article, Bytes(change.ToString(CultureInfo.InvariantCulture)), stop)));
app.MapGet("/stock/{article}", async (string article, ActorSystem system, CancellationToken stop) =>
    Text(await PaxosEntities.Get(system, "stock").Query(article, default, cancellation: stop)));
app.Run();

static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
