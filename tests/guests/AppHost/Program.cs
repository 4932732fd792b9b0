var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = args, DisableDashboard = true });
var market = builder.AddPaxosCluster("market", "../Api/Api.csproj");
foreach (var instance in market) instance.WithEnvironment("RemotingPort", "8000");
var file = Path.Combine(builder.AppHostDirectory, "addresses");
builder.AddExecutable("client", "/bin/sh", ".", "-c", "/usr/bin/env >addresses").WithReference(market).WaitFor(market);
await using var app = builder.Build();
using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(4));
await app.StartAsync(deadline.Token);
await app.ResourceNotifications.WaitForResourceAsync("client", KnownResourceStates.TerminalStates, deadline.Token);
using var http = new HttpClient();
foreach (var line in File.ReadLines(file).Where(line => line.StartsWith("services__market__http__")))
    Console.WriteLine($"count {await (await http.PostAsync($"{line.Split('=')[1]}/count", null)).Content.ReadAsStringAsync()}");
await app.StopAsync();
