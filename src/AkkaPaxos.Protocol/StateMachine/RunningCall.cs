namespace AkkaPaxos.StateMachine;

/// <summary>One execution of a command or query.</summary>
/// <param name="Name">What it is, such as "command Deposit".</param>
/// <param name="Entity">Its entity; empty if it has none.</param>
/// <param name="Number">Distinguishes executions of equal queries.</param>
internal sealed record RunningCall(string Name, string Entity = "", long Number = 0)
{
    /// <summary>Its place in the log; null for a query.</summary>
    public Skip? Operation { get; init; }

    /// <summary>A sentence about it. The entity follows the predicate, because observers get a text only up to an entity's id.</summary>
    public string Describe(string predicate) => $"{Name}{(Operation is null ? "" : $" in slot {Operation.Slot}")} {predicate}"
        + (Entity.Length > 0 ? $" on entity \"{Entity}\"" : "");
}
