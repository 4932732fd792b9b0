using Akka.Actor;
using Akka.Configuration;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Takes the place of Akka.Cluster's extension, whose own error would recommend a setting that the simulation overrides.</summary>
internal sealed class ClusterRefusal : IExtensionId
{
    public Type ExtensionType => typeof(Akka.Cluster.Cluster);

    // Registration calls Get. Akka.NET calls CreateExtension only when the extension is first used.
    public object Get(ActorSystem system) => this;

    public object Apply(ActorSystem system) => this;

    public object CreateExtension(ExtendedActorSystem system) => throw new ConfigurationException(
        "Cluster.Get is not available in virtual time; read the members from RoleContext.Membership, and detect failures with timers");
}
