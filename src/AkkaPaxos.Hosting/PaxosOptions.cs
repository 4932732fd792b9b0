using Akka.Hosting;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The settings that every node needs. Unset values, and all other settings, come from the <c>akkapaxos</c> configuration section.
/// </summary>
public sealed class PaxosOptions
{
    /// <summary>This node's ID in <see cref="Members"/>: <c>akkapaxos.node-id</c>.</summary>
    public int? NodeId { get; set; }

    /// <summary>
    /// The addresses of all nodes, including this one, by ID: <c>akkapaxos.members</c>. For example <c>akka.tcp://my-app@10.0.0.1:4053</c>,
    /// with the name passed to <c>AddAkka</c>.
    /// </summary>
    public IDictionary<int, string> Members { get; } = new SortedDictionary<int, string>();

    /// <summary>
    /// The replicated application, an <see cref="IStateMachine"/>: <c>akkapaxos.state-machine</c>. Unless it has a parameterless
    /// constructor, its dependencies are injected.
    /// </summary>
    public Type? StateMachine { get; set; }

    /// <summary>
    /// Additional groups, each with its own log, leader and state machine: <c>akkapaxos.groups</c>. Names consist of letters, digits,
    /// <c>-</c> and <c>_</c>. With groups, <see cref="StateMachine"/> is optional.
    /// </summary>
    public IDictionary<string, Type> Groups { get; } = new SortedDictionary<string, Type>(StringComparer.Ordinal);

    /// <summary>
    /// Entity sets for <see cref="Node.PaxosEntities"/>, by name: an <see cref="EntityStateMachine{T}"/>, and the number of groups to
    /// spread it over. That number cannot change later.
    /// </summary>
    public IDictionary<string, (Type StateMachine, int Groups)> Entities { get; } =
        new SortedDictionary<string, (Type StateMachine, int Groups)>(StringComparer.Ordinal);

    /// <summary>
    /// The directory for the node's journal and snapshots: <c>akkapaxos.data-directory</c>. Each node needs its own. The default,
    /// <c>data/node-ID</c> in the working directory, is created only in the Development environment.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>Whether the node keeps its data in memory only, for tests: <c>akkapaxos.durability = memory</c>.</summary>
    public bool InMemory { get; set; }

    internal string ToHocon()
    {
        List<string> settings = [];
        if (NodeId is { } id) settings.Add($"node-id = {id}");
        if (Members.Count > 0)
            settings.Add($"members = [{string.Join(", ", Members.Select(m => $"{{ id = {m.Key}, address = {m.Value.ToHocon()} }}"))}]");
        if (StateMachine is not null) settings.Add($"state-machine = {StateMachine.AssemblyQualifiedName.ToHocon()}");
        foreach (var (name, machine) in Groups)
            settings.Add($"groups.{name.ToHocon()}.state-machine = {machine.AssemblyQualifiedName.ToHocon()}");
        foreach (var (name, (machine, count)) in Entities)
            settings.Add($"groups.{name.ToHocon()} {{ state-machine = {machine.AssemblyQualifiedName.ToHocon()}, count = {count} }}");
        if (DataDirectory is not null) settings.Add($"data-directory = {DataDirectory.ToHocon()}");
        if (InMemory) settings.Add("durability = memory");
        return $"akkapaxos {{\n{string.Join('\n', settings)}\n}}";
    }
}
