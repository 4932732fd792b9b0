using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>The command <c>run until served</c>, which checks that the nodes that are up complete a new write (L1).</summary>
internal sealed class ProgressProbe(MultiPaxosProtocol cluster, SteppingNetwork network, string client)
{
    public const string Invariant = "L1";

    // Seeds judge storms. Here one only ends the check.
    private const int MaxMessages = 300_000;

    private static readonly TimeSpan ResendAfter = TimeSpan.FromMilliseconds(400), IdleStep = TimeSpan.FromMilliseconds(5);

    private readonly Random _random = new(1);
    private readonly HashSet<long> _tokens = [];
    private int _examined = network.Received(client).Count;
    private bool _hasStalled;

    /// <summary>Returns the outcome as a line. After a stall, the diagram shows the state in which the roles are stuck.</summary>
    /// <exception cref="InvalidOperationException">The scenario has no client.</exception>
    public static string Run(MultiPaxosProtocol cluster, SteppingNetwork network, ScenarioDrawing drawing)
    {
        var client = cluster.Participants.FirstOrDefault(who => who.Role == "client")
            ?? throw new InvalidOperationException("no client is declared; add the line \"clients c\"");
        var probe = new ProgressProbe(cluster, network, client.Name);
        var outcome = drawing.Abridged(probe.Run);
        if (probe._hasStalled) drawing.DrawStates();
        return outcome;
    }

    private string Run()
    {
        List<string> up = [.. cluster.Founding.Ids.Select(id => $"n{id}").Where(network.IsUp)];
        var (start, sentBefore, violations) = (network.Now, network.Sent, network.Violations.Count);
        // A timeout that doubles without a limit may be as long as the run so far.
        var deadline = start + SimulationSettings.Calm.TimeToDecide + (2 * start);
        var isServed = false;
        for (var resendAt = start; !isServed && network.Now < deadline; isServed = HasReply())
        {
            if (network.Violations.Count > violations || network.Failures.Count > 0) return "stopped at a violation or an exception";
            if (network.Sent - sentBefore > MaxMessages || network.Pending > ScenarioCommands.MaxMessages) return "too many messages";
            if (network.Now >= resendAt)
            {
                resendAt = network.Now + ResendAfter;
                foreach (var node in up) _tokens.Add(cluster.OpenSession(network, client, node));
            }
            DeliverSome();
        }
        var stalled = $"{string.Join(" and ", up)} completed no write for {SimulationSettings.Calm.TimeToDecide.TotalSeconds} s";
        _hasStalled = !isServed;
        network.Checks.Observer!.Check(Invariant, isServed, () => stalled);
        return isServed ? "a write has completed" : stalled;
    }

    // Without jitter, two candidates could preempt each other in lockstep.
    private void DeliverSome()
    {
        var due = network.InFlight.Where(message => message.NotBefore <= network.Now).ToList();
        foreach (var message in due.Take(_random.Next((due.Count + 1) / 2, due.Count + 1))) network.Deliver(message.Id);
        network.Advance(network.Pending == 0 ? IdleStep : TimeSpan.FromMilliseconds(2 * _random.NextDouble()));
    }

    private bool HasReply()
    {
        for (var received = network.Received(client); _examined < received.Count; _examined++)
            if (received[_examined] is Response response
                && response.Replies.Any(reply => reply is { Client: 0, Status: ReplyStatus.Ok } && _tokens.Contains(reply.Sequence)))
                return true;
        return false;
    }
}
