using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Two state machines that message each other, for the tests of accepted work. A step runs what the test has registered.</summary>
internal sealed class Shop
{
    public sealed record Step(string Name, int Number = 0) : ICommand<int>;

    public sealed record Then(string Name) : ICommand;

    public sealed record Mail(int Number);

    public sealed record Report(int Number);

    public class Part : ReplicatedStateMachine
    {
        public Part(Shop shop)
        {
            Contract.Limits = shop._limits;
            Sends<Left, Step>();
            Sends<Right, Step>();
            Emits(shop._policy, shop._onFailure);
            Emits<Report>();
            var done = Queue<string>("done");
            Command<Step, int>((step, context) => Run(step.Name, step.Number, context));
            Command<Then>((then, context) => Run(then.Name, 0, context));
            Query<Done, string[]>(_ => [.. done]);

            int Run(string name, int number, CommandContext context)
            {
                shop.On.GetValueOrDefault(name)?.Invoke(number, context);
                done.Enqueue(name);
                return 2 * number;
            }
        }
    }

    public sealed class Left(Shop shop) : Part(shop);

    public sealed class Right(Shop shop) : Part(shop);

    private sealed record Done : IQuery<string[]>;

    private readonly OutboxLimits _limits;
    private readonly EffectPolicy _policy;
    private readonly Func<Mail, ICommand>? _onFailure;

    public Shop(OutboxLimits? limits = null, EffectPolicy? policy = null, Func<Mail, ICommand>? onFailure = null)
    {
        (_limits, _policy, _onFailure) = (limits ?? OutboxLimits.Default, policy ?? new(), onFailure);
        List<LocalOutbox> service = [];
        service.AddRange([A = new("left", new Left(this), service), B = new("right", new Right(this), service)]);
    }

    public LocalOutbox A { get; }

    public LocalOutbox B { get; }

    public Dictionary<string, Action<int, CommandContext>> On { get; } = new() { ["bug"] = (_, _) => throw new FormatException("a bug") };

    /// <summary>How often a step or command has succeeded, in both groups.</summary>
    public int Count(string name) => A.Driver.Query(new Done()).Concat(B.Driver.Query(new Done())).Count(done => done == name);

    /// <summary>Runs code as a caller's command.</summary>
    public void Call(Action<CommandContext> handler, LocalOutbox? group = null)
    {
        On["call"] = (_, context) => handler(context);
        (group ?? A).Driver.Submit(new Then("call"));
    }

    public void FireTimers()
    {
        foreach (var timer in A.Driver.TimersDueIn(TimeSpan.Zero)) A.Driver.Apply(timer);
    }

    /// <summary>Polls both couriers in turn.</summary>
    /// <returns>The largest backlog.</returns>
    public async Task<long> DeliverAsync(int polls = 10)
    {
        var (a, b, largest) = (new Courier(A, () => { }), new Courier(B, () => { }), 0L);
        for (var i = 0; i < polls; i++)
        {
            await a.PollAsync();
            await b.PollAsync();
            largest = Math.Max(largest, Math.Max(A.Backlog, B.Backlog));
        }
        return largest;
    }

    /// <summary>Polls a new runner of the left group, as after a failover.</summary>
    public async Task RunEffectsAsync(Func<object, EffectContext, Task<ICommand?>> handle, TimeSpan after = default)
    {
        A.Driver.Wait(after);
        await A.RunEffectsAsync(handle);
    }
}
