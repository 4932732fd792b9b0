using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using ArchUnitNET.Domain;
using ArchUnitNET.Loader;

namespace AkkaPaxos.Tests;

/// <summary>
/// The layers of docs/internals/architecture.md: which folder of the library may use which others. Folders are finer than namespaces, which
/// stay as they were released, so a type's folder is that of its source file.
/// </summary>
public class DependencyTests
{
    private static readonly string[] Protocol = ["MultiPaxos", "MultiPaxos/Shared", "Transport/Wire", "StateMachine", "Consensus", "Hocon"];
    private static readonly string[] Network = ["Transport/Links", "Transport/Tls", "Threads", "Timing"];
    private static readonly string[] BelowGroup =
    [
        "Placement/Storage", "Peers", "Disks", "Settings", "Placement", "Loading", "Session", "Journal", "Storage", .. Network, .. Protocol,
    ];

    /// <summary>
    /// Each folder with those that its types may use beside their own. All of these stand above it, so that the arrows run in no circle. A
    /// folder within another one counts with the outer one, unless it is listed.
    /// </summary>
    private static readonly OrderedDictionary<string, string[]> Arrows = new()
    {
        ["Hocon"] = [],
        ["Timing"] = [],
        ["Threads"] = ["Timing"],
        ["Storage"] = [],
        ["Journal"] = ["Storage", "Hocon", "Threads"],
        ["Consensus"] = [],
        ["StateMachine"] = ["Consensus", "Storage"],
        ["Transport/Tls"] = ["Hocon"],
        ["Transport/Wire"] = ["Consensus", "Storage"],
        ["Transport/Links"] = ["Transport/Wire", "Transport/Tls", "Threads", "Timing", "Hocon"],
        ["MultiPaxos/Shared"] = ["Transport/Wire", "StateMachine", "Consensus", "Timing", "Hocon"],
        ["Synod"] = ["MultiPaxos/Shared", "Transport/Wire", "Consensus", "Hocon"],
        ["MultiPaxos"] = ["MultiPaxos/Shared", "Transport/Wire", "StateMachine", "Consensus", "Timing"],
        ["Session"] = ["MultiPaxos/Shared", "Transport/Tls", "Transport/Wire", "Transport/Links", "Consensus", "Timing", "Hocon"],
        ["Loading"] = [.. Protocol],
        ["Placement"] = ["Session", "Timing", .. Protocol],
        ["Settings"] = ["Placement", "Loading", .. Network, .. Protocol],
        ["Disks"] = ["Settings", "Placement", "Session", "Journal", "Storage", .. Protocol],
        ["Peers"] = ["Disks", "Settings", "Placement", "Session", .. Network, .. Protocol],
        ["Placement/Storage"] = ["Disks", "Settings", "Placement", "Storage", .. Network, .. Protocol],
        ["Group"] = [.. BelowGroup],
        ["Node"] = ["Group", .. BelowGroup],
        ["Operations"] = ["Node", "Group", .. BelowGroup],
        ["Api"] = ["Operations", "Node", "Group", .. BelowGroup],
    };

    // Of the portable PDB: the source files of a type without methods.
    private static readonly Guid TypeDefinitionDocuments = new("932E74BC-DBA9-4478-8D46-0F32A7BAB3D3");

    private static readonly Architecture Library = new ArchLoader().LoadAssemblies(typeof(Paxos).Assembly).Build();

    /// <summary>The folder of each type that is not within another one, by its full name.</summary>
    private static readonly Dictionary<string, string> Folders = ReadFolders(typeof(Paxos).Assembly.Location);

    private static IEnumerable<(string Folder, IType Type, IType Target)> Uses =>
        from type in Library.Types
        let folder = FolderOf(type)
        where folder is not null
        from target in type.Dependencies.Select(dependency => dependency.Target).DistinctBy(target => target.FullName)
        select (folder, type, target);

    [Fact]
    public void No_folder_uses_one_that_it_has_no_arrow_to() => Assert.Empty(
        from use in Uses
        let target = FolderOf(use.Target)
        where target is not null && target != use.Folder && !Arrows.GetValueOrDefault(use.Folder, []).Contains(target)
        select $"{use.Folder} -> {target}: {use.Type.FullName} uses {use.Target.FullName}");

    [Fact]
    public void The_arrows_run_in_no_circle() => Assert.All(Arrows.Keys.Index(),
        folder => Assert.Subset(Arrows.Keys.Take(folder.Index).ToHashSet(), Arrows[folder.Item].ToHashSet()));

    [Fact]
    public void What_is_decided_and_executed_knows_no_actors() => Assert.Empty(
        from use in Uses
        where use.Folder is "Consensus" or "StateMachine" && use.Target.FullName.StartsWith("Akka.", StringComparison.Ordinal)
        select $"{use.Type.FullName} uses {use.Target.FullName}");

    [Fact]
    public void No_subfolders_form_a_cycle()
    {
        var edges = Uses.Select(use => (From: PathOf(use.Type), To: PathOf(use.Target), Why: $"{use.Type.Name} uses {use.Target.Name}"))
            .Where(edge => edge.To is not null && edge.To != edge.From).DistinctBy(edge => (edge.From, edge.To)).ToList();
        Assert.Contains(edges, edge => edge is { From: "Disks/Identity", To: "Settings" });
        while (edges.FindAll(e => edges.Exists(next => next.From == e.To) && edges.Exists(last => last.To == e.From)) is var inner
            && inner.Count < edges.Count) edges = inner;
        Assert.True(edges.Count == 0, string.Join('\n', edges));
    }

    private static string? PathOf(IType type) => Folders.GetValueOrDefault(type.FullName.Split('+', '/')[0]);

    private static string? FolderOf(IType type) =>
        PathOf(type) is { } path
            ? Arrows.Keys.Where(layer => $"{path}/".StartsWith($"{layer}/")).MaxBy(layer => layer.Length) ?? path : null;

    private static Dictionary<string, string> ReadFolders(string assembly)
    {
        using var code = new PEReader(File.OpenRead(assembly));
        using var symbols = MetadataReaderProvider.FromPortablePdbStream(File.OpenRead(Path.ChangeExtension(assembly, ".pdb")));
        var (types, sources) = (code.GetMetadataReader(), symbols.GetMetadataReader());
        var folders = new Dictionary<string, string>();
        foreach (var handle in types.TypeDefinitions)
        {
            var type = types.GetTypeDefinition(handle);
            var space = types.GetString(type.Namespace);
            if (type.IsNested || !$"{space}.".StartsWith("AkkaPaxos.", StringComparison.Ordinal)) continue;
            // The compiler notes the file of each method, and that of a type without any. An async method is in a nested type.
            var file = type.GetMethods().Concat(type.GetNestedTypes().SelectMany(inner => types.GetTypeDefinition(inner).GetMethods()))
                .Select(method => sources.GetMethodDebugInformation(method.ToDebugInformationHandle()).Document)
                .Concat(sources.GetCustomDebugInformation(handle).Select(sources.GetCustomDebugInformation)
                    .Where(note => sources.GetGuid(note.Kind) == TypeDefinitionDocuments)
                    .Select(note => MetadataTokens.DocumentHandle(sources.GetBlobReader(note.Value).ReadCompressedInteger())))
                .Where(document => !document.IsNil).Select(document => sources.GetString(sources.GetDocument(document).Name))
                .First(document => !document.Contains("JsonSourceGenerator"));
            var path = file.Replace('\\', '/').Split("/src/AkkaPaxos/")[^1];
            path = Regex.Replace(path, @"^obj/.*?net\d+\.\d+/|/[^/]*$", ""); // generated code counts with its .proto file
            // What reads old data belongs to the folder whose data that is, which its namespace names.
            var name = types.GetString(type.Name);
            if (path == "Upgrades") path = space != "AkkaPaxos.Node" ? space.Split('.')[1] : "Disks/Identity";
            folders.Add($"{space}.{name}", path);
        }
        return folders;
    }
}
