using AkkaPaxos.Node;
using AkkaPaxos.Node.ActivityProto;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>One operator's request to the typed groups that a node is configured with, whichever nodes hold them. It only reads.</summary>
/// <param name="node">The node.</param>
/// <param name="allowsStale">Whether one replica may answer without a majority.</param>
/// <param name="cancellationToken">Cancels all reads.</param>
internal sealed class TypedGroups(NodeExtension node, bool allowsStale, CancellationToken cancellationToken)
{
    private const string StaleAdvice = "a stale read (--stale) shows the state of one replica";

    private readonly bool _hasProvisionalLayout = node.Entities.Values.Any(entities => entities.Layout.IsProvisional);
    private readonly ILookup<string, Paxos> _byType = node.CurrentGroups.Where(group => group.Upkeep is GroupServices).ToLookup(TypeOf);

    public PaxosNode Node => node.Node;

    public bool AllowsStale => allowsStale;

    public CancellationToken CancellationToken => cancellationToken;

    public IEnumerable<Paxos> All => _byType.SelectMany(groups => groups);

    public IReadOnlyList<InspectedType> Types => field ??=
    [
        .. from groups in _byType
           let first = groups.First()
           orderby groups.Key
           select new InspectedType(groups.Key, ContractOf(first).Name, ContractOf(first).IsEntity, groups.Count(),
               Node.Outboxes!.ConnectedGroups.Any(set => set.Contains(first.Settings.Group) && set.Count > groups.Count())),
    ];

    public static string TypeOf(Paxos group) => group.Settings.PartOf ?? group.Settings.Group;

    public static Contract ContractOf(Paxos group) => ((GroupServices)group.Upkeep!).Contract;

    /// <summary>The line for a result that lacks some groups; null if there are none.</summary>
    public static string? Lacking(IReadOnlyList<(string Group, string Why)> failures) => failures.Count == 0 ? null
        : $"the result lacks {BackupText.List([.. failures.Select(failure => failure.Group)])}: {failures[0].Why}";

    /// <summary>The entity that a message names by its class.</summary>
    public EntityAddress AddressOf(string className, string id) =>
        new(Types.Where(type => type.Class == className).ToList() is [var only] ? only.Name : className, id);

    /// <summary>Returns the groups that can answer, with their load, without waking any. It adds the others to the failures.</summary>
    public async Task<List<(Paxos Group, ReplicaLoad Load)>> SurveyAsync(List<Paxos> groups, List<(string Group, string Why)> failures)
    {
        List<(Paxos, ReplicaLoad)> readable = [];
        if (groups.Count == 0) return readable;
        var loads = (await ActivitySurvey.TakeAsync(Node, cancellationToken).ConfigureAwait(false)).Groups.ToDictionary(load => load.Group);
        foreach (var group in groups)
        {
            var name = group.Settings.Group;
            if (!loads.TryGetValue(name, out var load)) failures.Add((name, "no replica has reported; see `akkapaxos status`"));
            else if (load.Leader == 0 && !allowsStale) failures.Add((name, $"no leader is known; {StaleAdvice}"));
            else readable.Add((group, load));
        }
        return readable;
    }

    /// <summary>The groups that a type's entities are spread over. Unlike a call, this does not fix their number.</summary>
    public async Task<List<Paxos>> GroupsOfAsync(InspectedType type)
    {
        List<Paxos> groups = [.. _byType[type.Name]];
        // The placement admits only nodes with the cluster's number.
        var isAgreed = groups[0].Settings.Placed is not null && !_hasProvisionalLayout;
        if (isAgreed || node.Entities.GetValueOrDefault(type.Name) is not { } entities) return groups;
        var count = entities.Layout.Count > 0
            ? entities.Layout.Count : (await ReadAsync(groups[0], new(), isLocal: true).ConfigureAwait(false)).Groups;
        return count == 0 ? groups
            : count <= groups.Count ? groups[..count] : throw new EntitiesSpreadOtherwiseException(entities.Layout.Differs(count));
    }

    /// <exception cref="PaxosException">The group did not answer.</exception>
    public async Task<Inspection> ReadAsync(Paxos group, Inspect request, bool isLocal = false)
    {
        var (name, timeout, query) = (group.Settings.Group, group.Settings.CallTimeout, new Call { Inspect = request }.ToByteArray());
        isLocal |= allowsStale;
        try
        {
            var answer = await Deadline.RunAsync(deadline => group.Query(query, isLocal, deadline), timeout, () =>
                throw new DeadlineExceededException(isLocal
                    ? $"no replica of group {name} answered within {timeout.TotalSeconds:0.###} s; see `akkapaxos status`"
                    : $"group {name} did not answer within {timeout.TotalSeconds:0.###} s, so it may have no majority; {StaleAdvice}",
                    isOutcomeUnknown: false), cancellationToken).ConfigureAwait(false);
            var reply = Reply.Parser.ParseFrom(answer.Span);
            if (reply.IsRegrouping) throw new RegroupingException(name);
            return reply.Inspection;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new NodeFailedException("this node is stopping; use another one");
        }
    }
}
