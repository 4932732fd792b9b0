using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting;

// An open generic service cannot be registered with a factory, so these classes forward to the references that Replicated creates.

internal class InjectedStateMachine<T> : IReplicated<T> where T : ReplicatedStateMachine
{
    private readonly IReplicated<T> _target;

    public InjectedStateMachine(IServiceProvider services) : this(services, GroupLookup.NameOf(HostedNode.Start(services), typeof(T)))
    {
    }

    protected InjectedStateMachine(IServiceProvider services, string group) =>
        _target = Replicated.Get<T>(Paxos.Get(HostedNode.Start(services), group));

    public Task<TResult> SubmitAsync<TResult>(ICommand<TResult> command, CommandOptions? options, CancellationToken cancellationToken) =>
        _target.SubmitAsync(command, options, cancellationToken);

    public Task SubmitAsync(ICommand command, CommandOptions? options, CancellationToken cancellationToken) =>
        _target.SubmitAsync(command, options, cancellationToken);

    public Task<TResult> QueryAsync<TResult>(IQuery<TResult> query, QueryOptions? options, CancellationToken cancellationToken) =>
        _target.QueryAsync(query, options, cancellationToken);

    public IAsyncEnumerable<TResult> WatchAsync<TResult>(IQuery<TResult> query, CancellationToken cancellationToken) =>
        _target.WatchAsync(query, cancellationToken);

    public Task<int> GetVersionAsync(CancellationToken cancellationToken) => _target.GetVersionAsync(cancellationToken);

    public IAsyncEnumerable<LoggedCommand> ReadLogAsync(long fromSlot, CancellationToken cancellationToken) =>
        _target.ReadLogAsync(fromSlot, cancellationToken);
}

internal sealed class KeyedStateMachine<T>(IServiceProvider services, [ServiceKey] object group)
    : InjectedStateMachine<T>(services, $"{group}") where T : ReplicatedStateMachine;

internal class InjectedEntities<T> : IReplicatedEntities<T> where T : ReplicatedEntity
{
    private readonly IReplicatedEntities<T> _target;

    public InjectedEntities(IServiceProvider services) : this(services, GroupLookup.NameOf(HostedNode.Start(services), typeof(T)))
    {
    }

    protected InjectedEntities(IServiceProvider services, string name) =>
        _target = Replicated.GetEntities<T>(HostedNode.Start(services), name);

    public int GroupCount => _target.GroupCount;

    public Task<int> GetGroupCountAsync(CancellationToken cancellationToken) => _target.GetGroupCountAsync(cancellationToken);

    public Task<int> GetVersionAsync(CancellationToken cancellationToken) => _target.GetVersionAsync(cancellationToken);

    public IReplicated<T> this[string id] => _target[id];

    public IAsyncEnumerable<string> ListAsync(string prefix, CancellationToken cancellationToken) =>
        _target.ListAsync(prefix, cancellationToken);

    public IAsyncEnumerable<(string Id, TResult Result)> QueryAllAsync<TResult>(
        IQuery<TResult> query, string prefix, CancellationToken cancellationToken) =>
        _target.QueryAllAsync(query, prefix, cancellationToken);

    public IAsyncEnumerable<LoggedCommand> ReadLogAsync(int group, long fromSlot, CancellationToken cancellationToken) =>
        _target.ReadLogAsync(group, fromSlot, cancellationToken);
}

internal sealed class KeyedEntities<T>(IServiceProvider services, [ServiceKey] object name)
    : InjectedEntities<T>(services, $"{name}") where T : ReplicatedEntity;
