using Akka.Event;

namespace AkkaPaxos.Node;

/// <summary>
/// Drops Akka's routine log messages about nodes and clients coming and going, including its frequent connection warnings and their stack
/// traces.
/// </summary>
/// <remarks>
/// The node itself logs an unreachable member once. Unrecognized messages are kept. Install the filter with <c>LogFilterSetup</c>, and omit
/// it at <c>akka.loglevel = DEBUG</c>.
/// </remarks>
public sealed class QuietLogFilter : LogFilterBase
{
    // Akka's warnings and errors about normal events begin so.
    private static readonly string[] Normal =
    [
        // Remoting: a connection has ended, or could not be made.
        "Association with remote system", "Tried to associate with unreachable", "AssociationError", "Shut down address", "Invalid address",
        "No response from remote", "Detected unreachable", "Ignoring stale ACK", "Shutdown finished, but flushing", "Error caught channel",
        // Cluster: a member is silent, or its heartbeat is late.
        "Cluster Node [", "Couldn't join seed nodes",
    ];

    // Akka.Persistence says this in the name of one of our roles, which logs itself what it does about it.
    private static readonly string[] SaidByRoles =
    [
        "Persistence failure when replaying", "Failed to persist", "Failed to DeleteMessages", "Failed to DeleteSnapshot",
        "Failed to SaveSnapshot",
    ];

    // Causes of these types, which are internal to Akka.Remote, say that a connection has ended or could not be made.
    private static readonly string[] EndsOfConnections =
    [
        "EndpointDisassociatedException", "EndpointAssociationException", "InvalidAssociation", "ShutDownAssociation",
        "InvalidAssociationException",
        "AkkaProtocolException",
    ];

    /// <inheritdoc/>
    public override LogFilterType FilterType => LogFilterType.Content;

    /// <inheritdoc/>
    public override LogFilterDecision ShouldKeepMessage(LogEvent content, string? expandedMessage = null) =>
        IsNormal(content) ? LogFilterDecision.Drop : LogFilterDecision.Keep;

    private static bool IsNormal(LogEvent e)
    {
        var text = e.Message is LogMessage { Format: { } format } ? format : $"{e.Message}";
        if (e.LogSource.Contains("/user/paxos/", StringComparison.Ordinal)) return StartsWithOneOf(SaidByRoles, text);
        if (e.LogClass.Assembly.GetName().Name is not { } assembly
            || !(assembly == "Akka" || assembly.StartsWith("Akka.", StringComparison.Ordinal)))
            return false;
        if (e.LogLevel() <= LogLevel.InfoLevel) return true;
        if (e.Cause?.GetType() is { } cause && cause.Assembly.GetName().Name == "Akka.Remote" && EndsOfConnections.Contains(cause.Name))
            return true;
        return StartsWithOneOf(Normal, text) || IsOfFormerIncarnation(text);
    }

    // A member that was started again has another uid, and its former one is shut out once it has left the gossip. A member that is shut
    // out alive is told so, and logs it itself.
    private static bool IsOfFormerIncarnation(string text) =>
        text.StartsWith("Association to [", StringComparison.Ordinal) && text.Contains("] having UID [", StringComparison.Ordinal);

    private static bool StartsWithOneOf(string[] starts, string text) => starts.Any(s => text.StartsWith(s, StringComparison.Ordinal));
}
