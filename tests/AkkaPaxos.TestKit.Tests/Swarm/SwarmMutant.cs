using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Swarm;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Tests.Swarm;

/// <summary>A service that breaks one rule on purpose, to show that the ordinary seeds of a profile notice.</summary>
/// <param name="Name">Its name in <c>swarm.seeds</c>.</param>
/// <param name="Profile">The profile whose seeds catch it.</param>
/// <param name="Symptom">A regular expression for the violation.</param>
internal sealed record SwarmMutant(string Name, Profile Profile, string Symptom)
{
    private const string Unbalanced = "money is off|items are open";

    public static IReadOnlyList<SwarmMutant> All { get; } =
    [
        new("loses-an-omitted-type", Profile.Deployments, "majority: group (card|wallet)") { Placement = PlacementMutant.TrustsReleases },
        new("creates-a-renamed-type", Profile.Service, "was created empty") { Placement = PlacementMutant.TrustsReleases },
        new("upgrades-early", Profile.Service, "could still be rolled back") { Placement = PlacementMutant.UpgradesEarly },

        OfHost("lost", Profile.Messages, "money is off"),
        OfHost("repeated", Profile.Messages, $"out of turn|{Unbalanced}"),
        OfHost("reordered", Profile.Messages, "out of turn|the reply to another one|is not empty"),
        OfHost("unheld", Profile.Messages, "after the restore of a backup"),

        OfHost("dropped", Profile.Parking, $"{Unbalanced}|still has parked work"),
        OfHost("deadlocked", Profile.Parking, "is not empty|still has parked work"),
        OfHost("unstamped", Profile.Parking, "and of one group again, X1: "),
        new("expiring", Profile.Parking, $"{Unbalanced}|a timer has not fired") { Flaw = new() { MaxRevision = Revisions.Erasure } },
        new("retry-waits-for-room", Profile.Parking, "still has parked work") { Flaw = new() { MaxRevision = Revisions.Retention } },
        new("answers-wait-for-room", Profile.Parking, "the healthy entity") { Flaw = new() { MaxRevision = Revisions.Retention } },
        new("asleep", Profile.Parking, "is not empty") { Flaw = new() { Loops = (group, failed) => new SleepyLoops(group, failed) } },

        OfHost("ids-by-position", Profile.Billing, " has the id of "),
        OfHost("impatient", Profile.Billing, "a new leader has repeated"),
        OfHost("certain", Profile.Billing, "was dropped|captured, but is declined"),
        OfHost("late-success-dropped", Profile.Billing, "was dropped"),
        OfHost("any-reply", Profile.Billing, "money is off"),
        OfHost("unfenced", Profile.Billing, "after the restore of a backup"),
        new("new-property-dropped", Profile.Billing, "has lost its currency") { Flaw = new() { Tamper = call => call.Since = 0 } },

        LeavesBehind("collections", 'c', "lacks|out of turn|" + Unbalanced),
        LeavesBehind("idempotency-keys", 'i', "was executed twice"),
        LeavesBehind("timers", 't', "a timer has not fired"),
        LeavesBehind("messages", 'o', $"is not empty|{Unbalanced}"),
        LeavesBehind("inboxes", 's', $"out of turn|{Unbalanced}"),
        LeavesBehind("effects", 'e', $"overtaken|{Unbalanced}"),
        LeavesBehind("parked-work", 'k', $"still has parked work|{Unbalanced}"),
        new("overtakes-a-refused-command", Profile.Regrouping, "second command before its first") { Flaw = new() { HidesRetries = true } },

        OfHost("keeps-abandoned-effects", Profile.Erasure, "does not name the row a"),
        new("keeps-results-for-a-dropped-type", Profile.Erasure, "does not name the row v|are kept for")
        {
            Flaw = new() { IgnoresDrops = true },
        },
    ];

    public BankFlaw Flaw { get; private init; } = new();

    public PlacementMutant? Placement { get; private init; }

    public SwarmCase CaseOf(int seed) => new(Profile, seed) { Flaw = Flaw, Mutant = Placement };

    public bool IsCaughtBy(SwarmOutcome outcome) => outcome.Violation is { } violation && Regex.IsMatch($"{violation}", Symptom);

    private static SwarmMutant OfHost(string name, Profile profile, string symptom) =>
        new(name, profile, symptom) { Flaw = new() { Host = host => new FlawedHost(host, name) } };

    /// <summary>A regrouping that does not copy one table; see <see cref="Keys"/>.</summary>
    private static SwarmMutant LeavesBehind(string name, char table, string symptom)
    {
        return new($"leaves-{name}-behind", Profile.Regrouping, symptom) { Flaw = new() { Tamper = Drop } };

        void Drop(Call call)
        {
            foreach (var piece in call.Regroup?.Import?.Pieces.Where(IsLost).ToList() ?? []) call.Regroup!.Import.Pieces.Remove(piece);
        }

        bool IsLost(Piece piece) => piece.Key[piece.Key.Span.StartsWith(Keys.Annotations) ? 1 : 0] == table;
    }
}
