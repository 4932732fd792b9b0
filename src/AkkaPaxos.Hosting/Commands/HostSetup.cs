using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Serialization;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting;

/// <summary>What a host's actor system gets besides its configuration, such as a journal's data source or a serializer.</summary>
internal static class HostSetup
{
    /// <summary>The same for the actor system of a command. Akka.Hosting assembles it only while it creates its own.</summary>
    public static ActorSystemSetup Of(IServiceProvider services)
    {
        var akka = services.GetRequiredService<AkkaConfigurationBuilder>();
        var serializers = SerializationSetup.Create(system =>
        [
            .. Read<IEnumerable<object>>(akka, "Serializers").Select(added => SerializerDetails.Create(Read<string>(added, "Id"),
                Read<Func<ExtendedActorSystem, Serializer>>(added, "SerializerFactory")(system),
                Read<ImmutableHashSet<Type>>(added, "TypeBindings"))),
        ]);
        return akka.Setups.Aggregate(ActorSystemSetup.Create(DependencyResolverSetup.Create(services), serializers),
            (all, setup) => all.And(setup));
    }

    // Akka.Hosting does not publish a builder's serializers.
    private static T Read<T>(object owner, string name) => (T)owner.GetType().InvokeMember(name,
        BindingFlags.GetField | BindingFlags.GetProperty | BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic,
        binder: null, owner, args: null, CultureInfo.InvariantCulture)!;
}
