namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>What a <c>:cas</c> means that ends with <c>:fail</c> and names no error.</summary>
public enum FailedCas
{
    /// <summary>It did not happen, and shows nothing about the value. This is Jepsen's meaning.</summary>
    Ignore,

    /// <summary>It found another value than the expected one.</summary>
    Mismatch,
}

/// <summary>What orders the events of a history file.</summary>
public enum EventOrder
{
    /// <summary>Their position in the file, as in Jepsen.</summary>
    File,

    /// <summary>Their <c>:time</c>, which must come from one clock.</summary>
    Time,
}

/// <summary>How to read and check a history file.</summary>
public sealed record HistoryOptions
{
    /// <summary>The meaning of a failed compare-and-set; null for that of the file's format.</summary>
    public FailedCas? FailedCas { get; init; }

    /// <summary>The order of events; null to refuse a file whose verdict depends on it.</summary>
    public EventOrder? Order { get; init; }

    /// <summary>The initial value of every register, as EDN, such as <c>0</c>; null for nil.</summary>
    public string? Initial { get; init; }

    /// <summary>The search limit.</summary>
    public CheckLimit Limit { get; init; } = CheckLimit.None;
}
