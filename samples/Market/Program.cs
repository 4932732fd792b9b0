using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using AkkaPaxos;
using AkkaPaxos.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.AddPaxos().AddEntities<Wallet>(o => o.Groups = 4).AddEntities<Product>(o => o.Groups = 2).AddEntities<Order>(o => o.Groups = 4)
    .AddEffect<SendReceipt, Mailer>();
builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.Converters.Add(new JsonStringEnumConverter<Stage>()));
var hold = builder.Configuration.GetValue("Market:Hold", TimeSpan.FromSeconds(30));

var app = builder.Build();
app.UsePaxosExceptionHandler().UseExactRouteValues().UseFileServer();
app.MapPaxos();
app.MapPost("/wallets/{id}/deposit/{amount:min(1)}", (IReplicatedEntities<Wallet> wallets, string id, int amount, Guid? key) =>
    wallets[id].SubmitAsync(new Credit(amount), new CommandOptions { IdempotencyKey = key?.ToString() }));
app.MapPost("/wallets/{id}/send/{amount:min(1)}/{to}", (IReplicatedEntities<Wallet> wallets, string id, int amount, string to, Guid? key) =>
    wallets[id].SubmitAsync(new Transfer(to, amount), new CommandOptions { IdempotencyKey = key?.ToString() }));
app.MapPost("/wallets/{id}/frozen/{isFrozen}", (IReplicatedEntities<Wallet> wallets, string id, bool isFrozen) =>
    wallets[id].SubmitAsync(new Freeze(isFrozen)));
app.MapGet("/wallets/{id}", (IReplicatedEntities<Wallet> wallets, string id) => wallets[id].QueryAsync(new GetBalance()));
app.MapPost("/products/{id}/{count:min(0)}/at/{price:min(1)}", (IReplicatedEntities<Product> products, string id, int count, int price) =>
    products[id].SubmitAsync(new Offer(count, price)));
app.MapGet("/products/{id}", (IReplicatedEntities<Product> products, string id) => products[id].QueryAsync(new GetStock()));
app.MapPost("/orders/{id}/{product}/for/{customer}", (IReplicatedEntities<Order> orders, string id, string product, string customer) =>
    orders[id].SubmitAsync(new Place(customer, product, hold)));
app.MapPost("/orders/{id}/pay", (IReplicatedEntities<Order> orders, string id) => orders[id].SubmitAsync(new Pay()));
app.MapGet("/orders/{id}/live", (IReplicatedEntities<Order> orders, string id, HttpContext http) =>
{
    http.Response.RegisterForDispose(app.Lifetime.ApplicationStopping.Register(http.Abort)); // or open pages would delay a shutdown
    return TypedResults.ServerSentEvents(orders[id].WatchAsync(new GetStatus(), http.RequestAborted));
});
app.MapGet("/report", (IReplicatedEntities<Order> orders, CancellationToken aborted) => Report(orders, aborted));
return await app.RunWithPaxosCommandsAsync(args);

static async IAsyncEnumerable<object> Report(IReplicatedEntities<Order> orders, [EnumeratorCancellation] CancellationToken aborted)
{
    await foreach (var (id, status) in orders.QueryAllAsync(new GetStatus(), prefix: "", aborted))
        yield return new { id, status.Stage, status.Price, status.Receipt };
}
