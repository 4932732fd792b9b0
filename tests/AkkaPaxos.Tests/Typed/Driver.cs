using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Calls a typed state machine as a replica would, one command per slot.</summary>
internal sealed class Driver<T>(T machine, bool verifiesValues = true) where T : ReplicatedStateMachine
{
    private readonly CallCodec _codec = new(machine.Contract, verifiesValues);

    public T Machine => machine;

    public IStateMachine Raw => machine;

    public AppliedAt At { get; set; } = new(0, 1, new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero))
    {
        Revision = Revisions.Latest,
        VerifiesUpgrade = verifiesValues,
    };

    public string Entity { get; set; } = "";

    public bool WasRejected => ((IRejectsOperations)machine).Last.IsRejected;

    public byte[] Encode(ICommand command, CommandOptions? options = null) => Addressed(_codec.Command(command, options));

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Raw.Apply(operation, At = At with { Slot = At.Slot + 1 });

    public TResult Submit<TResult>(ICommand<TResult> command, CommandOptions? options = null) =>
        _codec.Result<TResult>(Parse(Apply(Encode(command, options))));

    public void Submit(ICommand command, CommandOptions? options = null) => CallCodec.Succeeded(Parse(Apply(Encode(command, options))));

    public TResult Query<TResult>(IQuery<TResult> query) => QueryAt(this, query);

    public TResult QueryAt<TOther, TResult>(Driver<TOther> replica, IQuery<TResult> query) where TOther : ReplicatedStateMachine =>
        _codec.Result<TResult>(Parse(replica.Raw.Query(Addressed(_codec.Query(query)), replica.At)));

    public void Upgrade(int version) => ((IVersionedStateMachine)machine).Upgrade(At.Version, At = At with { Version = version });

    public void Wait(TimeSpan time) => At = At with { Time = At.Time + time };

    /// <summary>Lets time pass without an outage: the leader sweeps the idempotency keys whenever that is due.</summary>
    /// <returns>The number of sweeps.</returns>
    public int Serve(TimeSpan time)
    {
        var (end, sweeps) = (At.Time + time, 0);
        var sweep = new Calls.Call { Maintenance = Calls.Maintenance.ExpireKeys }.ToByteArray();
        for (; NextSweep() is var due && due > DateTimeOffset.UnixEpoch && due <= end; sweeps++)
        {
            if (due > At.Time) Wait(due - At.Time);
            Apply(sweep);
        }
        Wait(end - At.Time);
        return sweeps;

        DateTimeOffset NextSweep()
        {
            var digits = Raw.HeldQuery(sweep)!(false)!.Value.Span;
            return DateTimeOffset.FromUnixTimeMilliseconds(Keys.ReadNumber(ref digits));
        }
    }

    public byte[][] TimersDueIn(TimeSpan time) =>
        [.. DueTimers.Parse(Raw.Query(DueTimers.Query(At.Time + time))).Select(timer => timer.ToByteArray())];

    public byte[][] Snapshot() => [.. Raw.Snapshot()().Select(part => part.ToArray())];

    public Driver<TOther> RestoredInto<TOther>(TOther other) where TOther : ReplicatedStateMachine
    {
        foreach (var part in Snapshot()) ((IStateMachine)other).Restore(part);
        if (((IHasContract)other).WhyUnreadable() is { } why) throw new UnsupportedVersionException(why);
        return new Driver<TOther>(other) { At = At, Entity = Entity };
    }

    private byte[] Addressed(Calls.Call call)
    {
        (call.Entity, call.Groups) = (Entity, Entity.Length > 0 ? 1 : 0);
        return call.ToByteArray();
    }

    public Calls.Reply Parse(ReadOnlyMemory<byte> reply) => Calls.Reply.Parser.ParseFrom(reply.Span);
}

/// <summary>A state machine that a test declares inline, and whose handlers run the test's own code.</summary>
internal class Open : ReplicatedStateMachine
{
    public sealed record Run : ICommand;

    public sealed record Look : IQuery<bool>;

    public Open(int version = 1, IStateSerializer? serializer = null) : base(version, serializer)
    {
        Command<Run>((_, context) => OnRun(context));
        Query<Look, bool>((_, context) =>
        {
            OnLook(context);
            return true;
        });
    }

    public Action<CommandContext> OnRun { get; set; } = _ => { };

    public Action<QueryContext> OnLook { get; set; } = _ => { };

    public ReplicatedMap<TKey, TValue> Map<TKey, TValue>(string name) where TKey : notnull => base.Map<TKey, TValue>(name);

    public new ReplicatedValue<T> Value<T>(string name, int since = 1, int? until = null) => base.Value<T>(name, since, until);

    public ReplicatedQueue<T> Queue<T>(string name) => base.Queue<T>(name);

    public void Handle<TCommand>(Action<TCommand, CommandContext> handler) where TCommand : ICommand => Command(handler);

    public void Reply<TCommand, TResult>(TResult result) where TCommand : ICommand<TResult> => Command<TCommand, TResult>((_, _) => result);

    public void Answer<TQuery, TResult>(Func<TQuery, TResult> handler) where TQuery : IQuery<TResult> => Query(handler);

    public void ConvertTimers<TCommand>(int version, Func<TCommand, ICommand> convert) where TCommand : ICommand =>
        OnUpgradeTimer(version, convert);

    public new void OnUpgrade(int version, Action<CommandContext> step) => base.OnUpgrade(version, step);
}

internal sealed class OpenOnDisk : Open, IStoredOnDisk;

internal static class OpenDriving
{
    public static void Run<T>(this Driver<T> driver, Action<CommandContext> handler, CommandOptions? options = null) where T : Open
    {
        driver.Machine.OnRun = handler;
        driver.Submit(new Open.Run(), options);
    }

    public static void Look<T>(this Driver<T> driver, Action<QueryContext> handler) where T : Open
    {
        driver.Machine.OnLook = handler;
        driver.Query(new Open.Look());
    }
}
