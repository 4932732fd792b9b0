namespace AkkaPaxos.TestKit;

/// <summary>A generated command with its receiver in a <see cref="TestApplication"/>.</summary>
public sealed class TestCommand
{
    private TestCommand(Type receiver, string entityId, ICommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        (Receiver, EntityId, Command) = (receiver, entityId, command);
    }

    internal Type Receiver { get; }

    internal string EntityId { get; }

    internal ICommand Command { get; }

    /// <summary>Addresses a command to an entity.</summary>
    public static TestCommand To<T>(string id, ICommand command) where T : ReplicatedEntity
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return new(typeof(T), id, command);
    }

    /// <summary>Addresses a command to a state machine that has no entities.</summary>
    public static TestCommand To<T>(ICommand command) where T : ReplicatedStateMachine => new(typeof(T), "", command);
}
