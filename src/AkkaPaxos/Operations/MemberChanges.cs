using System.Text.RegularExpressions;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary><see cref="Paxos.Reconfigure"/> did not change the members.</summary>
/// <param name="message">The reason.</param>
public sealed class ReconfigurationRefusedException(string message) : PaxosException(message);

/// <summary>
/// Changes of the members that a caller wants made in one step (PMMC 4.4). The node asks its own replica for them until it knows what has
/// become of them. The leader's side is <see cref="Reconfigurations"/>.
/// </summary>
internal sealed partial class MemberChanges
{
    // An answer takes as long as a decision, and longer where a quorum writes snapshots first. Changes asked for twice are made once.
    private static readonly TimeSpan AnswerPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MovePatience = TimeSpan.FromSeconds(2);
    // This node needs some time to execute what the leader's node has executed.
    private static readonly TimeSpan LagPatience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private readonly Paxos _paxos;
    private readonly Func<IActorRef> _replica;
    private readonly IReadOnlyList<MemberChange> _changes;
    private readonly bool _force;

    /// <summary>Changes that no replica has been asked for yet.</summary>
    /// <exception cref="ArgumentException">As <see cref="Paxos.Reconfigure"/>'s.</exception>
    public MemberChanges(Paxos paxos, Func<IActorRef> replica, IReadOnlyList<MemberChange> changes, bool force) =>
        (_paxos, _replica, _changes, _force) =
            (paxos, replica, [.. changes.Select(c => WithPlainAddress(c, paxos.Settings.Address))], force);

    private Configuration Latest => _paxos.Settings.Membership.Latest;

    public async Task<Configuration> Make(CancellationToken cancellation)
    {
        for (var isUncertain = false; ;)
        {
            if (isUncertain && AreMade()) return Latest;
            _paxos.ThrowIfStopped();
            await MoveLeaderAway(cancellation).ConfigureAwait(false);
            var answer = await Ask(cancellation).ConfigureAwait(false);
            if (answer.Configuration is { } made) return made;
            if (answer.Refusal == Reconfigured.LeadsNoMore) isUncertain = true;
            else if (answer.Refusal != Reconfigured.Unled)
                return isUncertain && await AreMadeSoon(cancellation).ConfigureAwait(false)
                    ? Latest : throw new ReconfigurationRefusedException(answer.Refusal);
            await Task.Delay(Look, cancellation).ConfigureAwait(false);
        }
    }

    private async Task<Reconfigured> Ask(CancellationToken cancellation)
    {
        var replica = _replica();
        if (replica is Nobody) return new Reconfigured(Reconfigured.Unled, null); // the replica does not run now
        try
        {
            return await replica.Ask<Reconfigured>(new Reconfigure(_changes, _force), AnswerPatience, cancellation).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return new Reconfigured(Reconfigured.LeadsNoMore, null); // the changes may be made or not, as when a leader is overtaken
        }
    }

    // The others would miss a leader that votes no more for a whole time-out. Where no other node can lead, the change is tried anyway.
    private async Task MoveLeaderAway(CancellationToken cancellation)
    {
        if (MemberChange.Apply(Latest, _changes, out _) is not { } next || Latest.Voters.All(next.HasVoter)) return;
        var status = await _paxos.Status(cancellation).ConfigureAwait(false);
        if (status.Leader == NodeId.None || next.HasVoter(status.Leader)
            || status.Successor(next, _paxos.Settings.Membership) is not { Value: > 0 } successor) return;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(MovePatience);
        try
        {
            await _paxos.MoveLeader(successor, patience.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            // The successor does not come to lead.
        }
        catch (ArgumentException)
        {
            // The successor has been removed meanwhile.
        }
    }

    private async Task<bool> AreMadeSoon(CancellationToken cancellation)
    {
        for (var waited = TimeSpan.Zero; !AreMade(); waited += Look)
        {
            if (waited >= LagPatience) return false;
            await Task.Delay(Look, cancellation).ConfigureAwait(false);
        }
        return true;
    }

    private bool AreMade()
    {
        var latest = Latest;
        return _changes.GroupBy(c => c.Node).All(of => IsMade(latest, of.Last()));
    }

    private static bool IsMade(Configuration latest, MemberChange change) => (change.Kind, latest.Find(change.Node)) switch
    {
        (MemberChangeKind.Remove, var member) => member is null,
        (_, null) => false,
        (MemberChangeKind.Promote, var member) => member.Votes,
        (MemberChangeKind.Readmit, var member) => member.Disk == change.Disk,
        (_, var member) => member.Address == change.Address,
    };

    /// <summary>The change with its address in canonical form. A bare host and port get the cluster's protocol and name.</summary>
    /// <exception cref="ArgumentException">The address is not one of the cluster that <paramref name="like"/> belongs to.</exception>
    public static MemberChange WithPlainAddress(MemberChange change, string like)
    {
        if (change.Kind is not (MemberChangeKind.Add or MemberChangeKind.Update)) return change;
        var own = Address.Parse(like);
        var full = HostAndPort().IsMatch(change.Address) ? $"{own.Protocol}://{own.System}@{change.Address}" : change.Address;
        if (own.Host is null && full.Contains('@'))
            throw new ArgumentException("this node has no network address, so no other node can reach it; restart it with "
                + "AkkaPaxos:NodeId and AkkaPaxos:Members first");
        return Address.TryParse(full, out var address)
            && (address.Protocol, address.System) == (own.Protocol, own.System) && address is { Host.Length: > 0, Port: > 0 }
            ? change with { Address = RemotingAddress.Canonical(address).ToString() }
            : throw new ArgumentException($"\"{change.Address}\" is not an address like {own.Protocol}://{own.System}@10.0.0.4:4053");
    }

    [GeneratedRegex(@"^[^/@\s]+:[0-9]+$")]
    private static partial Regex HostAndPort();
}
