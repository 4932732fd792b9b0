using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit;

/// <summary>A node of a <see cref="TestCluster{T}"/>. Its references are thread-safe; start and stop it from one thread.</summary>
/// <typeparam name="T">The state machine or entity.</typeparam>
public sealed class TestNode<T> where T : ReplicatedStateMachine
{
    private const string GroupName = "test";

    private readonly TestCluster<T> _cluster;
    private volatile Running? _running;

    internal TestNode(TestCluster<T> cluster, int id, MachineFactory release) => (_cluster, Id, Release) = (cluster, id, release);

    private sealed record Running(ActorSystem System, Paxos Group);

    /// <summary>The node's id, from 1.</summary>
    public int Id { get; }

    /// <summary>Whether it has been started, and not stopped or crashed since.</summary>
    public bool IsRunning => _running is not null;

    /// <summary>Calls the state machine through this node. The reference stays valid across restarts.</summary>
    /// <exception cref="InvalidOperationException">The class is an entity; use <c>Entities</c>.</exception>
    public IReplicated<T> StateMachine => Release.Contract.IsEntity
        ? throw new InvalidOperationException($"{Release.Contract.Machine} is an entity; use Entities[id]")
        : field ??= new ForwardingReference<T>(() => new StateMachineReference<T>(Release.Codec, Group));

    internal MachineFactory Release { get; private set; }

    internal Paxos Group => Current.Group;

    /// <summary>Why the running node can no longer serve; null if it can.</summary>
    internal string? Failure => Group.Failed.IsCompleted ? Group.Failed.Result.Message.Replace(Wrapper.Name, Release.Contract.Machine.Name)
        : null;

    internal PaxosEntities EntityGroups => PaxosEntities.Get(Current.System, GroupName);

    // The class that the node sees.
    private Type Wrapper => Release.IsOnDisk ? typeof(ObservedMachineOnDisk) : typeof(ObservedMachine);

    private Running Current => _running ?? throw new NodeFailedException($"node {Id} is not running; start it, or use another node");

    /// <summary>Shuts the node down cleanly: it transfers leadership and saves a snapshot. A stopped node is left as it is.</summary>
    public Task StopAsync() => Interlocked.Exchange(ref _running, null) is { } running
        ? CoordinatedShutdown.Get(running.System).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance) : Task.CompletedTask;

    /// <summary>Ends the node without warning. It keeps its journal, and replays it at the next start.</summary>
    public Task CrashAsync()
    {
        if (Interlocked.Exchange(ref _running, null) is not { } running) return Task.CompletedTask;
        _cluster.Network.Disconnect(running.System);
        return running.System.Terminate();
    }

    /// <summary>
    /// Starts the node from its data, after a clean stop if it is running. If a majority is running, this returns when the node serves, and
    /// after the upgrade if all nodes now support a higher version.
    /// </summary>
    /// <param name="release">Creates the state machine from now on, which may be another class; null to keep the node's release.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="TestClusterException">An upgrade step threw, or the node refuses this release and stays down.</exception>
    public async Task RestartAsync(Func<ReplicatedStateMachine>? release = null, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_cluster.IsDisposed, _cluster);
        var next = release is null ? null : new MachineFactory(release);
        if (next is not null && next.Contract.IsEntity != Release.Contract.IsEntity)
            throw new ArgumentException($"{next.Contract.Machine} cannot replace {Release.Contract.Machine}: only one is an entity");
        var previousUpgrade = _cluster.Log.LastUpgrade;
        await StopAsync().ConfigureAwait(false);
        await Task.Run(() => Launch(next), cancellationToken).ConfigureAwait(false);
        await _cluster.WaitUntilServingAsync(this, cancellationToken).ConfigureAwait(false);
        await _cluster.WaitForUpgradeAsync(previousUpgrade, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override string ToString() => $"node {Id}";

    internal void Launch(MachineFactory? next)
    {
        var release = Release = next ?? Release;
        var system = ActorSystem.Create(GroupName, ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(Settings()),
            _cluster.Network, new StateMachineSetup(_ => Observe(release.Create()))));
        try
        {
            ((ShiftedScheduler)system.Scheduler).Clock = () => _cluster.Now;
            _running = new Running(system, Paxos.GetAll(system)[0]);
        }
        catch
        {
            _cluster.Network.Disconnect(system);
            _ = system.Terminate();
            throw;
        }
    }

    /// <summary>Null if the node votes and has executed every acknowledged command.</summary>
    internal async Task<string?> WhyNotServingAsync(CancellationToken cancellationToken) =>
        (await Readiness.ExamineAsync(Group.Runtime, cancellationToken).ConfigureAwait(false)).NotReady is { } why
            ? $"node {Id} does not serve: {why}" : null;

    private ObservedMachine Observe(ReplicatedStateMachine machine)
    {
        return machine is IStoredOnDisk ? new ObservedMachineOnDisk(machine, Record) : new ObservedMachine(machine, Record);

        // The exception stops the replica. A node's own checks would find the difference later, and could not name the command.
        void Record(RecordedEntry entry)
        {
            if (_cluster.Log.AddIfNew(entry, machine.Contract)?.DifferenceTo("at first", entry, $"on node {Id}") is { } difference)
                throw new TestClusterException(difference);
        }
    }

    private Config Settings() => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = ERROR
          stdout-loglevel = ERROR
          log-dead-letters = off
          actor.provider = remote
          scheduler.implementation = "{{typeof(ShiftedScheduler).AssemblyQualifiedName}}"
          coordinated-shutdown { run-by-actor-system-terminate = off, run-by-clr-shutdown-hook = off }
          remote {
            retry-gate-closed-for = 50ms
            flush-wait-on-shutdown = 100ms
            log-remote-lifecycle-events = off
            dot-netty.tcp {
              transport-class = "{{typeof(InMemoryNetwork.NodeTransport).AssemblyQualifiedName}}"
              hostname = "127.0.0.1"
              port = {{Id}}
              maximum-frame-size = 4 MiB
            }
          }
        }
        akkapaxos {
          node-id = {{Id}}
          members = [{{string.Join(", ", _cluster.Nodes.Select(node => node.Member))}}]
          links = akka
          data-directory = {{HoconText.Quote(Path.Combine(_cluster.Folder, $"node-{Id}"))}}
          durability = relaxed
          # Automatic recovery would hide a replica that has diverged.
          recover = manual
          # AdvanceTimeAsync moves all clocks at once.
          leader.max-clock-skew = off
          # Test machines are often overloaded.
          call-timeout = 30s
          groups.{{GroupName}} {
            state-machine = "{{Wrapper.AssemblyQualifiedName}}"
            # No node is preferred, so leadership moves only when the leader stops.
            leader.priority = 1
            {{(Release.Contract.IsEntity ? "count = 1" : "")}}
          }
        }
        """).WithFallback(PaxosSettings.DefaultConfig());

    private string Member => $$"""{ id = {{Id}}, address = "akka.tcp://{{GroupName}}@127.0.0.1:{{Id}}" }""";
}

/// <summary>The members of a <see cref="TestNode{T}"/> that only entities have.</summary>
public static class TestNodeExtensions
{
    extension<T>(TestNode<T> node) where T : ReplicatedEntity
    {
        /// <summary>Calls the entities through this node. The references stay valid across restarts.</summary>
        public IReplicatedEntities<T> Entities =>
            new ForwardingEntities<T>(() => new EntityReferences<T>(node.Release.Codec, node.EntityGroups));
    }
}
