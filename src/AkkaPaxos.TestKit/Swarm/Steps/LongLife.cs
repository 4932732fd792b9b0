using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The cluster lives through hundreds of deployments, and what its nodes send each other must not grow with its age.</summary>
internal sealed class LongLife(SwarmRun run) : Step(run)
{
    /// <summary>Enough for most deployments to have new disks.</summary>
    public const int Machines = 600;

    private const int Deployments = 200;
    private const int DeploymentsPerAge = 50;

    public override void Act()
    {
        var orchestrator = Run.Find<Orchestrator>()!;
        Dictionary<string, int>? young = null;
        for (var done = 0; done < Deployments; done += DeploymentsPerAge)
        {
            for (var i = 0; i < DeploymentsPerAge; i++) orchestrator.Deploy();
            var sizes = Measure(orchestrator);
            young ??= sizes;
            Run.Require("age", sizes.Where(size => young.TryGetValue(size.Key, out var first) && size.Value > 2 * first)
                .Select(size => $"the largest {size.Key} has grown from {young[size.Key]} to {size.Value} bytes").FirstOrDefault());
        }
    }

    // The cluster first forgets the machines that are gone. A restart then makes the nodes introduce themselves.
    private Dictionary<string, int> Measure(Orchestrator orchestrator)
    {
        orchestrator.ScaleTo(orchestrator.MinNodes);
        Run.RunFor(Cluster.Shape.RepairAfter + TimeSpan.FromSeconds(30));
        var sizes = new Dictionary<string, int> { ["map"] = Map.ToProto().CalculateSize() };
        Cluster.Sent += Record;
        orchestrator.TryRestart([.. orchestrator.Members]);
        Cluster.Sent -= Record;
        Cluster.Note($"the largest messages: {string.Join(", ", sizes)}");
        return sizes;

        // The messages of the roles carry the application's data.
        void Record(Simulation.Frame frame)
        {
            var type = frame.Message.GetType();
            if (frame.Bytes is { } bytes && type.Namespace != typeof(MultiPaxos.Replica).Namespace)
                sizes[type.Name] = Math.Max(bytes.Length, sizes.GetValueOrDefault(type.Name));
        }
    }
}
