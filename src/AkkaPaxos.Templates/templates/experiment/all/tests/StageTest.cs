using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit;

namespace My_Idea.Tests;

/// <summary>
/// One role runs on node 1, and the other roles of three nodes are probes. <c>B(2, 3)</c> is the ballot of round 2 and leader 3,
/// <c>V("x")</c> a command, and <c>P(ballot, slot, "x")</c> a pvalue. Timers fire only during <c>Pass</c>.
/// </summary>
public abstract class StageTest() : RoleTestBase("""
    akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
    akka.test.single-expect-default = 10s
    """, virtualTime: true)
{
    protected static readonly NodeId A1 = new(1), A2 = new(2), A3 = new(3);
}
