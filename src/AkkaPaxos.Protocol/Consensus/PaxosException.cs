namespace AkkaPaxos;

/// <summary>The base class of the exceptions with which a call to a group fails.</summary>
/// <param name="message">What happened, and what to do.</param>
public abstract class PaxosException(string message) : Exception(message)
{
    /// <summary>
    /// True if the command may have been executed, or may still be; retry it only with an idempotency key. False if this call had no effect
    /// and never will.
    /// </summary>
    public virtual bool IsOutcomeUnknown => false;
}
