using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>Compares all executions of each command in a simulation, and checks the test's invariant after the first one.</summary>
/// <remarks>
/// Replicas that never restart agree on state in fields, so each command also runs on an instance that was restored just before its slot.
/// The test's queries run on that instance and on one that never restarts.
/// </remarks>
internal sealed class DeterminismCheck(MachineFactory release, SimulatorOptions options) : IDisposable
{
    public const string Advice = "keep all state in replicated collections, and take time and randomness from the context";
    private const string OnRestarted = "on a replica that had just restarted";

    private readonly LocalReplica _restarted = new(release);
    private readonly LocalReplica _longRunning = new(release);

    public CallerCheck Callers { get; } = new(release.Contract, options.Model?.Invoke());

    public RecordedLog Log { get; } = new();

    /// <summary>The first failed check; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <summary>The state after the latest command that any replica has executed.</summary>
    public LocalReplica Latest => _longRunning;

    /// <summary>Queries that state, and compares the results between replicas.</summary>
    public StateView View(string entityId) => new(_restarted, entityId, CompareQuery);

    /// <summary>The earliest timers of that state.</summary>
    public IEnumerable<Call> TimersDueBy(DateTimeOffset time) => DueTimers.Parse(_longRunning.Query(DueTimers.Query(time)));

    /// <summary>Takes an execution from any replica.</summary>
    public void Observe(RecordedEntry entry)
    {
        if (Problem is not null) return;
        if (Log.AddIfNew(entry, release.Contract) is { } first)
        {
            Report(first.DifferenceTo("on one replica", entry, "on another"));
            return;
        }
        if (entry.Index == 0) _restarted.Restart();
        Report(entry.DifferenceTo("on one replica", _longRunning.Repeat(entry), "on another"));
        Report(entry.DifferenceTo("on one replica", _restarted.Repeat(entry), OnRestarted));
        if (entry is { Call: null, IsRejected: true })
            Problem ??= $"in slot {entry.At.Slot}, {entry.Reply.Message.ReplaceLineEndings(" ")}";
        // Other exceptions are ordinary outcomes, but these show a bug in a type or a handler.
        if (entry.Reply.Message.EndsWith(RoundTripCheck.OptOut, StringComparison.Ordinal)
            || entry.Reply.Message.EndsWith(ValueCopies.Remedy, StringComparison.Ordinal))
            Problem ??= $"{entry.Subject} failed: {entry.Reply.Message}";
        Problem ??= Callers.Check(entry);
        foreach (var entityId in entry.Call is { } call ? [call.Entity] : release.Contract.IsEntity ? options.EntityIds : [""])
            CheckInvariant(entry, entityId);
    }

    public void Dispose()
    {
        _restarted.Dispose();
        _longRunning.Dispose();
    }

    private void CheckInvariant(RecordedEntry entry, string entityId)
    {
        if (options.Invariant is not { } invariant || Problem is not null) return;
        var when = $"{(entry.Call is null && entityId.Length > 0 ? $"for entity \"{entityId}\" " : "")}after {entry.Subject}";
        try
        {
            if (!invariant(View(entityId))) Problem ??= $"the invariant is false {when}";
        }
        catch (Exception e)
        {
            Problem ??= $"the invariant threw {e.GetType().Name} {when}: {e.Message.ReplaceLineEndings(" ")}";
        }
    }

    private void CompareQuery(Call query, Reply reply)
    {
        var other = Reply.Parser.ParseFrom(_longRunning.Query(query.ToByteArray()).Span);
        if (other.Status == reply.Status && other.Result == reply.Result) return;
        Report($"after {Log.Last?.Subject ?? "the start"}, query {RecordedEntry.SubjectOf(query)} {RecordedEntry.OutcomeOf(other)} on one "
            + $"replica, but {RecordedEntry.OutcomeOf(reply)} {OnRestarted}");
    }

    private void Report(string? difference)
    {
        if (difference is not null)
            Problem ??= $"{difference}; {Advice}"
                + (options.PreviousRelease is null ? "" : ", and keep the previous release's behavior with context.Version");
    }
}
