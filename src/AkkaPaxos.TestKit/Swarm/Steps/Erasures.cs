using System.Text;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// People use every feature while an operator erases now and then. In the end some are deleted. Their ids may then stay in a group's state
/// only where the erasure names that, and the others must have lost nothing.
/// </summary>
internal sealed class Erasures(SwarmRun run) : BankStep(run), IWorkload
{
    private const string Leaving = "leaving-", Staying = "staying-", KeptKeys = "idempotency keys";
    private const int People = 4, ExpiryRounds = 6;
    private static readonly TimeSpan KeyLifetime = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, int> _letters = []; // the most that each has written

    public override void Install()
    {
        if (Run.Has(Feature.OldRevision))
            Bank.RevisedAt = Simulation.SimulatedWorld.Epoch + Cluster.Now + TimeSpan.FromSeconds(Random.Next(8, 20));
    }

    public override void Begin() => Run.Every(TimeSpan.FromSeconds(2), Random, () =>
    {
        // A replica would hold the calls of an erasure until it has raised the revision.
        var type = Random.Pick([.. Bank.EntityTypesWithData]);
        if (Bank.AnyNodeWith(type) is { } node && node.Node.Machine.Node.Clock > Bank.RevisedAt)
            _ = node.RunAsync(() => SweepAsync(node, type, Random.Pick(node.GroupsOf(type)), dropsRemoved: Random.Next(4) == 0));
    });

    public Order NextOrder()
    {
        var (type, id, deed) = (Random.Pick([.. Bank.EntityTypesWithData]), AnyId(), (Deed)Random.Next(Enum.GetValues<Deed>().Length));
        var mayLeave = id.StartsWith(Leaving, StringComparison.Ordinal);
        // Only a question leaves something of a type in another one, which outlasts a drop.
        if ((deed == Deed.Leave && !mayLeave) || (Bank.OptionalTypes.Contains(type) && Random.Next(2) == 0)) deed = Deed.Ask;
        return OrderOf(type, id, deed);
    }

    public override void Check()
    {
        var clerk = Run.Find<OutboxOperator>()!;
        // With tiny limits, parked work would hold up the rest.
        if (!Run.Has(Feature.TinyLimits))
            SubmitAll(Ids(Leaving).Select(id => OrderOf(Checking.Name, id, Random.Pick(Deed.InsultUnguarded, Deed.Ship))));
        SubmitAll(from type in Bank.EntityTypesWithData from id in Ids(Leaving) select OrderOf(type, id, Deed.Leave));
        SweepAll(dropsRemoved: false, FindUnnamedMarker);

        clerk.AwaitQuiet();
        ExpireKeys();
        SweepAll(dropsRemoved: true, FindProblem);
        SweepAll(dropsRemoved: false, (group, findings) => FindProblem(group, findings) ?? FindUnnamedMarker(group, []));
        foreach (var id in Ids(Staying))
            Run.Require("erasure", Bank.State.Entity<Checking>(id).Query(new GetMail()) is var mail
                && mail.Unanswered == 0 && mail.Letters.StartsWith(LettersOf(id), StringComparison.Ordinal)
                && (!_letters.ContainsKey(id) || mail.Letters.EndsWith(id, StringComparison.Ordinal)) ? null : $"{id} has only {mail}");
    }

    private static IEnumerable<string> Ids(string kind) => Enumerable.Range(0, People).Select(number => $"{kind}{number}");

    private string AnyId() => $"{Random.Pick(Leaving, Staying)}{Random.Next(People)}";

    private string LettersOf(string id) =>
        string.Concat(Enumerable.Range(0, _letters.GetValueOrDefault(id)).Select(number => $"{id} {number:0000}{id}"));

    private Order OrderOf(string type, string id, Deed deed)
    {
        var number = Random.Next(10) == 0 ? 100 : Random.Next(3); // 100 rows are deleted as one range
        return new(type, id, new Act(deed, AnyId(), number))
        {
            KeyLifetime = KeyLifetime,
            Answered = reply =>
            {
                Observer.Check("books", (reply.Status == Status.Threw) == (deed == Deed.Refuse),
                    () => $"{deed} of {id} {RecordedEntry.OutcomeOf(reply)}");
                if ((type, deed) == (Checking.Name, Deed.Write)) _letters[id] = Math.Max(number, _letters.GetValueOrDefault(id));
            },
        };
    }

    // An erasure waits for the work that is pending, but not for that which is parked.
    private void SubmitAll(IEnumerable<Order> orders)
    {
        foreach (var order in orders.ToList()) Ledger.Submit(order);
        Run.Await("progress", () => Ledger.Unanswered.Select(order => $"{order} has no answer").FirstOrDefault() ?? Bank.FindPendingWork());
    }

    // The nodes' maintenance waits in real time, so the simulator does not run it.
    private void ExpireKeys()
    {
        for (var round = 0; round < ExpiryRounds; round++)
        {
            Cluster.SkippedTime += KeyLifetime;
            Complete("erasure", "the expiry of idempotency keys", [.. Bank.TypesWithData], node =>
                Task.WhenAll(Bank.EntityTypesWithData.SelectMany(node.GroupsOf).Select(node.OutboxOf)
                    .Select(outbox => outbox.SubmitAsync(new() { Maintenance = Maintenance.ExpireKeys }))));
        }
    }

    private void SweepAll(bool dropsRemoved, Func<ObservedGroup, List<string>, string?> judge)
    {
        foreach (var type in Bank.EntityTypesWithData)
            foreach (var group in Bank.GroupsOf(type))
            {
                List<string> findings = [];
                Complete("erasure", $"the sweep of {group.Name}", [.. Bank.TypesWithData],
                    async node => findings = await SweepAsync(node, type, group.Name, dropsRemoved).ConfigureAwait(false));
                Run.Require("erasure", judge(group, findings));
            }
    }

    /// <returns>Its problems and notes.</returns>
    private async Task<List<string>> SweepAsync(BankNode node, string type, string group, bool dropsRemoved)
    {
        var findings = new Findings();
        var sweeper = new StateSweeper(node.OutboxOf(group), () => node.GroupsOf(type).IndexOf(group), FindSenders)
        {
            Effects = node.Effects,
        };
        await sweeper.SweepAsync(new() { DropsRemovedProperties = dropsRemoved }, new(findings, group), default).ConfigureAwait(false);
        return findings.All.ConvertAll(finding => finding.Text);

        IReadOnlyList<IOutboxHost>? FindSenders(string sender) =>
            node.GroupsOf(GroupRange.SetOf(sender)!).ConvertAll(node.OutboxOf) is var hosts
            && (hosts.Count > 0 || (!Bank.Flaw.IgnoresDrops && OperatorChanges.IsDropped(node.Node.Map!, sender))) ? hosts : null;
    }

    // The keys of the ledger's requests never expire.
    private static string? FindProblem(ObservedGroup group, List<string> findings) =>
        findings.Find(finding => !finding.Contains(KeptKeys, StringComparison.Ordinal)) is { } left ? $"in {group.Name}, {left}" : null;

    // A backup has the same rows. Version 1 still has the passport.
    private static string? FindUnnamedMarker(ObservedGroup swept, List<string> findings) => (
        from row in swept.Replica.Rows
        let text = Encoding.Latin1.GetString([.. row.Key.Span, .. row.Value.Span])
        let hasId = text.Contains(Leaving, StringComparison.Ordinal)
        where hasId || (swept.Replica.At.Version > 1 && text.Contains(Account.Passport, StringComparison.Ordinal))
        let name = text.TrimStart('~')[0] switch
        {
            'i' or 'x' => KeptKeys,
            'k' or 'F' => "parked work",
            'c' when !hasId => "removed Document",
            _ => null,
        }
        where name is null || !findings.Exists(line => line.Contains(name, StringComparison.Ordinal))
        select $"the erasure of {swept.Name} does not name the row {PlainText.Escape(text.TrimStart('~'))}").FirstOrDefault();
}
