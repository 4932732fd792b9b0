using System.Numerics;
using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>A broken invariant.</summary>
/// <param name="Invariant">Its name in docs/testing/simulation.md, or <see cref="OneValue"/> or <see cref="AskedFor"/>.</param>
/// <param name="Text">What is wrong.</param>
/// <param name="Slot">The slot in which it is; 0 where the protocol has none.</param>
/// <param name="Earlier">The ballot of what was chosen, accepted or proposed before, and is contradicted; null: there is none.</param>
/// <param name="Higher">The ballot that contradicts the value chosen under <paramref name="Earlier"/>. It may have come first.</param>
internal sealed record Breach(string Invariant, string Text, long Slot = 0, Ballot? Earlier = null, Ballot? Higher = null)
{
    public const string OneValue = "one value", AskedFor = "asked for";

    public override string ToString() => Invariant is OneValue or AskedFor ? Text : $"{Invariant}: {Text}";
}

/// <summary>An exploration has more distinct votes than a state can hold.</summary>
internal sealed class TooManyVotesException()
    : InvalidOperationException("more than 64 distinct acceptor votes: allow fewer retries, or declare fewer acceptors");

/// <summary>The result of a set of votes.</summary>
/// <param name="Chosen">The proposals that a quorum of acceptors has accepted, in the order of their ballots.</param>
/// <param name="Breach">The broken invariant; null: none.</param>
internal sealed record Count(IReadOnlyList<Proposal> Chosen, Breach? Breach)
{
    public string? Violation { get; } = Breach?.ToString();

    public IEnumerable<string> Values => Chosen.Select(c => c.Value).Distinct();
}

/// <summary>
/// Counts votes: which acceptor has ever said that it accepted which proposal. A set of votes is a number with a bit for each.
/// </summary>
/// <param name="acceptors">The number of acceptors.</param>
/// <param name="isOrdered">Whether ballots have an order, so that A5 must hold (docs/testing/simulation.md).</param>
/// <param name="proposed">The values that clients ask for.</param>
/// <param name="rules">The rules that the protocol promises to keep.</param>
internal sealed class VoteCounts(int acceptors, bool isOrdered, IReadOnlySet<string> proposed, SynodRules rules)
{
    private readonly List<(string Acceptor, Proposal Proposal)> _votes = [];
    private readonly Dictionary<ulong, Count> _counts = [];

    /// <summary>The votes, together with those in these messages.</summary>
    public ulong With(ulong votes, IEnumerable<TravelingMessage> sent)
    {
        foreach (var message in sent)
            if (VoteIn(message) is { } vote) votes |= 1UL << Bit(vote);
        return votes;
    }

    /// <summary>The vote in a message; null: there is none.</summary>
    public static (string Acceptor, Proposal Proposal)? VoteIn(TravelingMessage message) =>
        message.Message is Accepted m && message.From[0] == 'a' ? (message.From, new Proposal(m.Ballot, m.Value)) : null;

    /// <summary>The votes that these bits stand for.</summary>
    public HashSet<(string, Proposal)> Of(ulong votes) => [.. _votes.Where((_, i) => (votes & (1UL << i)) != 0)];

    public Count Count(ulong votes)
    {
        if (!_counts.TryGetValue(votes, out var count)) _counts.Add(votes, count = Make(votes));
        return count;
    }

    /// <summary>Whether some votes choose a proposal.</summary>
    public bool IsChosen(Proposal proposal, IEnumerable<(string Acceptor, Proposal Proposal)> cast) =>
        rules.IsQuorum(proposal.Ballot, cast.Count(v => v.Proposal == proposal), acceptors);

    private int Bit((string, Proposal) vote)
    {
        var bit = _votes.IndexOf(vote);
        if (bit >= 0) return bit;
        if (_votes.Count == 64) throw new TooManyVotesException();
        _votes.Add(vote);
        return _votes.Count - 1;
    }

    private Count Make(ulong votes)
    {
        var cast = new List<(string Acceptor, Proposal Proposal)>(BitOperations.PopCount(votes));
        for (var i = 0; i < _votes.Count; i++)
            if ((votes & (1UL << i)) != 0) cast.Add(_votes[i]);
        return Count(cast);
    }

    /// <summary>The result of these votes.</summary>
    public Count Count(IReadOnlyCollection<(string Acceptor, Proposal Proposal)> cast)
    {
        var chosen = Chosen(cast);
        return new Count(chosen, Breaches(cast, chosen).FirstOrDefault());
    }

    /// <summary>Every violation in these votes.</summary>
    public IEnumerable<Breach> Breaches(IReadOnlyCollection<(string Acceptor, Proposal Proposal)> cast) => Breaches(cast, Chosen(cast));

    private IEnumerable<Breach> Breaches(IReadOnlyCollection<(string Acceptor, Proposal Proposal)> cast, List<Proposal> chosen)
    {
        foreach (var (index, c) in chosen.Index())
        {
            if (chosen.Take(index).FirstOrDefault(earlier => !rules.Keeps(earlier.Value, c.Value)) is { } lost)
                yield return new Breach(Breach.OneValue,
                    $"two values are chosen: {lost.Value} under {lost.Ballot} and {c.Value} under {c.Ballot}",
                    Earlier: lost.Ballot, Higher: c.Ballot);
            if (!rules.IsRequested(c.Value, proposed))
                yield return new Breach(Breach.AskedFor, $"{c.Value} is chosen under {c.Ballot}, but no client requested it");
        }
        List<Proposal> accepted = [.. cast.Select(v => v.Proposal).Distinct()];
        foreach (var a in accepted)
        {
            if (!rules.IsOpen(a.Ballot) && accepted.FirstOrDefault(b => b.Ballot == a.Ballot && b.Value != a.Value) is { } other)
                yield return new Breach("A4", $"two values were accepted under {a.Ballot}: {a.Value} and {other.Value}", Earlier: a.Ballot);
            if (isOrdered && chosen.FirstOrDefault(c => c.Ballot < a.Ballot && !rules.Keeps(c.Value, a.Value)) is { } before)
                yield return new Breach("A5",
                    $"{before.Value} is chosen under {before.Ballot}, and {a.Value} was accepted under {a.Ballot}",
                    Earlier: before.Ballot, Higher: a.Ballot);
        }
    }

    private List<Proposal> Chosen(IEnumerable<(string Acceptor, Proposal Proposal)> cast) =>
        [.. cast.GroupBy(v => v.Proposal).Where(g => IsChosen(g.Key, g)).Select(g => g.Key).OrderBy(p => p.Ballot)];
}
