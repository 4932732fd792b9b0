using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

// This part aims calls at single replicas. Failover and other clients' writes would hide one that is stale or hangs.
internal sealed partial class MemberCluster
{
    protected override void OnInjected()
    {
        var (chance, leader) = (new SeededChance(Seed, "burst", Now.Ticks), Observer.Log.HighestBallot.Leader.Value);
        var node = leader > 0 && chance.Next(2) == 0 ? leader : First.Nodes[chance.Next(First.Nodes.Count)];
        TellClientOf($"n{node}", static replica => new SimulatedClient.WriteAt(replica));
    }

    public override void OnTold(SimulatedNode node, ActorCell cell, Envelope envelope)
    {
        base.OnTold(node, cell, envelope);
        if (Settings.HasDatabase) CheckJournalReply(node, cell, envelope);
        if (Settings.Injections.Count == 0) return;
        if (envelope.Message is Adopted) TellClientOf(node.Name, static replica => new SimulatedClient.WriteAt(replica));
        // Any of the variant's messages may make a stale replica believe that it is current.
        else if (envelope.Sender is SimulatedLink && Introspection.IsCustom(envelope.Message.GetType())
            && Observer.Executions.IsBehind(node.Name, ExecutionObserver.Log))
            TellClientOf(node.Name, static replica => new SimulatedClient.ReadAt(replica));
    }

    private void TellClientOf(string node, Func<int, object> message)
    {
        var replica = First.Nodes.TakeWhile(id => $"n{id}" != node).Count();
        if (Settings is { StateMachine: null, Clients: > 0 } && Nodes.ContainsKey(ClientNode) && replica < First.Nodes.Count)
            Faults.After(TimeSpan.Zero, () => Tell(ClientNode, $"c{1 + (replica % Settings.Clients)}", message(replica)));
    }

    /// <summary>
    /// Lets pinned clients leave the replicas that do not serve a new request, such as a witness. Any other must answer their retries.
    /// </summary>
    public void ReleasePinnedClients()
    {
        foreach (var group in _groups)
            foreach (var id in group.Nodes.Except(group.Clients.Unpinned).ToList())
                if (group != First || !group.Observer.IsMember($"n{id}") || !Write([Node($"n{id}")], 1, Now + ResendAfter))
                    group.Clients.Unpinned.Add(id);
    }

    /// <summary>Checks that each voter that has served clients still serves an only caller. Call it after the replicas converged.</summary>
    public void CheckEachReplica()
    {
        if (!Settings.PinsClients || !Observer.Disks.CanDecide) return;
        foreach (var isRead in (bool[])[true, false])
            foreach (var node in Voters.Where(node => First.Clients.Served.Contains((node.Name, isRead))).ToList())
            {
                if (!IsSound || TryCall(node, isRead, Now + TimeToDecide)) continue;
                // A variant may serve only at its leader, so this is a bug only if the node can be made to serve as a follower.
                Redeploy(node);
                var isServed = false;
                for (var until = Now + MaxStall; !isServed && Now < until && IsSound; isServed = TryCall(node, isRead, Now + ResendAfter))
                    foreach (var voter in Voters) Call(voter, ++_lastToken, static () => { });
                Check("liveness", !isServed || Leader() == node.Name, $"in an idle cluster, {node.Name} answered no "
                    + $"{(isRead ? "read" : "write")} for {TimeToDecide.TotalSeconds} s, but it did after a restart and other writes");
                return;
            }
    }

    private bool TryCall(SimulatedNode node, bool isRead, TimeSpan deadline)
    {
        var isAnswered = false;
        while (!isAnswered && Now < deadline && IsSound)
        {
            if (isRead)
                Call(node, new QueryRequest([new Query(++_lastToken, false, SimulatedCalls.EncodeRead(0))]),
                    answer => isAnswered |= answer is QueryResponse { Results: [{ Status: QueryStatus.Ok }, ..] });
            else Call(node, ++_lastToken, () => isAnswered = true);
            for (var until = Now + ResendAfter; !isAnswered && Now < until && IsSound;) RunTo(Now + Step);
        }
        return isAnswered;
    }
}
