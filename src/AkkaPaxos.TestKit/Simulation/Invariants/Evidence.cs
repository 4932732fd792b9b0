using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The kinds of step that the checks can see.</summary>
[Flags]
internal enum Evidence
{
    None = 0,
    Promises = 1,
    PromisedPValues = 2,
    Votes = 4,
    StoredPromises = 8,
    StoredVotes = 16,
    Scouts = 32,
    Commanders = 64,
    Proposals = 128,
    Decisions = 256,
    States = 512,
    Commands = 1024,
    PromiseReplies = 2048,
    VoteReplies = 4096,
    ReportedPromises = 8192,
    Leaders = 16384,
    Durability = StoredPromises | StoredVotes | PromiseReplies | VoteReplies,
}

/// <summary>What each invariant needs in order to be checked, and how a role supplies it.</summary>
internal static class EvidenceRules
{
    private static readonly (string Role, Type Class, Evidence Supplies)[] StandardRoles =
    [
        ("acceptor", typeof(Acceptor), Evidence.Promises | Evidence.PromisedPValues | Evidence.Votes | Evidence.Durability),
        ("leader", typeof(Leader), Evidence.Scouts | Evidence.Commanders | Evidence.Decisions),
        ("replica", typeof(Replica), Evidence.Proposals | Evidence.States),
    ];

    private static readonly OrderedDictionary<string, Evidence> Needs = new()
    {
        ["A1"] = Evidence.Promises,
        ["A2"] = Evidence.Promises | Evidence.Votes,
        ["A3"] = Evidence.PromisedPValues | Evidence.Votes,
        ["A4"] = Evidence.Votes,
        ["A5"] = Evidence.Votes,
        ["C1"] = Evidence.Commanders,
        ["C2"] = Evidence.Commanders | Evidence.Votes,
        ["R1"] = Evidence.Decisions,
        ["R2"] = Evidence.Decisions | Evidence.Votes,
        ["R3"] = Evidence.States,
        ["R4"] = Evidence.Proposals,
        ["R5"] = Evidence.Commands,
        ["S1"] = Evidence.Durability,
        ["S2"] = Evidence.Scouts,
        ["M1"] = Evidence.Commanders | Evidence.Promises,
        ["linearizability"] = Evidence.Commands,
    };

    /// <summary>The invariants that apply to any variant of Multi-Paxos.</summary>
    public static IEnumerable<string> Invariants => Needs.Keys;

    /// <summary>What these roles supply by deriving from the standard ones. A role that is not listed is a standard one.</summary>
    public static Evidence SuppliedBy(IReadOnlyDictionary<string, Type> roles) => StandardRoles
        .Where(standard => IsStandard(roles, standard.Role)).Aggregate(Evidence.None, (all, standard) => all | standard.Supplies)
        | (roles.GetValueOrDefault("replica")?.IsAssignableTo(typeof(ILogReplica)) == true ? Evidence.Decisions : Evidence.None);

    /// <summary>False if the acceptor, leader or replica of that name does not derive from the standard one.</summary>
    public static bool IsStandard(IReadOnlyDictionary<string, Type> roles, string role) =>
        !StandardRoles.Any(standard => standard.Role == role && roles.GetValueOrDefault(role)?.IsAssignableTo(standard.Class) == false);

    /// <summary>Whether any of those three does not.</summary>
    public static bool HasOwnRole(IReadOnlyDictionary<string, Type> roles) => !roles.Keys.All(role => IsStandard(roles, role));

    /// <summary>What an invariant needs beyond some evidence, in words; null if nothing.</summary>
    public static string? Missing(string invariant, Evidence seen)
    {
        var missing = Needs.GetValueOrDefault(invariant) & ~seen;
        var steps = Enum.GetValues<Evidence>().Where(kind => int.IsPow2((int)kind) && missing.HasFlag(kind)).Select(SourceOf).Distinct();
        return missing == Evidence.None ? null : $"saw no {string.Join(", no ", steps)}";
    }

    private static string SourceOf(Evidence kind) => kind switch
    {
        Evidence.Promises or Evidence.PromiseReplies => "Report.Promised",
        Evidence.PromisedPValues => "Report.Promised with the pvalues",
        Evidence.Votes or Evidence.VoteReplies => "Report.Accepted",
        Evidence.StoredPromises => "journal event AcceptorPromised",
        Evidence.StoredVotes => "journal event AcceptorAccepted",
        Evidence.Scouts => "Report.StartedPhase1",
        Evidence.Commanders => "Report.StartedPhase2",
        Evidence.Proposals => "Report.Proposed",
        Evidence.Decisions => "Report.Decided",
        Evidence.States => "reply to GetReplicaStatus",
        _ => "built-in state machine",
    };
}
