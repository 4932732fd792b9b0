using AkkaPaxos;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Bank;
using Bank.Demo;

if (args is ["demo"]) return await Scenario.RunAsync();

var builder = WebApplication.CreateBuilder(args);
builder.AddPaxos().AddEntities<Account>(options => { options.Groups = 6; options.Replicas = 3; });

var app = builder.Build();
app.UsePaxosExceptionHandler();
app.MapPaxos();
app.MapHealthChecks("/readyz");
app.MapHealthChecks("/livez", new() { Predicate = _ => false });
app.MapPost("/accounts/{id}/deposits",
    (IReplicatedEntities<Account> accounts, string id, long number, decimal amount, CancellationToken aborted) =>
        accounts[id].SubmitAsync(new Deposit(number, amount), aborted));
app.MapGet("/accounts/{id}", (IReplicatedEntities<Account> accounts, string id, CancellationToken aborted) =>
    accounts[id].QueryAsync(new GetStatement(), aborted));
app.MapGet("/accounts/{id}/group", async (PaxosEntities accounts, string id, CancellationToken aborted) =>
    (await accounts.GroupOf(id, aborted)).Settings.Group);
return await app.RunWithPaxosCommandsAsync(args);
