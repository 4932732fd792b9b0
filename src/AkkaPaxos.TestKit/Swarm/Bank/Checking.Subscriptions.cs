namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The handler of an entity that throws until further notice.</summary>
internal enum Bug
{
    None,
    InTimers,
    InAnswers,
}

/// <summary>Starts subscriptions that each renew a few times, and sets the entity's bug.</summary>
internal sealed record Subscribe(int Id, int Count, int Periods, Bug Bug) : IRequest;

internal sealed record Renew(string Name, int Periods) : ICommand;

internal sealed record Dues(string Name, int Periods);

internal sealed record Collected(string Name, int Periods) : ICommand;

// A timer emits an effect, whose answer starts the next timer. So each kind of work creates the other, and both lists can stay full (X2).
internal sealed partial class Checking
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private void DeclareSubscriptions()
    {
        var bug = Value<Bug>("bug");
        Emits<Dues>(new() { MaxConcurrency = 1 });
        Request<Subscribe>((subscribe, context) =>
        {
            bug.Value = subscribe.Bug;
            for (var i = 0; i < subscribe.Count; i++) StartPeriod(new($"{subscribe.Id}-{i}", subscribe.Periods), context);
            Scheduled.Value += subscribe.Count;
        });
        Command<Renew>((renew, context) =>
        {
            ThrowIf(Bug.InTimers);
            context.Emit(new Dues(renew.Name, renew.Periods));
        });
        Command<Collected>((dues, context) =>
        {
            ThrowIf(Bug.InAnswers);
            if (dues.Periods > 1) StartPeriod(new(dues.Name, dues.Periods - 1), context);
            else Scheduled.Value--;
        });

        static void StartPeriod(Renew renew, CommandContext context) => context.Schedule($"renew-{renew.Name}", Period, renew);

        void ThrowIf(Bug present)
        {
            if (bug.Value == present) throw new InvalidOperationException("a lasting bug");
        }
    }
}
