using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using AkkaPaxos.Timing;

namespace AkkaPaxos.Threads;

/// <summary>
/// A scheduler whose thread sleeps until the next timer is due (<c>akka.scheduler.implementation</c>). Akka's own wakes at a fixed rate,
/// and rounds every delay up to its next tick.
/// </summary>
/// <remarks>
/// Timers whose period is a whole number of seconds, such as Akka.Cluster's, repeat on whole seconds of <see cref="MonotonicClock"/>, so
/// that they share a wake-up. A repeating timer skips the periods that it has missed. Delays of a minute or more end on the next
/// tenth of a second, so that they share wake-ups too.
/// <para>
/// Timers that are due together fire in small batches, each after the thread pool has reached the previous one. So the ticks and timeouts
/// of a thousand groups slow down together on an overloaded node. Otherwise they would crowd out the messages that they wait for.
/// Repeating timers, which groups do not use, go first, or Akka.Cluster's heartbeats would be late and the node would seem unreachable.
/// </para>
/// </remarks>
internal sealed class TicklessScheduler : SchedulerBase, IDisposable
{
    private const int MinPurgeCount = 1024;
    private const int BatchSize = 16;
    // Timers must also fire while the pool's threads are blocked.
    private static readonly TimeSpan MaxWaitForPool = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryWithoutMemory = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongDelay = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LongDelayResolution = TimeSpan.FromMilliseconds(100);

    private sealed record Entry(Action Run, TimeSpan Interval, ICancelable? Cancelable)
    {
        /// <summary>Whether it sends a message. If that throws, nothing was sent.</summary>
        public bool IsMessage { get; init; }

        public bool IsCancelled => Cancelable?.IsCancellationRequested == true;
    }

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly PriorityQueue<Entry, (TimeSpan Due, long Order)> _entries = new(); // also the monitor that guards the other fields
    private readonly PriorityQueue<Entry, (TimeSpan Due, long Order)> _repeating = new();
    private long _order;
    private int _purgeAt = MinPurgeCount;
    private TimeSpan _sleepsUntil; // zero while the thread is awake
    private bool _isStopped;
    private int _firedInARow; // only the scheduler's thread uses it

    public TicklessScheduler(Config config, ILoggingAdapter log) : base(config, log) =>
        new Thread(RunUntilStopped) { IsBackground = true, Name = "scheduler" }.UnsafeStart();

    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(_startedAt);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    /// <summary>Ends the thread, and fires each pending timer once, as Akka's scheduler does. Otherwise its waiter would hang.</summary>
    public void Dispose()
    {
        List<Entry> pending;
        lock (_entries)
        {
            _isStopped = true;
            pending = [.. _entries.UnorderedItems.Concat(_repeating.UnorderedItems).OrderBy(at => at.Priority).Select(at => at.Element)];
            _entries.Clear();
            _repeating.Clear();
            Monitor.Pulse(_entries);
        }
        foreach (var entry in pending.Where(entry => !entry.IsCancelled))
        {
            try
            {
                entry.Run();
            }
            catch (SchedulerException)
            {
                // The action tried to schedule its successor.
            }
            catch (Exception e)
            {
                Log.Error(e, "a scheduled action failed");
            }
        }
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, () => receiver.Tell(message, sender), cancelable, isMessage: true);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(initialDelay, interval, () => receiver.Tell(message, sender), cancelable, isMessage: true);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action.Run, cancelable);

    private void Add(TimeSpan delay, TimeSpan interval, Action run, ICancelable? cancelable, bool isMessage = false)
    {
        var (entry, due) = (new Entry(run, interval, cancelable) { IsMessage = isMessage }, FirstDue(MonotonicClock, delay));
        lock (_entries)
        {
            // Akka's own actors expect this exception during termination.
            if (_isStopped) throw new SchedulerException("cannot enqueue after timer shutdown");
            if (_entries.Count + _repeating.Count >= _purgeAt)
                _purgeAt = Math.Max(MinPurgeCount, 2 * (Purge(_entries) + Purge(_repeating)));
            (interval > TimeSpan.Zero ? _repeating : _entries).Enqueue(entry, (due, _order++));
            if (due >= _sleepsUntil) return;
            _sleepsUntil = TimeSpan.Zero;
            Monitor.Pulse(_entries);
        }
    }

    /// <returns>The number of timers that are left.</returns>
    private static int Purge(PriorityQueue<Entry, (TimeSpan Due, long Order)> queue)
    {
        var live = queue.UnorderedItems.Where(item => !item.Element.IsCancelled).ToList();
        queue.Clear();
        queue.EnqueueRange(live);
        return live.Count;
    }

    private void RunUntilStopped()
    {
        Entry? due = null; // kept while the heap is full, because an actor schedules its next tick only when it gets this one
        while (true)
        {
            try
            {
                if ((due ??= WaitForNext()) is not { } entry) return;
                if (++_firedInARow > BatchSize) WaitForPool();
                if (!entry.IsMessage) due = null; // an action may fail halfway, and must not run twice
                if (!entry.IsCancelled) entry.Run();
                due = null;
            }
            catch (OutOfMemoryException)
            {
                Thread.Sleep(RetryWithoutMemory); // logging would fail too
            }
            catch (Exception e)
            {
                due = null;
                Log.Error(e, "a scheduled action failed");
            }
        }
    }

    private void WaitForPool()
    {
        _firedInARow = 1;
        var reached = new TaskCompletionSource();
        ThreadPool.UnsafeQueueUserWorkItem(static marker => marker.SetResult(), reached, preferLocal: false);
        reached.Task.Wait(MaxWaitForPool);
    }

    private Entry? WaitForNext()
    {
        lock (_entries)
        {
            while (!_isStopped)
            {
                var now = MonotonicClock;
                var queue = _repeating.TryPeek(out _, out var repeats)
                    && (repeats.Due <= now || !_entries.TryPeek(out _, out var once) || repeats.Due < once.Due) ? _repeating : _entries;
                if (!queue.TryPeek(out var entry, out var at)) Sleep(now, TimeSpan.MaxValue);
                else if (entry.IsCancelled) queue.Dequeue();
                else if (at.Due > now) Sleep(now, at.Due);
                else
                {
                    queue.Dequeue();
                    if (entry.Interval > TimeSpan.Zero) queue.Enqueue(entry, (NextDue(at.Due, entry.Interval, now), _order++));
                    return entry;
                }
            }
            return null;
        }
    }

    private void Sleep(TimeSpan now, TimeSpan until)
    {
        (_sleepsUntil, _firedInARow) = (until, 0);
        Monitor.Wait(_entries, (int)Math.Min(Math.Ceiling((until - now).TotalMilliseconds), int.MaxValue));
        _sleepsUntil = TimeSpan.Zero;
    }

    internal static TimeSpan FirstDue(TimeSpan now, TimeSpan delay) =>
        delay < LongDelay ? After(now, delay) : TimerAlignment.RoundUp(After(now, delay), LongDelayResolution);

    private static TimeSpan NextDue(TimeSpan due, TimeSpan interval, TimeSpan now)
    {
        var next = After(After(due, interval) > now ? due : now, interval);
        return interval.Ticks % TimeSpan.TicksPerSecond == 0 ? TimerAlignment.RoundUp(next, TimeSpan.FromSeconds(1)) : next;
    }

    private static TimeSpan After(TimeSpan time, TimeSpan delay) => delay > TimeSpan.MaxValue - time ? TimeSpan.MaxValue : time + delay;
}
