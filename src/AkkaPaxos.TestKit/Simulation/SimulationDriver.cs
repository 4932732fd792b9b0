using System.IO.Hashing;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Dispatch;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The driver runs the mailboxes and timers of every simulated node on the caller's thread, in virtual time. Everything that is ready runs
/// before time moves. The driver does nothing by itself: a network calls it from within <see cref="Enter"/>. A mailbox or timer that is
/// touched from anywhere else would not replay, so it fails hard.
/// </summary>
internal sealed class SimulationDriver
{
    // After this many steps without a message over the network or a timer, roles are taken to keep each other busy for ever.
    private const int StepsWithoutEnd = 1_000_000;

    private readonly Random? _random;
    private readonly List<Ready> _sorted = [];
    private readonly Queue<Ready> _queue = new();
    private readonly PriorityQueue<VirtualTimer, (TimeSpan Due, long Number)> _timers = new();
    private long _number;
    private int _thread;
    private Exception? _leak;

    private readonly record struct Ready(string Path, long Number, Incarnation Owner, IRunnable Run);

    /// <param name="random">Picks the next mailbox among those that are ready; null for the one that was ready first.</param>
    public SimulationDriver(Random? random) => _random = random;

    /// <summary>The virtual time since the start.</summary>
    public TimeSpan Now { get; private set; }

    /// <summary>A hash of all events, which is equal for equal runs.</summary>
    public TraceHash Trace { get; } = new();

    /// <summary>The path of the actor whose turn it is, with its system's name before it; null between turns.</summary>
    public string? Running { get; private set; }

    /// <summary>The number of mailbox runs so far.</summary>
    public long Steps { get; private set; }

    /// <summary>The timers that are set and not cancelled, by the time at which they are due.</summary>
    public IEnumerable<VirtualTimer> Timers =>
        _timers.UnorderedItems.Where(t => t.Element.IsPending).OrderBy(t => t.Priority).Select(t => t.Element);

    /// <summary>Makes the calling thread the simulation's until the result is disposed of.</summary>
    /// <exception cref="InvalidOperationException">Another thread is in the simulation.</exception>
    public Scope Enter()
    {
        var self = Environment.CurrentManagedThreadId;
        var before = Interlocked.CompareExchange(ref _thread, self, 0);
        if (before != 0 && before != self)
            throw new InvalidOperationException($"thread {self} entered a simulation that thread {before} is running; use one thread");
        if (before == 0) TurnWatchdog.OnEnter(this);
        var context = SynchronizationContext.Current;
        // Without a context, continuations stay on this thread.
        SynchronizationContext.SetSynchronizationContext(null);
        return new Scope(this, context, before == 0);
    }

    /// <summary>Fails when the caller is not the thread that is in the simulation.</summary>
    public void CheckThread()
    {
        if (Volatile.Read(ref _thread) == Environment.CurrentManagedThreadId) return;
        var leak = new InvalidOperationException(
            "a simulated actor was reached from outside the simulation's thread: in a role, replace Task.Run, Task.Delay and "
            + "ContinueWith by messages and timers; in a test, send through the simulated network");
        _leak ??= leak;
        throw leak;
    }

    /// <summary>Queues a mailbox that has work.</summary>
    public void Enqueue(Incarnation owner, string path, IRunnable run)
    {
        CheckThread();
        var ready = new Ready(path, _number++, owner, run);
        if (_random is null)
        {
            _queue.Enqueue(ready);
            return;
        }
        // The list is sorted by path, as the order in which mailboxes become ready may follow a hash table inside Akka.NET.
        var (low, high) = (0, _sorted.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (string.CompareOrdinal(_sorted[middle].Path, path) <= 0) low = middle + 1;
            else high = middle;
        }
        _sorted.Insert(low, ready);
    }

    /// <summary>Sets a timer of a node, or of the network where <paramref name="owner"/> is null.</summary>
    public VirtualTimer Schedule(
        Incarnation? owner, TimeSpan delay, TimeSpan? interval, object? message, ICanTell? receiver, Action action, Func<bool>? cancelled)
    {
        CheckThread();
        var timer = new VirtualTimer(++_number, owner, Now + delay, interval, message, receiver, action, cancelled) { Delay = delay };
        _timers.Enqueue(timer, (timer.Due, timer.Number));
        return timer;
    }

    /// <summary>Returns <see cref="Timers"/>, and forgets the others, which pile up if time passes without firing them.</summary>
    public List<VirtualTimer> CompactTimers()
    {
        var pending = Timers.ToList();
        _timers.Clear();
        foreach (var timer in pending) _timers.Enqueue(timer, (timer.Due, timer.Number));
        return pending;
    }

    /// <summary>Multiplies the remaining time of a node's timers.</summary>
    public void Stretch(Incarnation owner, double factor)
    {
        var pending = Timers.ToList();
        foreach (var timer in pending.Where(timer => timer.Owner == owner)) timer.Stretch(Now, factor);
        _timers.Clear();
        _timers.EnqueueRange(pending.Select(timer => (timer, (timer.Due, timer.Number))));
    }

    /// <summary>Runs all mailboxes that are ready. Time does not move.</summary>
    public void RunReady()
    {
        ThrowLeak();
        for (var steps = 0; TryTake(out var next); steps++)
        {
            if (steps == StepsWithoutEnd)
                throw new EndlessException($"the simulation is still busy after {steps} mailbox runs; the last was {next.Path}");
            if (next.Owner.IsAlive)
            {
                Steps++;
                Running = next.Path;
                next.Run.Run();
                Running = null;
            }
            ThrowLeak();
        }
    }

    // The leaking thread may not see the exception, as Akka.NET catches and logs what is thrown while an actor is told something.
    private void ThrowLeak()
    {
        if (_leak is not null) throw new InvalidOperationException(_leak.Message, _leak);
    }

    /// <summary>The time at which the next timer is due; null where none is set.</summary>
    public TimeSpan? NextDue()
    {
        while (_timers.TryPeek(out var timer, out var at))
        {
            if (timer.IsPending) return at.Due;
            _timers.Dequeue();
        }
        return null;
    }

    /// <summary>Moves time to the next timer, if it is due by <paramref name="until"/>, and fires it; false where none is.</summary>
    public bool FireNext(TimeSpan until)
    {
        if (NextDue() is not { } due || due > until) return false;
        var timer = _timers.Dequeue();
        Now = due > Now ? due : Now;
        Fire(timer);
        return true;
    }

    /// <summary>Fires a timer now, before it is due.</summary>
    public void Fire(VirtualTimer timer)
    {
        timer.Fire(Now, out var again);
        if (again is not null) _timers.Enqueue(again, (again.Due, again.Number));
    }

    /// <summary>Moves time on. Timers that are due before then stay pending.</summary>
    public void MoveTo(TimeSpan time)
    {
        if (time > Now) Now = time;
    }

    private bool TryTake(out Ready ready)
    {
        if (_random is null) return _queue.TryDequeue(out ready);
        ready = default;
        if (_sorted.Count == 0) return false;
        var index = _sorted.Count == 1 ? 0 : _random.Next(_sorted.Count);
        ready = _sorted[index];
        _sorted.RemoveAt(index);
        return true;
    }

    /// <summary>The actors of a node keep each other busy without end.</summary>
    internal sealed class EndlessException(string message) : InvalidOperationException(message);

    internal readonly struct Scope(SimulationDriver driver, SynchronizationContext? context, bool outermost) : IDisposable
    {
        public void Dispose()
        {
            if (outermost)
            {
                driver.Running = null; // an exception may have ended the turn
                Volatile.Write(ref driver._thread, 0);
            }
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }
}

/// <summary>A timer that is due at a virtual time.</summary>
internal sealed partial class VirtualTimer(
    long number, Incarnation? owner, TimeSpan due, TimeSpan? interval, object? message, ICanTell? receiver,
    Action action, Func<bool>? cancelled)
{
    private bool _over;

    public long Number => number;

    public Incarnation? Owner => owner;

    public TimeSpan Due { get; private set; } = due;

    /// <summary>
    /// The key of an actor's own timer; "" for anything else that is scheduled. Akka.NET wraps such a timer in a class of its own, whose
    /// text has the key: <c>TimerMsg { Key = Tick { }, ...</c> or <c>TimerMsg(key=Tick { }, ...</c>.
    /// </summary>
    public string Key => field ??=
        message?.GetType().Name.EndsWith("TimerMsg", StringComparison.Ordinal) != true ? ""
        : KeyInText().Match($"{message}") is { Success: true } match ? match.Groups[1].Value.Split('.', '+')[^1]
        : "timer";

    /// <summary>Its interval, or else the time for which it was set.</summary>
    public TimeSpan Delay { get => interval ?? field; init; }

    /// <summary>Its key, or else the class of its message.</summary>
    public string Name => Key.Length > 0 ? Key : message?.GetType().Name ?? "timer";

    /// <summary>Whether it ends a disk's sync.</summary>
    public bool IsSync => message is DiskQueue.Synced;

    /// <summary>The actor of its own node that it tells; null if it tells none.</summary>
    public IActorRef? LocalActor => receiver as ActorRefWithCell;

    /// <summary>The path of the actor that it tells; "" where it tells none.</summary>
    public string Receiver => field ??= receiver is IActorRef actor ? actor.Path.ToStringWithoutAddress() : "";

    public bool IsPending => !_over && owner is not { IsAlive: false } && cancelled?.Invoke() != true;

    public void Stretch(TimeSpan now, double factor) => (Due, interval) = (now + ((Due - now) * factor), interval * factor);

    public void Fire(TimeSpan now, out VirtualTimer? again)
    {
        again = null;
        if (!IsPending) return;
        _over = true;
        // The next timer is made before the action runs, as the action may cancel it.
        if (interval is { } every) again = new VirtualTimer(number, owner, now + every, interval, message, receiver, action, cancelled);
        action();
    }

    [GeneratedRegex(@"key\s*=\s*([\w.+/-]+)", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex KeyInText();
}

/// <summary>
/// The hash of a run's events. It takes texts and numbers, and nothing that differs by process, such as uids and hash codes.
/// </summary>
internal sealed class TraceHash
{
    private const ulong Start = 14695981039346656037;
    private const ulong Prime = 1099511628211;
    private readonly Dictionary<object, ulong> _known = [];

    public ulong Value { get; private set; } = Start;

    public void Add(ulong number) => Value = unchecked((Value ^ number) * Prime);

    public void Add(string text) => Add(Of(text, text));

    /// <summary>The hash of a text, as <see cref="Add(string)"/> adds it.</summary>
    public static ulong Of(string text)
    {
        var hash = Start;
        foreach (var c in text) hash = unchecked((hash ^ c) * Prime);
        return hash;
    }

    public void Add(Type type) => Add(Of(type, type.Name));

    public void Add(ReadOnlySpan<byte> bytes) => Add(XxHash3.HashToUInt64(bytes));

    // A run adds the same few paths and types again and again, so their hashes are kept.
    private ulong Of(object key, string text)
    {
        if (_known.TryGetValue(key, out var hash)) return hash;
        hash = Of(text);
        if (_known.Count < 100_000) _known.Add(key, hash);
        return hash;
    }
}
