using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// The master of a group (Paxos Made Live 5.2): the one node that may act for all. It is the node that leads, for as long as it has the
/// read lease. So while clocks keep to <c>akkapaxos.leader.clock-drift</c>, one node's time as the master ends before another's begins.
/// </summary>
/// <remarks>
/// A process may stand still between asking and acting. What must not happen late is to carry <see cref="Epoch"/>, which needs no clock:
/// <c>Paxos.Submit(operation, epoch)</c> refuses an old one, and so can any system that remembers the highest.
/// </remarks>
public sealed class PaxosMaster
{
    private readonly Paxos _paxos;
    private readonly MasterLease _lease;
    private readonly ActorSystem _system;

    internal PaxosMaster(Paxos paxos, MasterLease lease, ActorSystem system)
    {
        if (paxos.Settings.Protocol.ReadLease <= paxos.Settings.Protocol.HeartbeatInterval)
            throw paxos.Settings.Wrong("leader.read-lease",
                ": a master needs a lease; set it to several times leader.heartbeat-interval, and below leader.timeout");
        (_paxos, _lease, _system) = (paxos, lease, system);
        lease.IsWanted = true;
    }

    /// <summary>Whether this node is the master at this moment. It has then executed all that earlier masters had decided.</summary>
    public bool IsMaster => Epoch > 0;

    /// <summary>The epoch in which this node is the master at this moment; 0 where it is not. A later master has a higher one.</summary>
    public long Epoch => _lease.By(_system.Scheduler).Epoch;

    /// <summary>The node to pass a master's work to: the one that leads, as far as is known here. Only that node knows for sure.</summary>
    /// <returns><see cref="NodeId.None"/> where no node is known to lead.</returns>
    public async Task<NodeId> Who(CancellationToken cancellation = default) =>
        (await _paxos.Status(cancellation).ConfigureAwait(false)).Leader;

    /// <summary>
    /// Calls back when this node becomes the master, at once where it is, and when it is the master no more. The calls alternate, and come
    /// one after the other on the thread pool. What they throw is logged.
    /// </summary>
    /// <param name="gained">Is given the epoch. It is to return soon, as <paramref name="lost"/> waits for that.</param>
    /// <param name="lost">Is given the same epoch. A node whose lease has run out may gain it again.</param>
    /// <returns>Ends the calls, with a last one to <paramref name="lost"/> where that is due.</returns>
    public IDisposable Subscribe(Action<long> gained, Action<long> lost)
    {
        ArgumentNullException.ThrowIfNull(gained);
        ArgumentNullException.ThrowIfNull(lost);
        return new Subscription(this, gained, lost);
    }

    /// <summary>
    /// Has another node lead where this one does, and so become the master. A node with a higher <c>akkapaxos.leader.priority</c> than its
    /// successor takes the lead back.
    /// </summary>
    /// <param name="cancellation">Stops the waiting; the other node may come to lead all the same.</param>
    /// <exception cref="InvalidOperationException">No other node that may lead is heard of.</exception>
    public async Task DropMaster(CancellationToken cancellation = default)
    {
        if (!await _paxos.MakeWay(cancellation).ConfigureAwait(false))
            throw new InvalidOperationException($"node {_paxos.Settings.NodeId} stays the master of group {_paxos.Settings.Group}: no "
                + "other node that may lead is heard of");
    }

    private sealed class Subscription : IDisposable
    {
        // An item says that the lease is to be looked at; one is enough for any number of changes.
        private readonly Channel<bool> _looks = Channel.CreateBounded<bool>(1);
        private readonly PaxosMaster _master;

        public Subscription(PaxosMaster master, Action<long> gained, Action<long> lost)
        {
            _master = master;
            master._lease.Changed += Look;
            Look();
            _ = Task.Run(() => Follow(gained, lost));
        }

        public void Dispose()
        {
            _master._lease.Changed -= Look;
            _looks.Writer.TryComplete();
        }

        private void Look() => _looks.Writer.TryWrite(true);

        private async Task Follow(Action<long> gained, Action<long> lost)
        {
            using var runsOut = new Timer(_ => Look());
            var told = 0L;
            await foreach (var _ in _looks.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                var (epoch, left) = _master._lease.By(_master._system.Scheduler);
                if (epoch > 0) runsOut.Change((long)Math.Ceiling(left.TotalMilliseconds), Timeout.Infinite);
                if (epoch == told) continue;
                Call(lost, told);
                Call(gained, told = epoch);
            }
            Call(lost, told);
        }

        private void Call(Action<long> callback, long epoch)
        {
            try
            {
                if (epoch > 0) callback(epoch);
            }
            catch (Exception e)
            {
                _master._system.Log.Error(e, "a callback of the master of group {0} failed", _master._paxos.Settings.Group);
            }
        }
    }
}
