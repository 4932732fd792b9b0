using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Gives the explorer and the guided search access to actors, and classifies their types by owner.</summary>
internal static class Introspection
{
    private static readonly ConcurrentDictionary<Type, bool> Platform = [];

    /// <summary>Null if the actor has not started.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Actor")]
    public static extern ActorBase? ActorOf(ActorCell cell);

    /// <summary>Whether a type belongs to .NET, Akka.NET or protobuf, or is a collection that the compiler has generated.</summary>
    public static bool IsOfPlatform(Type type) => Platform.GetOrAdd(type, static type => type.IsArray
        || type.Name.StartsWith("<>z", StringComparison.Ordinal) || type.Assembly.GetName().Name!.Split('.') is
            ["System" or "Microsoft" or "Google", ..] or ["Akka"] or ["Akka", "Persistence"]);

    /// <summary>Whether a type belongs to the standard protocol, its mutants or the simulator.</summary>
    public static bool IsStandard(Type type) =>
        type != typeof(AbsentRole) && (type.IsBuiltIn() || type.Assembly == typeof(Introspection).Assembly);

    public static bool IsCustom(Type type) => !IsStandard(type) && !IsOfPlatform(type);

    /// <summary>Whether an actor has a custom class that derives from no standard role.</summary>
    public static bool IsFromScratch(IActorRef actor) => actor is ActorRefWithCell { Underlying.Props.Type: { } type } && IsCustom(type)
        && Node.RoleRegistry.IsFromScratch(type) && !type.IsAssignableTo(typeof(LeaderChild));
}
