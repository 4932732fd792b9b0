using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>The cluster on which a <see cref="SimulatorRun"/> deploys a state machine.</summary>
internal interface ISimulatedService : IDisposable
{
    SimulatedWorld World { get; }

    IEnumerable<SimulatedNode> Nodes { get; }

    Violation? Violation { get; }

    /// <summary>Submits a call through some node.</summary>
    /// <param name="encode">Creates the call with that node's release.</param>
    SimulatedOperation Submit(Func<MachineFactory, Call> encode);

    /// <summary>Continues the deployment of the new release.</summary>
    /// <param name="progress">The share of the run that is over, from 0 to 1.</param>
    void Deploy(double progress);

    void RunFor(TimeSpan time);

    void EndFaults();
}
