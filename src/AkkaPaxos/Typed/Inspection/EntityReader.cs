using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Reads one entity, or a typed state machine, for an operator.</summary>
/// <param name="groups">The groups.</param>
/// <param name="limit">The most items of each collection, of each kind of work, and of recent commands.</param>
/// <param name="maxValueBytes">How much of each value to include.</param>
internal sealed class EntityReader(TypedGroups groups, int limit, int maxValueBytes)
{
    /// <param name="type">Its type.</param>
    /// <param name="id">Empty for a state machine.</param>
    /// <param name="collection">Reads only this collection; empty for everything.</param>
    /// <param name="after">A <see cref="CollectionItem.Cursor"/> in that collection; empty for its start.</param>
    /// <exception cref="ArgumentException">The id or the cursor does not fit.</exception>
    /// <exception cref="KeyNotFoundException">Nothing is known of the entity, or it has no such collection.</exception>
    /// <exception cref="PaxosException">Its group did not answer.</exception>
    public async Task<EntityReport> ReadAsync(InspectedType type, string id, string collection = "", string after = "")
    {
        if (type.IsEntity != id.Length > 0)
            throw new ArgumentException(type.IsEntity
                ? $"{type.Name} has entities; give an id" : $"{type.Name} is a state machine; give no id");
        if (after.Length > 0 && (collection.Length == 0 || after.Length % 2 == 1 || !after.All(char.IsAsciiHexDigit)))
            throw new ArgumentException("to continue a listing, give its collection and the cursor of its last item");
        var all = await groups.GroupsOfAsync(type).ConfigureAwait(false);
        var group = all[PaxosEntities.GroupIndexOf(id, all.Count)];
        var (contract, nodes) = (TypedGroups.ContractOf(group), KnownNode.AllOf(groups.Node));
        if (collection.Length > 0 && contract.Formats.All(format => format.Subject != Contract.CollectionSubject(collection)))
            throw new KeyNotFoundException($"{type.Name} has no collection \"{collection}\"; leave it out to see those that have data");

        var state = await groups.ReadAsync(group, new()
        {
            State = new() { Entity = id, Collection = collection, MaxValueBytes = maxValueBytes },
            Limit = limit,
            Cursor = ByteString.CopyFrom(Convert.FromHexString(after)),
        }).ConfigureAwait(false);
        var (members, leader) = Locate(group);
        var shown = state.Collections.Where(page => collection.Length == 0 || page.Name == collection);
        var report = new EntityReport(type.Name, id, group.Settings.Group, KnownNode.Names(nodes, members),
            nodes.Find(node => node.Id == leader && node.IsReachable)?.Name, state.Version, state.Slot, state.Collections.Sum(c => c.Bytes),
            groups.AllowsStale, [.. shown.Select(page => Show(page, contract))]);
        if (collection.Length > 0) return report;

        var commands = ReadCommandsAsync(group, id, nodes.Where(node => members.Contains(node.Id)));
        var work = await new WorkFinder(groups, limit, maxValueBytes).FindOfEntityAsync(group, id).ConfigureAwait(false);
        report = report with { Work = work, Commands = await commands.ConfigureAwait(false) };
        return type.IsEntity && report is { Collections: [], Work: { Items: [], HasMore: false, Problem: null }, Commands.Items: [] }
            ? throw new KeyNotFoundException($"{type.Name} \"{id}\" has no state, pending work or recent commands in "
                + $"{(groups.AllowsStale ? "a possibly stale replica of " : "")}group {report.Group}; ids are case-sensitive")
            : report;
    }

    private static (List<NodeId> Members, NodeId Leader) Locate(Paxos group)
    {
        var placed = group.Settings.Placed?.View.Record;
        return ([.. placed?.Members ?? group.Settings.Membership.Latest.Members.Select(member => member.Id)],
            Ballot.OfEpoch(group.Runtime.IsHeld ? group.Runtime.Health.LeaderEpoch : placed?.Epoch ?? 0).Leader);
    }

    private static CollectionReport Show(CollectionPage page, Contract contract)
    {
        var format = new CollectionFormat(page.Format.Memory);
        var items = page.Items.Select(item => new CollectionItem(
            format.IsMap ? ShownValue.Build(json => format.WriteKey(json, item.Key.Span)) : null,
            ShownValue.Of(item.Value.Memory, item.Size, contract.Codec.IsJson, format), Convert.ToHexStringLower(item.Key.Span)));
        return new(page.Name, format.Kind, page.Count, page.Bytes, [.. items], page.HasMore);
    }

    // A replica that has restarted has only the log since then, so another one may know more.
    private async Task<RecentCommands?> ReadCommandsAsync(Paxos group, string id, IEnumerable<KnownNode> members)
    {
        var query = new Node.ActivityProto.LogQuery { Group = group.Settings.Group, Entity = id, Limit = limit };
        var request = new Node.ActivityProto.Request { Log = query };
        var answers = await Task.WhenAll(members.Select(member => member.AskAsync(groups.Node, request, groups.CancellationToken)))
            .ConfigureAwait(false);
        var logs = answers.Select(answer => answer?.Log).OfType<Node.ActivityProto.LogExcerpt>();
        return logs.MaxBy(log => (log.Entries.FirstOrDefault()?.Slot, log.Entries.Count, log.SinceMs > 0, -log.SinceMs)) is not { } best
            ? null : new([.. best.Entries.Select(entry => Show(entry, TypedGroups.ContractOf(group)))],
                best.SinceMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(best.SinceMs));
    }

    private RecentCommand Show(Node.ActivityProto.LogEntry entry, Contract contract)
    {
        var summary = CallSummary.Parser.ParseFrom(entry.Summary);
        var call = Call.Parser.ParseFrom(summary.Call);
        var origin = call.OriginCase switch
        {
            Call.OriginOneofCase.Envelope => "message",
            Call.OriginOneofCase.FailureOf => "onFailure",
            Call.OriginOneofCase.ReplyTo => "onReply",
            Call.OriginOneofCase.AnswerTo => "answer",
            Call.OriginOneofCase.RetryOf => "retry",
            _ => call.Timer.Length > 0 ? "timer" : "caller",
        };
        return new(entry.Slot, DateTimeOffset.FromUnixTimeMilliseconds(entry.TimeMs), call.Name,
            ShownValue.Of(call.Content.Memory, summary.Size, contract.Codec.IsJson), entry.TookEffect, origin,
            call.Sender is { } sender ? groups.AddressOf(sender.Type, sender.Entity) : null, WorkItem.TraceIdIn(call.TraceParent));
    }
}
