using Akka.Actor;
using Akka.Event;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// Stops the node if the actor of one of its stores runs out of memory. Akka would restart that actor without its calls, whose callers
/// would then wait forever.
/// </summary>
internal sealed class MemoryFailureWatch(NodeRuntime node) : UntypedActor
{
    protected override void PreStart() => Context.System.EventStream.Subscribe(Self, typeof(Error));

    protected override void OnReceive(object message)
    {
        if (message is Error error && error.Cause.IsOutOfMemory() && error.LogClass.IsAssignableTo(typeof(SupervisorStrategy))
            && IsOfStore(error.LogSource))
            node.Stop(NodeFailedException.Crashed("a store of the node", error.Cause));
    }

    private static bool IsOfStore(string actor)
    {
        var (plugins, config) = (PersistencePlugins.Of(Context.System), Context.System.Settings.Config);
        return actor.Contains("/system/akkapaxos.", StringComparison.Ordinal)
            || Is(plugins.Journal, "journal") || Is(plugins.Snapshots, "snapshot-store");

        bool Is(string plugin, string kind) =>
            (plugin.Length > 0 ? plugin : config.GetString($"akka.persistence.{kind}.plugin")) is { Length: > 0 } id
            && actor.Contains($"/system/{id}", StringComparison.Ordinal);
    }
}
