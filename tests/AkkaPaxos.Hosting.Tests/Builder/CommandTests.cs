using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Serialization;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>The commands of a service's own executable.</summary>
public sealed class CommandTests : BuilderTestBase, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string In(string name) => $"--AkkaPaxos:DataDirectory={_folder}/{name}";

    private static void Declare(PaxosBuilder paxos) => paxos.AddStateMachine<Tally>().AddEntities<Wallet>("wallets", 2);

    private static async Task<(int Code, string Output, string Error)> Run(params string[] args)
    {
        var builder = NewBuilder(["paxos", .. args]);
        Declare(builder.AddPaxos());
        using var host = builder.Build();
        using StringWriter output = new(), error = new();
        return (await PaxosCommands.RunAsync(host.Services, args, output, error, CancellationToken.None), $"{output}", $"{error}");
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Inspect_restore_and_recover_use_the_classes_and_configuration_of_the_host()
    {
        var (host, file) = (await Start(Declare, In("old")), $"{_folder}/backup");
        await AddAsync(host, 5);
        await PaxosBackup.SaveToFileAsync(host.Services.GetRequiredService<ActorSystem>(), file);
        await AddAsync(host, 10);
        Assert.Contains("is in use", (await Run("recover", "--from", $"{_folder}/old", In("recovered"))).Error);
        await host.StopAsync();

        Assert.Contains($"{file}: group wallets-2, before slot ", (await Run("inspect", file)).Output);
        Assert.StartsWith($"restored {_folder}/restored with ", (await Run("restore", In("restored"), file)).Output);
        Assert.StartsWith($"recovered {_folder}/recovered from ",
            (await Run("recover", "--AkkaPaxos:DataDirectory", $"{_folder}/recovered", $"--from={_folder}/old")).Output);
        var (restored, recovered) = (await Start(Declare, In("restored")), await Start(Declare, In("recovered")));
        Assert.Equal((6, 16), (await AddAsync(restored, 1), await AddAsync(recovered, 1)));
        await Task.WhenAll(restored.StopAsync(), recovered.StopAsync());

        await File.WriteAllBytesAsync(file, (await File.ReadAllBytesAsync(file))[..^1]);
        var damaged = await Run("restore", In("other"), file);
        Assert.Equal((1, ""), (damaged.Code, damaged.Output));
        Assert.StartsWith($"paxos: {file} is truncated or corrupt", damaged.Error);
        Assert.False(Directory.Exists($"{_folder}/other"));
    }

    [Theory]
    [InlineData("", "Usage: paxos COMMAND")]
    [InlineData("save x", "no such command \"save\"")]
    [InlineData("restore", "restore needs a FILE")]
    [InlineData("restore a b", "unexpected argument \"b\"")]
    [InlineData("recover --form x", "recover needs --from DIR")]
    [InlineData("restore x --bump-epoc 5", "no such option --bump-epoc")]
    [InlineData("restore x --bump-epoch many", "--bump-epoch needs a whole number")]
    [InlineData("restore x --bump-epoch 0", "--bump-epoch must be at least 1")]
    [InlineData("restore /x --environment=Production", "put FILE last")]
    [InlineData("restore x --AkkaPaxos:NodeIdd=2", "NodeIdd")]
    public async Task Mistakes_exit_with_code_2(string line, string message)
    {
        var outcome = await Run(line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains(message, outcome.Error);
        Assert.Equal(2, outcome.Code);
    }

    [Theory]
    [InlineData("--AkkaPaxos:NodeIdd=2", "NodeIdd")]
    [InlineData("--name=x", "holds an unfinished restore")]
    public async Task A_host_whose_node_cannot_start_exits_with_one_line_and_code_2(string argument, string message)
    {
        await File.WriteAllTextAsync($"{_folder}/restore.unfinished", "");
        var builder = NewBuilder([In(""), argument]);
        Declare(builder.AddPaxos());
        using var error = new StringWriter();
        Assert.Equal(2, await PaxosCommands.RunHostAsync(builder.Build(), error));
        Assert.Matches($"^paxos: .*{message}.*\n$", $"{error}");
    }

    [Fact]
    public void Commands_get_the_setups_serializers_and_services_of_the_host()
    {
        var (builder, own) = (NewBuilder(In("")), new StateMachineSetup(_ => new Counter()));
        builder.Services.AddAkka("shop", akka =>
            akka.AddSetup(own).WithCustomSerializer("own", [typeof(Version)], system => new ByteArraySerializer(system)));
        Declare(builder.AddPaxos());
        using var host = builder.Build();

        using var system = ActorSystem.Create("command", HostSetup.Of(host.Services));

        Assert.Same(own, system.Settings.Setup.Get<StateMachineSetup>().Value);
        Assert.IsType<ByteArraySerializer>(system.Serialization.FindSerializerFor(new Version()));
        Assert.NotNull(DependencyResolver.For(system).Resolver.GetService<IHostEnvironment>());
    }

    [Fact]
    public async Task The_host_runs_unless_the_arguments_start_with_paxos()
    {
        foreach (var (args, starts) in ((string[], bool)[])[(["paxos", "--help"], false), (["--name", "paxos"], true)])
        {
            var host = NewBuilder(args).Build();
            var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
            var started = lifetime.ApplicationStarted;
            started.Register(lifetime.StopApplication);
            Assert.Equal(starts ? Environment.ExitCode : 0, await host.RunWithPaxosCommandsAsync(args));
            Assert.Equal(starts, started.IsCancellationRequested);
        }
    }
}
