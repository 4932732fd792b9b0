namespace AkkaPaxos.Kv.Services;

/// <summary>Asks for an election's leader. Like that of <see cref="WatchRequest"/>, its parser discards unknown fields.</summary>
public sealed partial class LeaderRequest
{
    static LeaderRequest() => _parser = _parser.WithDiscardUnknownFields(true);
}
