using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests;

internal sealed record ServiceSettings(int NodeId, int[] Ports, string DataDirectory, Release Release);

internal enum Verb { Write, Read, GroupOf, SaveSnapshot, Status, Health }

/// <summary>The target is a group ("orders"), a machine of the composite ("shop/carts") or an entity ("accounts/ann").</summary>
internal sealed record ServiceRequest(long Id, Verb Verb, string Target, string Text);

internal sealed record ServiceReply(long Id, bool IsSuccess, string Text);

internal sealed record GroupReport(string Group, int Leader, string? Problem, string? Failure, bool IsDiskLost);

/// <summary>
/// A hosted service with a plain group, a composite group, and entities on disk in two groups. It uses only the public API. Requests
/// arrive on standard input, replies go to standard output, and the log goes to standard error.
/// </summary>
internal sealed class LedgerService(IServiceProvider services)
{
    /// <summary>The first argument of this service's process. The second is <see cref="ServiceSettings"/> as JSON.</summary>
    public const string Command = "ledgers";

    /// <summary>Distinguishes replies from what Akka.NET prints.</summary>
    public const string ReplyPrefix = "reply ";

    // Few slots are kept, so that a node without its state needs a snapshot. The timeouts suit a loaded machine.
    private const string Hocon = """
        akkapaxos.placement.bootstrap = on
        akkapaxos.journal-log.segment-bytes = 4 MiB
        akkapaxos.snapshot.keep-slots = 10
        akkapaxos.leader.timeout = 1s
        akkapaxos.leader.heartbeat-interval = 100ms
        akka.coordinated-shutdown.phases.before-actor-system-terminate.timeout = 25s
        """;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(20);

    private readonly ActorSystem _system = services.GetRequiredService<ActorSystem>();

    private PaxosEntities Accounts => PaxosEntities.Get(_system, "accounts");

    public static async Task RunAsync(string json)
    {
        var settings = JsonSerializer.Deserialize<ServiceSettings>(json)!;
        Release.Current = settings.Release;
        var options = new PaxosOptions { NodeId = settings.NodeId, DataDirectory = settings.DataDirectory };
        foreach (var (index, port) in settings.Ports.Index()) options.Members[index + 1] = $"akka.tcp://ledgers@127.0.0.1:{port}";
        options.Groups["orders"] = typeof(Ledger);
        options.Groups["shop"] = typeof(ShopLedgers);
        options.Entities["accounts"] = (typeof(AccountsOnDisk), 2);
        if (settings.Release.HasAdditions) options.Groups["access"] = typeof(Ledger);

        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace)
            .AddSimpleConsole(format => (format.SingleLine, format.TimestampFormat) = (true, "HH:mm:ss.fff "));
        builder.Services.AddAkka("ledgers", akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .AddHocon(Hocon, HoconAddMode.Prepend)
            .WithPaxos(options)).AddHealthChecks();
        using var host = builder.Build();
        await host.StartAsync();
        new Thread(new LedgerService(host.Services).Serve) { IsBackground = true }.Start();
        await host.WaitForShutdownAsync();
    }

    private void Serve()
    {
        var lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        while (Console.ReadLine() is { } line) _ = ReplyAsync(JsonSerializer.Deserialize<ServiceRequest>(line)!);
        lifetime.StopApplication(); // the test process has ended
    }

    private async Task ReplyAsync(ServiceRequest request)
    {
        using var timeout = new CancellationTokenSource(RequestTimeout);
        ServiceReply reply;
        try
        {
            reply = new(request.Id, true, await ExecuteAsync(request, timeout.Token));
        }
        catch (Exception e)
        {
            reply = new(request.Id, false, $"{e.GetType().Name}: {e.Message}");
        }
        Console.WriteLine(ReplyPrefix + JsonSerializer.Serialize(reply));
    }

    private async Task<string> ExecuteAsync(ServiceRequest request, CancellationToken cancellationToken)
    {
        switch (request.Verb)
        {
            case Verb.Write or Verb.Read:
                return Encoding.UTF8.GetString((await AccessAsync(request, cancellationToken)).Span);
            case Verb.GroupOf:
                return (await Accounts.GroupOf(request.Target.Split('/')[1], cancellationToken)).Settings.Group;
            case Verb.SaveSnapshot:
                await Task.WhenAll(Paxos.GetAll(_system).Select(paxos => paxos.SaveSnapshotAsync(cancellationToken)));
                return "";
            case Verb.Status:
                return JsonSerializer.Serialize(await Task.WhenAll(Paxos.GetAll(_system).Select(p => ReportAsync(p, cancellationToken))));
            default:
                var report = await services.GetRequiredService<HealthCheckService>().CheckHealthAsync(cancellationToken);
                var health = report.Entries["akkapaxos"];
                return $"{health.Status} {health.Description}";
        }
    }

    private async Task<ReadOnlyMemory<byte>> AccessAsync(ServiceRequest request, CancellationToken cancellationToken)
    {
        var (isWrite, content) = (request.Verb == Verb.Write, Encoding.UTF8.GetBytes(request.Text));
        Task<ReadOnlyMemory<byte>> Call(string group, ReadOnlyMemory<byte> bytes) => isWrite
            ? Paxos.Get(_system, group).Submit(bytes, cancellationToken)
            : Paxos.Get(_system, group).Query(bytes, serializable: false, cancellationToken);
        return request.Target.Split('/') switch
        {
            ["accounts", var id] when isWrite => await Accounts.Submit(id, content, cancellationToken),
            ["accounts", var id] => await Accounts.Query(id, content, serializable: false, cancellationToken),
            [var group, var machine] => CompositeStateMachine.Answer(await Call(group, CompositeStateMachine.Call(machine, content))),
            _ => await Call(request.Target, content),
        };
    }

    private static async Task<GroupReport> ReportAsync(Paxos paxos, CancellationToken cancellationToken)
    {
        var status = await paxos.Status(cancellationToken);
        var failure = paxos.Failed.IsCompleted ? (await paxos.Failed).Message : null;
        return new(status.Group, status.Leader.Value, status.Problem, failure, paxos.DiskLost.IsCompleted);
    }
}
