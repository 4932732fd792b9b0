using System.Diagnostics;

namespace AkkaPaxos.Node;

/// <summary>
/// The spans of commands, for OpenTelemetry: those of an <see cref="ActivitySource"/> by the name <see cref="Name"/>. Where nobody listens
/// to it, nothing is measured and nothing is sent with a command.
/// </summary>
internal static class Spans
{
    /// <summary>What OpenTelemetry's <c>AddSource</c> takes.</summary>
    public const string Name = "AkkaPaxos";

    /// <summary>Makes the spans.</summary>
    public static ActivitySource Source { get; } = new(Name);
}
