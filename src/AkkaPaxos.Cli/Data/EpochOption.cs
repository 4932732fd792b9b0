using System.CommandLine;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;
using Command = System.CommandLine.Command;

namespace AkkaPaxos.Cli;

/// <summary>
/// The option for the epoch at which a restored cluster continues. Epochs are fencing tokens, and the old cluster may have elected more
/// leaders after its state was saved. So the new one skips many rounds, a number that is the same on every node.
/// </summary>
internal sealed class EpochOption
{
    private const long Default = 1_000_000;
    private const long RoundsLeftForElections = 10_000_000;

    private readonly Option<long> _bump = new("--bump-epoch")
    {
        Description =
            "Skip the epochs of N leader elections, so that new epochs are higher than any of the old cluster. Use the same N for every "
            + "node, and a larger one if a cluster has already been started from this state.",
        HelpName = "N",
        DefaultValueFactory = _ => Default,
    };

    public void AddTo(Command command)
    {
        command.Add(_bump);
        command.Validators.Add(parsed =>
        {
            if (parsed.GetResult(_bump) is { Implicit: false } given && !given.Errors.Any() && given.GetValueOrDefault<long>() < 1)
                parsed.AddError("--bump-epoch must be at least 1");
        });
    }

    /// <summary>Raises the epoch of a restored state.</summary>
    /// <exception cref="CliException">Too few epochs would be left.</exception>
    public void Apply(ParseResult parsed, ReplicatedState restored)
    {
        var (round, by) = (Ballot.OfEpoch(restored.Epoch).Round, parsed.GetValue(_bump));
        var max = Math.Max(1, Ballot.MaxRound - RoundsLeftForElections - round);
        if (by > max) throw new CliException($"--bump-epoch {by} leaves too few epochs for later leaders: use at most {max}", 2);
        restored.SkipEpochsTo(new Ballot(round + by, NodeId.None));
    }
}
