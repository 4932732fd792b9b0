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

    internal TestNode(TestCluster<T> cluster, int id, TestApplication release) => (_cluster, Id, Application) = (cluster, id, release);

    private sealed record Running(ActorSystem System, IReadOnlyList<Paxos> Groups);

    /// <summary>The node's id, from 1.</summary>
    public int Id { get; }

    /// <summary>Whether it has been started, and not stopped or crashed since.</summary>
    public bool IsRunning => _running is not null;

    /// <summary>Calls the state machine through this node. The reference stays valid across restarts.</summary>
    /// <exception cref="InvalidOperationException">The class is an entity; use <c>Entities</c>.</exception>
    public IReplicated<T> StateMachine => Release.Contract.IsEntity
        ? throw new InvalidOperationException($"{Release.Contract.Machine} is an entity; use Entities[id]")
        : field ??= new ForwardingReference<T>(() => new StateMachineReference<T>(Release.Codec, GroupOf(0)));

    internal TestApplication Application { get; private set; }

    internal MachineFactory Release => Application.Classes[0];

    /// <summary>The group of each class.</summary>
    internal IReadOnlyList<Paxos> Groups => Current.Groups;

    /// <summary>Why the running node can no longer serve; null if it can.</summary>
    internal string? Failure => Groups.FirstOrDefault(group => group.Failed.IsCompleted)?.Failed.Result.Message
        .Replace(ConfiguredTypeOf(Release).Name, Release.Contract.Machine.Name);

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
    public async Task RestartAsync(Func<ReplicatedStateMachine>? release = null, CancellationToken cancellationToken = default) =>
        await DeployAsync(release is null ? null : new TestApplication().Add(new(release)), cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    public override string ToString() => $"node {Id}";

    internal Paxos GroupOf(int index) => Groups[index];

    internal PaxosEntities EntitiesOf(int index) => PaxosEntities.Get(Current.System, NameOf(index));

    internal async Task DeployAsync(TestApplication? release, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_cluster.IsDisposed, _cluster);
        foreach (var (next, current) in (release ?? Application).RequireComplete().Classes.Zip(Application.Classes))
            if (next.Contract.IsEntity != current.Contract.IsEntity)
                throw new ArgumentException($"{next.Contract.Machine} cannot replace {current.Contract.Machine}: only one is an entity");
        var previousUpgrades = _cluster.Logs.Select(log => log.LastUpgrade).ToList();
        await StopAsync().ConfigureAwait(false);
        await Task.Run(() => Launch(release), cancellationToken).ConfigureAwait(false);
        await _cluster.WaitUntilServingAsync(this, cancellationToken).ConfigureAwait(false);
        foreach (var (index, previous) in previousUpgrades.Index())
            await _cluster.WaitForUpgradeAsync(index, previous, cancellationToken).ConfigureAwait(false);
    }

    internal void Launch(TestApplication? next)
    {
        Application = next ?? Application;
        var classes = Application.Classes.Index().ToDictionary(added => ConfiguredTypeOf(added.Item));
        var machines = new StateMachineSetup(type => Observe(classes[type].Item.Create(), _cluster.Logs[classes[type].Index]));
        var system = ActorSystem.Create(GroupName,
            ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(Settings()), _cluster.Network, machines, Application.Effects));
        try
        {
            ((ShiftedScheduler)system.Scheduler).Clock = () => _cluster.Now;
            var groups = Paxos.GetAll(system).ToDictionary(group => group.Settings.PartOf ?? group.Settings.Group);
            _running = new Running(system, [.. Enumerable.Range(0, classes.Count).Select(index => groups[NameOf(index)])]);
        }
        catch
        {
            _cluster.Network.Disconnect(system);
            _ = system.Terminate();
            throw;
        }
    }

    /// <summary>Null if the node votes and has executed every acknowledged command.</summary>
    internal async Task<string?> WhyNotServingAsync(CancellationToken cancellationToken)
    {
        foreach (var group in Groups)
            if ((await Readiness.ExamineAsync(group.Runtime, cancellationToken).ConfigureAwait(false)).NotReady is { } why)
                return $"node {Id} does not serve: {why}";
        return null;
    }

    private static string NameOf(int index) => index == 0 ? GroupName : $"{GroupName}{index + 1}";

    // Nodes compare the name of this class. A single one hides behind its wrapper, so that a class of any name can replace it.
    private Type ConfiguredTypeOf(MachineFactory release) => Application.Classes.Count > 1 ? release.Contract.Machine
        : release.IsOnDisk ? typeof(ObservedMachineOnDisk) : typeof(ObservedMachine);

    private ObservedMachine Observe(ReplicatedStateMachine machine, RecordedLog log)
    {
        return machine is IStoredOnDisk ? new ObservedMachineOnDisk(machine, Record) : new ObservedMachine(machine, Record);

        // The exception stops the replica. A node's own checks would find the difference later, and could not name the command.
        void Record(RecordedEntry entry)
        {
            if (log.AddIfNew(entry, machine.Contract)?.DifferenceTo("at first", entry, $"on node {Id}") is { } difference)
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
          {{string.Concat(Application.Classes.Select(GroupSettings))}}
        }
        """).WithFallback(PaxosSettings.DefaultConfig());

    private string GroupSettings(MachineFactory release, int index) => $$"""
        groups.{{NameOf(index)}} {
          state-machine = "{{ConfiguredTypeOf(release).AssemblyQualifiedName}}"
          # No node is preferred, so leadership moves only when the leader stops.
          leader.priority = 1
          {{(release.Contract.IsEntity ? "count = 1" : "")}}
        }

        """;

    private string Member => $$"""{ id = {{Id}}, address = "akka.tcp://{{GroupName}}@127.0.0.1:{{Id}}" }""";
}

/// <summary>The members of a <see cref="TestNode{T}"/> that only entities have.</summary>
public static class TestNodeExtensions
{
    extension<T>(TestNode<T> node) where T : ReplicatedEntity
    {
        /// <summary>Calls the entities through this node. The references stay valid across restarts.</summary>
        public IReplicatedEntities<T> Entities =>
            new ForwardingEntities<T>(() => new EntityReferences<T>(node.Release.Codec, node.EntitiesOf(0)));
    }
}
