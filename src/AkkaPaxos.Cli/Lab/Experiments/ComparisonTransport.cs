using AkkaPaxos.Links;
using AkkaPaxos.TestKit.Experiments;

namespace AkkaPaxos.Cli;

/// <summary>The transport that both sides of a comparison use on real nodes.</summary>
/// <param name="Description">Its name, and why it was chosen.</param>
/// <param name="Settings">The node settings that select it, as <c>key=value</c>.</param>
internal sealed record ComparisonTransport(string Description, IReadOnlyList<string> Settings)
{
    /// <summary>Direct links, unless a variant asks for remoting.</summary>
    public static ComparisonTransport For(IEnumerable<Experiment> variants) =>
        variants.FirstOrDefault(variant => variant.Config?.GetString("akkapaxos.links") == "akka") is { Name: var name }
            ? new($"Akka remoting on both sides ({name} sets akkapaxos.links)", ["akkapaxos.links=akka", CountingTransport.Setting])
            : new("direct links", ["akkapaxos.links=direct"]);
}
