using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Dispatch;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Threads;

namespace AkkaPaxos.Tests;

/// <summary>The dispatcher of roles whose turns are short.</summary>
public class PromptExecutorTests() : Akka.TestKit.Xunit2.TestKit(PaxosSettings.DefaultConfig())
{
    private static readonly TimeSpan InTime = TimeSpan.FromSeconds(30);

    private sealed record Pass(int Times);

    /// <summary>Says on which thread it is, and passes the message on.</summary>
    private sealed class Passer(IActorRef[] next, IActorRef reader) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is not Pass pass) return;
            reader.Tell(Environment.CurrentManagedThreadId);
            if (pass.Times == 0) return;
            foreach (var to in next) to.Tell(new Pass(pass.Times - 1));
        }
    }

    private IActorRef Prompt(params IActorRef[] next) =>
        Sys.ActorOf(Props.Create(() => new Passer(next, TestActor)).WithDispatcher(ProtocolSettings.Dispatcher));

    private List<int> Threads(int count) => [.. Enumerable.Range(0, count).Select(_ => ExpectMsg<int>(InTime))];

    [Theory, InlineData("alone"), InlineData("in a run"), InlineData("output")]
    public void Work_runs_once_although_allocations_fail_for_a_while(string how)
    {
        var (executor, failures) = (new PromptExecutor("test", TurnKind.Short), 0);
        var work = new Work(() => TestActor.Tell(failures));
        PromptExecutor.BeforeAllocating = queued =>
        {
            if (queued == work && ++failures <= 3) throw new InsufficientMemoryException();
        };
        try
        {
            if (how == "alone") executor.Execute(work);
            else PromptExecutor.Run(how == "output" ? PromptExecutor.Defer : new Action<IRunnable>(executor.Execute), work);
            ExpectMsg(4, InTime);
            executor.Execute(new Work(() => TestActor.Tell("next")));
            ExpectMsg("next", InTime);
        }
        finally
        {
            PromptExecutor.BeforeAllocating = null;
        }
    }

    [Fact]
    public void What_a_turn_wakes_runs_behind_it_on_the_same_thread_also_where_no_actor_began_it()
    {
        var second = Prompt();
        var first = Prompt(second);
        first.Tell(new Pass(0));
        second.Tell(new Pass(0));
        Threads(2); // both have begun

        var own = 0;
        var thread = new Thread(() =>
        {
            own = Environment.CurrentManagedThreadId;
            PromptExecutor.Run(static to => to.Tell(new Pass(1)), first);
        });
        thread.Start();
        var ran = Threads(2);
        thread.Join();
        Assert.Equal([own, own], ran);
    }

    [Fact]
    public void All_that_are_woken_run()
    {
        var last = Enumerable.Range(0, 5).Select(_ => Prompt()).ToArray();
        var all = Prompt(last);
        all.Tell(new Pass(1));
        Threads(6);
    }

    [Fact]
    public void Those_that_wake_each_other_again_and_again_all_have_their_turns_and_others_too()
    {
        var turns = new ConcurrentQueue<int>();
        var one = Sys.ActorOf(Props.Create(() => new Returner(turns, TestActor)).WithDispatcher(ProtocolSettings.Dispatcher));
        var other = Sys.ActorOf(Props.Create(() => new Returner(turns, TestActor)).WithDispatcher(ProtocolSettings.Dispatcher));
        one.Tell(1000, other);
        ExpectMsg("done", InTime);
        Assert.Equal(1001, turns.Count);
        Prompt().Tell(new Pass(0));
        Threads(1);
    }

    private sealed class Work(Action work) : IRunnable
    {
        public void Run() => work();

        public void Execute() => work();
    }

    private static readonly PromptExecutor Short = new("short", TurnKind.Short), Long = new("long", TurnKind.Long);

    [Fact]
    public async Task Deferred_output_follows_all_short_turns_and_precedes_long_ones()
    {
        var (steps, done) = (new ConcurrentQueue<string>(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        PromptExecutor.Run(_ =>
        {
            Long.Execute(new Work(() =>
            {
                steps.Enqueue("long");
                done.SetResult();
            }));
            PromptExecutor.Defer(new Work(() => steps.Enqueue("output")));
            Short.Execute(new Work(() => steps.Enqueue("first")));
            Short.Execute(new Work(() => steps.Enqueue("second")));
        }, 0);
        await done.Task.WaitAsync(InTime);
        Assert.Equal(["first", "second", "output", "long"], steps);
    }

    [Fact]
    public async Task A_blocked_long_turn_holds_back_no_read_turn_or_output()
    {
        var (read, release) = (new TaskCompletionSource<int>(), new TaskCompletionSource());
        const TaskCreationOptions Async = TaskCreationOptions.RunContinuationsAsynchronously;
        TaskCompletionSource output = new(Async), other = new(Async), blocked = new(Async);
        Action<int> receive = _ =>
        {
            Long.Execute(new Work(() =>
            {
                Short.Execute(new Work(() => PromptExecutor.Defer(new Work(output.SetResult))));
                blocked.SetResult();
                release.Task.Wait();
            }));
            Long.Execute(new Work(other.SetResult));
        };
        var result = new TaskCompletionSource<int>(Async);
        ThreadPool.QueueUserWorkItem(async _ =>
            result.SetResult(await PromptExecutor.WhileAwaiting(new(read.Task), PromptExecutor.RunShortTurns(receive, 0))));
        try
        {
            await Task.WhenAll(output.Task, other.Task, blocked.Task).WaitAsync(InTime);
            read.SetResult(7);
            Assert.Equal(7, await result.Task.WaitAsync(InTime));
        }
        finally
        {
            release.SetResult();
        }
    }

    private sealed class Returner(ConcurrentQueue<int> turns, IActorRef reader) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is not int left) return;
            turns.Enqueue(left);
            if (left == 0) reader.Tell("done");
            else Sender.Tell(left - 1, Self);
        }
    }

    [Fact]
    public void What_was_woken_runs_where_the_work_fails_then()
    {
        var actor = Prompt();
        Assert.Throws<InvalidOperationException>(() => PromptExecutor.Run(
            static to =>
            {
                to.Tell(new Pass(0));
                throw new InvalidOperationException();
            },
            actor));
        Threads(1);
    }
}
