using Akka.Actor;
using AkkaPaxos.Client;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Coordination;

/// <summary>The cluster that keeps an actor system's leases.</summary>
/// <param name="ContactPoints">Nodes of the cluster; empty if the actor system has one itself.</param>
/// <param name="Group">The log's name.</param>
/// <param name="User">The store's user for the leases; empty without access control.</param>
/// <param name="Password">The user's password.</param>
internal sealed record LeaseCluster(string ContactPoints, string Group, string User, string Password)
{
    /// <summary>Whether it is the group of <c>AddLeases</c>.</summary>
    public bool IsEmbedded => ContactPoints.Length == 0 && Group == Placement.ClusterMap.LeaseGroup;

    public string Location => ContactPoints.Length > 0 ? $"the cluster at {ContactPoints}" : $"group {Group} of this cluster";
}

/// <summary>
/// A client of that cluster, which logs in where access control is on. All leases of an actor system at one cluster share it.
/// </summary>
internal sealed class LeaseClient(ActorSystem system, LeaseCluster cluster)
{
    // The split brain resolver creates its lease while Akka.Cluster starts, for which the local node would wait.
    private readonly Lazy<PaxosClient> _client = cluster.ContactPoints.Length == 0 ? new(() => OfOwnNode(system, cluster.Group))
        : new(new PaxosClient(system, cluster.ContactPoints.Split(", "), cluster.Group));
    private volatile bool _isLoggedIn = cluster.User.Length == 0;

    /// <summary>The client, once it has logged in.</summary>
    /// <exception cref="KvException">The password is wrong, or there is no such user.</exception>
    public async ValueTask<PaxosClient> LoggedIn(CancellationToken cancel)
    {
        var client = _client.Value;
        if (_isLoggedIn) return client;
        try
        {
            await client.AuthenticateAsync(new() { Name = cluster.User, Password = cluster.Password }, cancel).ConfigureAwait(false);
            _isLoggedIn = true;
        }
        catch (KvException e) when (e.Message == KvErrors.AccessControlIsOff().Message)
        {
            // Access control is off, and may be turned on later.
        }
        return client;
    }

    /// <summary>Logs in anew before the next call: the store has refused one, as access control may have been turned off and on.</summary>
    public void LogInAgain() => _isLoggedIn = cluster.User.Length == 0;

    private static PaxosClient OfOwnNode(ActorSystem system, string name)
    {
        var group = Paxos.Get(system, name);
        return group.Settings.StateMachineType == typeof(KvStateMachine) ? new PaxosClient(group.Runtime.Session)
            : throw group.Settings.Wrong("state-machine", $" is {group.Settings.StateMachineName}, but leases need KvStateMachine; "
                + "name another group for them, or set their contact-points");
    }
}
