using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// An actor system, and the life of a node that it serves. To create one takes as long as a second of a simulated cluster, as Akka.NET
/// reads its whole configuration anew each time, and that of Akka.Persistence too. So a system may be emptied after a life and serve
/// another one, which finds it like a new system. While it serves no life, its work is in no trace and draws on no chance.
/// </summary>
internal sealed class SimulatedSystem
{
    private static readonly ConcurrentDictionary<(string Name, Config Config, bool IsGuarded), ConcurrentStack<SimulatedSystem>> Spare = [];
    [ThreadStatic] private static SimulatedSystem? _creating;

    private readonly bool _isKept;
    private readonly Config _config;
    private bool _isGuarded;

    private SimulatedSystem(string name, Config config, bool isKept)
    {
        (_config, _isKept) = (config, isKept);
        var before = _creating;
        _creating = this;
        try
        {
            Actors = (ExtendedActorSystem)ActorSystem.Create(name, config);
        }
        finally
        {
            _creating = before;
        }
        Actors.RegisterExtension(new ClusterRefusal());
        var log = new LogListener(this);
        foreach (var type in new[] { typeof(Error), typeof(Warning), typeof(DeadLetter), typeof(UnhandledMessage), typeof(MessageSent) })
            Actors.EventStream.Subscribe(log, type);
    }

    /// <summary>The system that is being created on this thread. The classes that HOCON names find their simulation by it.</summary>
    public static SimulatedSystem Creating =>
        _creating ?? throw new InvalidOperationException("this class runs only in an actor system created by the simulation");

    public ExtendedActorSystem Actors { get; }

    /// <summary>The life that it serves, or has served last; null while it is made ready for the next one.</summary>
    public Incarnation? Life { get; private set; }

    /// <summary>Set by the dispatcher.</summary>
    public SimulatedDispatcher Dispatcher { get; set; } = null!;

    /// <summary>A new system for one life.</summary>
    /// <param name="life">The life.</param>
    /// <param name="config">The system's configuration.</param>
    public static SimulatedSystem New(Incarnation life, Config config)
    {
        var system = new SimulatedSystem(life.Node.Name, config, false);
        return system.Serve(life);
    }

    /// <summary>A system whose journal and snapshot store run already. It is a spare one where there is one.</summary>
    /// <param name="life">The life.</param>
    /// <param name="config">The system's configuration. A spare system was created with this very object.</param>
    /// <param name="isKept">Whether it becomes a spare one when the life is over.</param>
    /// <param name="isGuarded">Whether its roles reach the stores through a <see cref="StoreGuard"/>.</param>
    public static SimulatedSystem Ready(Incarnation life, Config config, bool isKept, bool isGuarded = false)
    {
        if (isKept && Spare.TryGetValue((life.Node.Name, config, isGuarded), out var spare) && spare.TryPop(out var system))
            return system.Serve(life);
        system = new SimulatedSystem(life.Node.Name, config, isKept) { _isGuarded = isGuarded };
        if (isGuarded) GuardedPlugin.Install(system.Actors);
        var persistence = Persistence.Instance.Apply(system.Actors);
        persistence.JournalFor(null);
        persistence.SnapshotStoreFor(null);
        return system.Serve(life);
    }

    /// <summary>
    /// Ends the life. A crash runs no actor's PostStop, so the system is forgotten and not terminated. One that is kept is emptied.
    /// </summary>
    public void End()
    {
        if (!_isKept) return;
        Life = null;
        foreach (var actor in Actors.Provider.Guardian.Children) Actors.Stop(actor);
        Dispatcher.RunAll();
        if (Dispatcher.IsEmpty) Spare.GetOrAdd((Actors.Name, _config, _isGuarded), _ => new ConcurrentStack<SimulatedSystem>()).Push(this);
    }

    private SimulatedSystem Serve(Incarnation life)
    {
        Dispatcher.RunAll();
        Life = life;
        return this;
    }

    /// <summary>
    /// The listener passes on what a system publishes. It is a plain reference, as a logger's actor would block the system's creation.
    /// </summary>
    private sealed class LogListener(SimulatedSystem system) : WatchableRef
    {
        public override ActorPath Path { get; } = system.Actors.Provider.RootPath / "simulation-log";

        public override IActorRefProvider Provider => system.Actors.Provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (system.Life is not { IsAlive: true } life) return;
            if (message is DeadLetter { Recipient: EmptyLocalActorRef missing }) Selections.RequireSimulatedPath(life, missing.Path);
            life.Node.World.OnPublished(life.Node, message);
        }
    }
}
