namespace AkkaPaxos.TestKit;

/// <summary>Resolves a reference for each call, so that it follows a node through restarts and releases.</summary>
internal sealed class ForwardingReference<T>(Func<IReplicated<T>> current) : IReplicated<T> where T : ReplicatedStateMachine
{
    public async Task<TResult> SubmitAsync<TResult>(
        ICommand<TResult> command, CommandOptions? options, CancellationToken cancellationToken) =>
        await current().SubmitAsync(command, options, cancellationToken).ConfigureAwait(false);

    public async Task SubmitAsync(ICommand command, CommandOptions? options, CancellationToken cancellationToken) =>
        await current().SubmitAsync(command, options, cancellationToken).ConfigureAwait(false);

    public async Task<TResult> QueryAsync<TResult>(IQuery<TResult> query, QueryOptions? options, CancellationToken cancellationToken) =>
        await current().QueryAsync(query, options, cancellationToken).ConfigureAwait(false);

    public IAsyncEnumerable<TResult> WatchAsync<TResult>(IQuery<TResult> query, CancellationToken cancellationToken) =>
        current().WatchAsync(query, cancellationToken);

    public Task<int> GetVersionAsync(CancellationToken cancellationToken) => current().GetVersionAsync(cancellationToken);

    public IAsyncEnumerable<LoggedCommand> ReadLogAsync(long fromSlot, CancellationToken cancellationToken) =>
        current().ReadLogAsync(fromSlot, cancellationToken);
}

/// <inheritdoc cref="ForwardingReference{T}"/>
internal sealed class ForwardingEntities<T>(Func<IReplicatedEntities<T>> current) : IReplicatedEntities<T> where T : ReplicatedEntity
{
    public int GroupCount => 1;

    public Task<int> GetVersionAsync(CancellationToken cancellationToken) => current().GetVersionAsync(cancellationToken);

    public IReplicated<T> this[string id]
    {
        get
        {
            ArgumentException.ThrowIfNullOrEmpty(id);
            return new ForwardingReference<T>(() => current()[id]);
        }
    }

    public IAsyncEnumerable<string> ListAsync(string prefix, CancellationToken cancellationToken) =>
        current().ListAsync(prefix, cancellationToken);

    public IAsyncEnumerable<(string Id, TResult Result)> QueryAllAsync<TResult>(
        IQuery<TResult> query, string prefix, CancellationToken cancellationToken) =>
        current().QueryAllAsync(query, prefix, cancellationToken);

    public IAsyncEnumerable<LoggedCommand> ReadLogAsync(int group, long fromSlot, CancellationToken cancellationToken) =>
        current().ReadLogAsync(group, fromSlot, cancellationToken);
}
