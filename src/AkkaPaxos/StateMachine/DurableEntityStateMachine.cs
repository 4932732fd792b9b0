namespace AkkaPaxos.StateMachine;

/// <summary>
/// The entities of one group on disk, in an SQLite database: only those that were asked lately are in memory, and a node that starts reads
/// none. Derive a class without parameters, as from <see cref="EntityStateMachine{T}"/>.
/// </summary>
/// <remarks>
/// Every row has a checksum. A method throws <see cref="IOException"/> if the disk refuses something, and
/// <see cref="InvalidDataException"/> if the files are damaged. After either, every method but <see cref="Dispose"/> throws the same type.
/// </remarks>
/// <typeparam name="T">The entity.</typeparam>
public abstract class DurableEntityStateMachine<T> : EntityStateMachine<T>, IDurableStateMachine, IScrubbable where T : IEntity, new()
{
    private readonly EntitiesInSqlite _files;

    /// <summary>The files are not open yet.</summary>
    protected DurableEntityStateMachine() : this(new EntitiesInSqlite())
    {
    }

    private protected DurableEntityStateMachine(EntitiesInSqlite files) : base(files) => _files = files;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte>? Open(string folder)
    {
        if (_files.Open(folder) is not var (replica, totals)) return null;
        Totals = totals;
        return replica;
    }

    /// <inheritdoc/>
    public void Clear()
    {
        _files.Clear();
        Totals = new Proto.EntityTotals();
    }

    /// <inheritdoc/>
    public Action Checkpoint(ReadOnlyMemory<byte> replica) => _files.Checkpoint(replica, Totals);

    void IScrubbable.ScrubStep() => _files.ScrubStep(Totals);

    /// <summary>Closes the database, which takes back what is behind the last checkpoint.</summary>
    public void Dispose()
    {
        _files.Dispose();
        GC.SuppressFinalize(this);
    }
}
