using AkkaPaxos.Links;
using AkkaPaxos.TestKit.Experiments;

namespace AkkaPaxos.Cli;

/// <summary>The transport that both sides of a comparison use on real nodes.</summary>
/// <param name="Description">Its name, and why it was chosen.</param>
/// <param name="Settings">The node settings that select it, as <c>key=value</c>.</param>
internal sealed record ComparisonTransport(string Description, IReadOnlyList<string> Settings)
{
    /// <summary>Direct links carry only standard messages, so they are chosen only if no variant can send any others.</summary>
    public static ComparisonTransport For(IEnumerable<Experiment> variants)
    {
        foreach (var variant in variants)
        {
            if (variant.Roles.Count > 0) return Remoting($"{variant.Name} has custom roles");
            if (variant.Config?.GetString("akkapaxos.links") == "akka") return Remoting($"{variant.Name} sets akkapaxos.links");
        }
        return new("direct links", ["akkapaxos.links=direct"]);
    }

    private static ComparisonTransport Remoting(string reason) =>
        new($"Akka remoting on both sides ({reason})", ["akkapaxos.links=akka", CountingTransport.Setting]);
}
