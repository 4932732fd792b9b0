using AkkaPaxos.Synod;

namespace AkkaPaxos.TestKit.WrongDesigns;

/// <summary>
/// A design that is known to be wrong: for teaching, and for testing whether a checker notices. Its clients, learners and messages are
/// those of single-decree Paxos. No node can run such a design, as the library does not have them.
/// </summary>
/// <param name="Name">The design's name in scenarios, such as <c>accept-first</c>.</param>
/// <param name="Proposer">The class of its proposer, with a public constructor that takes a <see cref="SynodContext"/>.</param>
/// <param name="Acceptor">The class of its acceptor, with a public constructor that takes a <see cref="SynodContext"/>.</param>
/// <param name="Flaw">The design's flaw, in one sentence.</param>
internal sealed record WrongDesign(string Name, Type Proposer, Type Acceptor, string Flaw)
{
    /// <summary>The easiest design: one acceptor, which chooses the first value that it receives.</summary>
    public static readonly WrongDesign SingleAcceptor = new("single-acceptor", typeof(OnePhaseProposer), typeof(SingleAcceptor.Acceptor),
        "the chosen value is lost if the acceptor crashes");

    /// <summary>Split votes: there are several acceptors, each of which accepts only the first value that it receives.</summary>
    public static readonly WrongDesign AcceptFirst = new("accept-first", typeof(OnePhaseProposer), typeof(AcceptFirst.Acceptor),
        "votes may split so that no value ever has a majority");

    /// <summary>Conflicting choices: there are several acceptors, each of which accepts every value that it receives.</summary>
    public static readonly WrongDesign AcceptEverything =
        new("accept-everything", typeof(OnePhaseProposer), typeof(AcceptEverything.Acceptor),
        "several values may each get a majority");

    /// <summary>Two phases without promises: proposers look for an accepted value first, but acceptors reject no old proposal.</summary>
    public static readonly WrongDesign LookFirst = new("look-first", typeof(LastPromise.Proposer), typeof(LookFirst.Acceptor),
        "another value may be chosen between a proposer's look and its proposal");

    /// <summary>Paxos, except that a proposer takes the value of the last promise to arrive, not that of the highest ballot.</summary>
    public static readonly WrongDesign LastPromise = new("last-promise", typeof(LastPromise.Proposer), typeof(Synod.Acceptor),
        "a late promise may bring back an old value after another one is chosen");

    /// <summary>All wrong designs, from the easiest on.</summary>
    public static IReadOnlyList<WrongDesign> All { get; } = [SingleAcceptor, AcceptFirst, AcceptEverything, LookFirst, LastPromise];
}
