namespace AkkaPaxos.MultiPaxos;

/// <summary>Leader to its scout, commanders and confirmers: messages can be lost, so retry the acceptors that have not replied.</summary>
public sealed record Resend : INodeMessage
{
    /// <summary>The only instance.</summary>
    public static readonly Resend Instance = new();

    private Resend()
    {
    }
}
