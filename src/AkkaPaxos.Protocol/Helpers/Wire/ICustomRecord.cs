namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Marks a custom role's journal event. It is stored as JSON with a checksum, so that the role never recovers from a damaged event.
/// </summary>
public interface ICustomRecord : IPaxosRecord;
