using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Node;

/// <summary>
/// The first line of a backup file, in JSON, which <c>head -1</c> shows. In the current format it is followed by one state stream
/// (StateStream.cs) per group, and then by the XXH128 of everything before.
/// </summary>
/// <param name="Format">The file's format.</param>
internal sealed partial record BackupHeader(int Format)
{
    /// <summary>The format that holds any number of groups.</summary>
    public const int CurrentFormat = 3;

    /// <summary>The format of etcd's Snapshot call: one state stream, and optionally the trailer that etcdctl expects.</summary>
    public const int SingleGroupFormat = 2;

    public DateTimeOffset? Created { get; init; }

    /// <summary>Null if the cluster has no placement, or if an earlier release has saved the file.</summary>
    public ClusterInfo? Cluster { get; init; }

    /// <summary>Whether the state was saved without a majority.</summary>
    public bool PossiblyStale { get; init; }

    /// <summary>Whether the node that saved the file is known to keep its stores in its data directory.</summary>
    public bool? OwnStorage { get; init; }

    public IReadOnlyList<Entry>? Groups { get; init; }

    /// <summary>The groups that could not be saved; null if the backup is complete.</summary>
    public IReadOnlyList<string>? Missing { get; init; }

    /// <summary>The sets of groups that exchange messages, saved or not; null if there are none.</summary>
    public IReadOnlyList<IReadOnlyList<string>>? Connected { get; init; }

    /// <summary>The groups of each placed set that has been regrouped, saved or not; null if there is no such set.</summary>
    public IReadOnlyList<Layout>? Layouts { get; init; }

    /// <summary>Why the groups are not a consistent cut; null if they are.</summary>
    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>The only group, in <see cref="SingleGroupFormat"/>.</summary>
    public string? Group { get; init; }

    /// <summary>The slot of the only group, in <see cref="SingleGroupFormat"/>.</summary>
    public long? Slot { get; init; }

    /// <summary>A group in the file.</summary>
    /// <param name="Name">Its name.</param>
    /// <param name="StateMachine">The name of its state machine.</param>
    public sealed record Entry(string Name, string? StateMachine = null);

    /// <summary>The groups of a set, as in <see cref="Placement.GroupRange"/>.</summary>
    public sealed record Layout(string Set, int Offset, int Count);

    public byte[] ToLine() => [.. JsonSerializer.SerializeToUtf8Bytes(this, Json.Default.BackupHeader), (byte)'\n'];

    /// <summary>Parses a line; null if it is not a header.</summary>
    public static BackupHeader? Parse(ReadOnlySpan<byte> line)
    {
        try
        {
            return JsonSerializer.Deserialize(line, Json.Default.BackupHeader) is { Format: > 0 } header ? header : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonSerializable(typeof(BackupHeader))]
    private sealed partial class Json : JsonSerializerContext;
}
