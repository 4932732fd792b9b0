using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Synod;

/// <summary>The HOCON section <c>akkapaxos.synod</c>; reference.conf documents each key.</summary>
public sealed record SynodSettings
{
    /// <summary>Reads the settings.</summary>
    /// <param name="config">The section <c>akkapaxos.synod</c>, with reference.conf as a fallback.</param>
    /// <exception cref="ConfigurationException">A value is missing, has the wrong type or is out of range.</exception>
    public SynodSettings(Config config)
    {
        var section = new Section(config, "akkapaxos.synod");
        ResendInterval = section.Duration("resend-interval");
        RetryMin = section.Duration("retry.min");
        RetryMax = section.Duration("retry.max");
        RetryFactor = section.Real("retry.factor", 1, 1000);
        InquireInterval = section.Duration("inquire-interval");
        ClientTimeout = section.Duration("client-timeout");
        DistinguishedProposer = new NodeId(section.Whole("distinguished-proposer", min: 0));
        DistinguishedLearner = new NodeId(section.Whole("distinguished-learner", min: 0));
        Trace = section.Switch("trace");
        if (RetryMax < RetryMin) throw section.Wrong("retry.max", "a duration not below retry.min");
        if (RetryFactor <= 1) throw section.Wrong("retry.factor", "more than 1");
    }

    /// <summary>The interval at which a proposer resends to acceptors that have not replied.</summary>
    public TimeSpan ResendInterval { get; init; }

    /// <summary>The minimum backoff of a rejected proposer.</summary>
    public TimeSpan RetryMin { get; init; }

    /// <summary>The maximum backoff of a rejected proposer.</summary>
    public TimeSpan RetryMax { get; init; }

    /// <summary>The factor by which the backoff limit grows with each rejection.</summary>
    public double RetryFactor { get; init; }

    /// <summary>The interval at which a learner queries the acceptors until it learns a value.</summary>
    public TimeSpan InquireInterval { get; init; }

    /// <summary>The timeout after which a client tries the next proposer.</summary>
    public TimeSpan ClientTimeout { get; init; }

    /// <summary>
    /// The only active proposer; the others forward requests to it. With <see cref="NodeId.None"/>, all propose and may duel.
    /// </summary>
    public NodeId DistinguishedProposer { get; init; }

    /// <summary>
    /// The learner that acceptors notify, and that notifies the others. With <see cref="NodeId.None"/>, acceptors notify every learner.
    /// </summary>
    public NodeId DistinguishedLearner { get; init; }

    /// <summary>Whether roles publish what they send on the event stream.</summary>
    public bool Trace { get; init; }
}
