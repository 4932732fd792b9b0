namespace AkkaPaxos.Benchmarks.Service;

/// <summary>What a caller submits.</summary>
internal enum Operation
{
    /// <summary>Replaces an account's document.</summary>
    Save,

    /// <summary>Three of four commands are saves; the others start a message, an effect or a timer. All have idempotency keys.</summary>
    Mixed,

    /// <summary>Adds <see cref="LoadPlan.RowsPerCommand"/> rows.</summary>
    AddRows,

    /// <summary>Overwrites a random one of the first <see cref="LoadPlan.Rows"/> rows.</summary>
    SetRow,

    /// <summary>Sets a timer that is due in a day.</summary>
    Remind,

    /// <summary>Occupies the group for <see cref="LoadPlan.Milliseconds"/>.</summary>
    Compute,

    /// <summary>The same as a query.</summary>
    Report,

    Delete,

    /// <summary>A save with an idempotency key.</summary>
    KeyedSave,

    /// <summary>Sends a message to a random account.</summary>
    Transfer,

    /// <summary>Emits an effect.</summary>
    Notify,

    /// <summary>Sets a timer that is due in two seconds.</summary>
    RemindSoon,

    /// <summary>Returns a result of <see cref="LoadPlan.Bytes"/>.</summary>
    Render,
}

/// <summary>Commands that a node submits from within its own process. They are numbered, and end at a count or after a time.</summary>
internal sealed record LoadPlan(Operation Operation)
{
    public const int RowsPerCommand = 1000;

    public int From { get; init; }

    public int Count { get; init; } = int.MaxValue / 2;

    public double Seconds { get; init; } = 3600;

    /// <summary>Commands go to random accounts below this number; if 0, each goes to the account with its own number.</summary>
    public int Accounts { get; init; }

    public int Rows { get; init; }

    public int Milliseconds { get; init; } = 2;

    /// <summary>The size of a document, a row or a result.</summary>
    public int Bytes { get; init; } = 200;

    /// <summary>The number of closed-loop callers, which retry failed commands.</summary>
    public int Callers { get; init; } = 64;

    /// <summary>Commands per second of an open-loop load, without retries; 0 for closed-loop callers.</summary>
    public double Rate { get; init; }
}

/// <summary>The outcome of a <see cref="LoadPlan"/>. Latencies are those of acknowledged commands, including their retries.</summary>
/// <param name="Refused">Attempts that were refused as overload.</param>
/// <param name="Failed">Attempts that failed in another way.</param>
internal sealed record LoadResult(int Acknowledged, int Refused, int Failed, double Seconds, double P99Ms, double MaxMs)
{
    public double PerSecond => Acknowledged / Seconds;
}
