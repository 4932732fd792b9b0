using System.CommandLine;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The lab's commands explain a role that cannot be simulated.</summary>
public sealed class FaultyRoleTests
{
    private sealed class FailsOnce(RoleContext context) : Acceptor(context)
    {
        private static int _accepts;

        protected override void OnCommand(object message) =>
            base.OnCommand(message is Accept && _accepts++ == 0 ? throw new NotSupportedException() : message);
    }

    private sealed class Blocks(RoleContext context) : Acceptor(context)
    {
        public static readonly ManualResetEventSlim Released = new();

        protected override void OnCommand(object message)
        {
            Released.Wait();
            base.OnCommand(message);
        }
    }

    private static string[] Simulate<T>() =>
        ["simulate", "--seed", "1", "--profile", "calm", "--time", "1s", "--role", $"acceptor={typeof(T).FullName},AkkaPaxos.Cli.Tests"];

    [Fact, Trait("Cost", "slow")]
    public async Task A_violation_that_does_not_repeat_is_reported_without_shrinking()
    {
        var outcome = await CommandLine.Run(Simulate<FailsOnce>());
        Assert.Equal(1, outcome.Code);
        Assert.Contains("not shrunk: the violation does not repeat", outcome.Output);
    }

    [Fact]
    public async Task A_role_that_blocks_ends_the_command()
    {
        var command = SimulateCommand.Create(new Terminal(null, Stream.Null, TextWriter.Null, TextWriter.Null));
        var watched = new WatchedAction(command.Action!, TimeSpan.FromMilliseconds(100));
        var error = await Record.ExceptionAsync(() => watched.InvokeAsync(command.Parse(Simulate<Blocks>())));
        Blocks.Released.Set();
        Assert.Matches(@"^\w+/.* loops or blocks: ", Assert.IsType<TimeoutException>(error).Message);
    }

    [Theory]
    [InlineData("simulate"), InlineData("explore"), InlineData("experiment"), InlineData("sweep"), InlineData("grade")]
    [InlineData("scenario run")]
    public void The_program_watches_the_commands_that_run_roles(string command)
    {
        var root = Program.Root(new Terminal(null, Stream.Null, TextWriter.Null, TextWriter.Null));
        Assert.IsType<WatchedAction>(root.Parse(command).CommandResult.Command.Action);
    }

    [Fact]
    public async Task Time_outside_a_role_is_not_limited()
    {
        var command = new Command("wait");
        command.SetAction(_ =>
        {
            using (new TestKit.Simulation.SimulationDriver(null).Enter()) Thread.Sleep(1000);
            return 7;
        });
        Assert.Equal(7, await new WatchedAction(command.Action!, TimeSpan.FromMilliseconds(10)).InvokeAsync(command.Parse([])));
    }
}
