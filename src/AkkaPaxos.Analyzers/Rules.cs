using Microsoft.CodeAnalysis;

namespace AkkaPaxos.Analyzers;

/// <summary>The rules. In each message, {0} is the offending code, {1} the state machine, and {2} a specific remedy.</summary>
/// <remarks>A rule is an error if its findings make nodes diverge or lose data, and a warning if some of them may be harmless.</remarks>
internal static class Rules
{
    public static readonly DiagnosticDescriptor Clock = Rule("PAXOS001", "Command depends on the local clock or time zone",
        "A command of {1} uses {0}, which depends on the node's clock or time zone. Use context.Time, in UTC or with a fixed offset.");

    public static readonly DiagnosticDescriptor Guid = Rule("PAXOS002", "Command generates a random GUID",
        "A command of {1} uses {0}, which differs on every node. Use context.NewGuid() for an id. That can be predicted, so "
        + "create a token or any other secret in the caller, and pass it in the command.");

    public static readonly DiagnosticDescriptor Random = Rule("PAXOS003", "Command uses local randomness",
        "A command of {1} uses {0}, whose results differ between nodes. Use context.Random. That can be predicted, so create a "
        + "token or any other secret in the caller, and pass it in the command.");

    public static readonly DiagnosticDescriptor InputOutput = Rule("PAXOS004", "Command does I/O or reads the environment",
        "A command of {1} uses {0}, which accesses the outside world on every node and on every replay. "
        + "Do that in the caller, and pass the result in the command.", DiagnosticSeverity.Warning);

    public static readonly DiagnosticDescriptor Threads = Rule("PAXOS005", "Command uses threads, tasks or timers",
        "A command of {1} uses {0}, whose timing differs between nodes. Do the work synchronously, or use context.Schedule.",
        DiagnosticSeverity.Warning);

    public static readonly DiagnosticDescriptor Configuration = Rule("PAXOS006", "Command depends on configuration",
        "A command of {1} uses {0}, which is configuration and can differ between nodes and restarts. "
        + "Pass the value in the command, or store it in a replicated collection.", DiagnosticSeverity.Warning);

    public static readonly DiagnosticDescriptor Hash = Rule("PAXOS007", "Command uses a hash code that differs between processes",
        "A command of {1} uses {0}, which differs in every process. Use a stable hash, such as XxHash3 or SHA256.");

    public static readonly DiagnosticDescriptor State = Rule("PAXOS008", "Handler keeps state outside replicated collections",
        "A handler of {1} changes {0}, which is not replicated, saved or rolled back. "
        + "Use a replicated collection (Value, Map or Queue), or a variable inside the handler.");

    public static readonly DiagnosticDescriptor Order = Rule("PAXOS009", "Command depends on the order of hash codes",
        "A command of {1} uses the order of {0}, which can differ between processes. Sort the items, with an ordinal comparer.");

    public static readonly DiagnosticDescriptor LostWrite = Rule("PAXOS010", "Command changes a copy that is never saved",
        "A command of {1} changes {0}, which is a copy, so the change is lost. Read it into a variable, change that, and assign it back. "
        + "For a scratch copy, call DiscardCopies() on its collection.");

    public static readonly DiagnosticDescriptor Culture = Rule("PAXOS011", "Command compares strings by culture",
        "A command of {1} uses {0}, which compares strings differently on a node with another version of ICU, or none. "
        + "Pass StringComparer.Ordinal or StringComparison.Ordinal, or use a replicated map.");

    public static readonly DiagnosticDescriptor Runtime = Rule("PAXOS012", "Command depends on the runtime or the platform",
        "A command of {1} uses {0}, whose result differs between versions of .NET, platforms or their databases. {2}.");

    public static readonly DiagnosticDescriptor Tuple = Rule("PAXOS013", "Stored tuple can be misread after a change",
        "{1} stores {0}. The names of a tuple's items are not stored, so after a reordering old values would be read into the wrong "
        + "items. Use a record in new collections, and never reorder these items.", DiagnosticSeverity.Warning);

    private static DiagnosticDescriptor Rule(
        string id, string title, string message, DiagnosticSeverity severity = DiagnosticSeverity.Error) =>
        new(id, title, message, "Determinism", severity, isEnabledByDefault: true);
}
