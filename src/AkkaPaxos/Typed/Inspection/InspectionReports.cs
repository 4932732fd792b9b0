using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.Node;

namespace AkkaPaxos.Typed;

// The JSON of the routes below /entities and of `akkapaxos entity --json`, which docs/reference/admin-api.md describes.

internal sealed record TypesReport(IReadOnlyList<InspectedType> Types);

/// <param name="Name">That of its group, or of its set of groups.</param>
/// <param name="Class">The wire name of its class.</param>
/// <param name="IsEntity">False for a state machine, whose id is empty.</param>
/// <param name="Groups">The number of its groups.</param>
/// <param name="ExchangesMessages">Whether a backup must include other types with it.</param>
internal sealed record InspectedType(string Name, string Class, bool IsEntity, int Groups, bool ExchangesMessages)
{
    /// <summary>Finds a type by its name or else its class, in any case.</summary>
    /// <exception cref="KeyNotFoundException">There is not exactly one.</exception>
    public static InspectedType Find(IReadOnlyList<InspectedType> types, string name) => types.FirstOrDefault(type => type.Name == name)
        ?? types.Where(type => name.Equals(type.Name, StringComparison.OrdinalIgnoreCase)
            || name.Equals(type.Class, StringComparison.OrdinalIgnoreCase)).ToList() switch
        {
            [var only] => only,
            [] when types.Count == 0 => throw new KeyNotFoundException("no group has a ReplicatedEntity or a ReplicatedStateMachine"),
            [] => throw new KeyNotFoundException($"there is no type \"{name}\"; the types are {NamesOf(types)}"),
            var several => throw new KeyNotFoundException($"\"{name}\" is ambiguous; use one of {NamesOf(several)}"),
        };

    private static string NamesOf(IEnumerable<InspectedType> types) => string.Join(", ", types.Select(type => type.Name));
}

internal sealed record EntityAddress(string Type, string Id);

internal sealed record ListedEntity(string Type, string Id, string Group, long Bytes);

/// <param name="Entities">A page, by id.</param>
/// <param name="Next">The id after which the next page starts; null after the last.</param>
/// <param name="Problem">Why the entities of some groups are missing.</param>
internal sealed record EntityList(IReadOnlyList<ListedEntity> Entities, string? Next, string? Problem);

internal sealed record LargestEntities(IReadOnlyList<ListedEntity> Entities, int Examined, bool IsComplete, string? Problem);

internal sealed record EntityReport(string Type, string Id, string Group, IReadOnlyList<string> Nodes, string? Leader, int Version,
    long Slot, long Bytes, bool IsPossiblyStale, IReadOnlyList<CollectionReport> Collections)
{
    /// <summary>Null if only one collection was requested.</summary>
    public WorkList? Work { get; init; }

    /// <summary>Null if only one collection was requested, or if no replica has answered.</summary>
    public RecentCommands? Commands { get; init; }
}

internal sealed record CollectionReport(string Name, string Kind, long Count, long Bytes, IReadOnlyList<CollectionItem> Items,
    bool HasMore);

/// <param name="Key">Only in a map.</param>
/// <param name="Value">The value.</param>
/// <param name="Cursor">Continues a listing after this item.</param>
internal sealed record CollectionItem(JsonElement? Key, ShownValue Value, string Cursor);

internal sealed record WorkList(IReadOnlyList<WorkItem> Items, bool HasMore, string? Problem);

/// <param name="Items">The latest first.</param>
/// <param name="Since">How far back the log was searched; null if it has no slots.</param>
internal sealed record RecentCommands(IReadOnlyList<RecentCommand> Items, DateTimeOffset? Since);

internal sealed record RecentCommand(long Slot, DateTimeOffset Time, string Name, ShownValue Content, bool TookEffect, string Origin,
    EntityAddress? Sender, string? TraceId);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TypesReport))]
[JsonSerializable(typeof(EntityList))]
[JsonSerializable(typeof(LargestEntities))]
[JsonSerializable(typeof(EntityReport))]
[JsonSerializable(typeof(ClusterActivity))]
internal sealed partial class InspectionJson : JsonSerializerContext;
