using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using AkkaPaxos.Node;
using TypeReference = Mono.Cecil.TypeReference;

namespace AkkaPaxos.Tests;

/// <summary>
/// The layers of src/README.md: which folder of the protocol and of the library may use which others. Folders are finer
/// than namespaces, which stay as they were released, so a type's folder is that of its source file.
/// </summary>
public class DependencyTests
{
    private static readonly string[] Hocon = ["Node/Hocon"];
    private static readonly string[] Wire = ["Transport/Wire", "Helpers/Wire"];
    private static readonly string[] Files = ["Storage/Files", "Helpers"];
    private static readonly string[] Context = ["Context", "Messages/Client"];
    private static readonly string[] BelowRoles = [.. Context, "StateMachine", "Consensus", "Helpers/Wire", "Helpers/Timing"];
    private static readonly string[] Protocol =
        ["Roles", "Frontend", "Snapshots", "Messages", .. Context, "StateMachine", "Api/Machines", "Consensus", .. Wire, .. Hocon,
            "Node/Memory", "Node/Roles", "Node/Codecs"];
    private static readonly string[] Network = ["Transport/Links", "Transport/Tls", "Node/Threads", "Helpers/Timing"];
    private static readonly string[] Disks = ["Storage/Disks/Opening", "Storage/Disks/External", "Storage/Disks"];
    private static readonly string[] BelowDisks = ["Node/Settings", "Placement", "Node/Session", "Storage/Journal", .. Files, .. Protocol];
    private static readonly string[] BelowGroup =
    [
        "Placement/Storage", "Node/Peers", .. Disks, "Node/Settings", "Placement", "Node/Loading", "Node/Session",
        "Storage/Journal", .. Files, .. Network, .. Protocol,
    ];

    /// <summary>
    /// Each folder of src/AkkaPaxos.Protocol with the others that its types may use. Those are listed before it, so there is no cycle. A
    /// subfolder belongs to its parent, unless it is listed.
    /// </summary>
    private static readonly OrderedDictionary<string, string[]> ProtocolArrows = new()
    {
        ["Helpers"] = [],
        ["Helpers/Timing"] = [],
        ["Consensus"] = [],
        ["StateMachine"] = ["Consensus"],
        ["Helpers/Wire"] = ["Consensus", "Helpers"],
        ["Messages/Client"] = ["Helpers/Wire", "Consensus"],
        ["Context"] = ["Messages/Client", "StateMachine", "Consensus", "Helpers/Wire", "Helpers/Timing"],
        ["Synod"] = [.. Context, "Consensus", "Helpers/Wire"],
        ["Messages"] = [.. BelowRoles],
        ["Snapshots"] = ["Messages", .. BelowRoles],
        ["Roles"] = ["Snapshots", "Messages", "Helpers", .. BelowRoles],
        ["Frontend"] = ["Roles", "Snapshots", "Messages", .. BelowRoles],
    };

    /// <summary>The same for both directories: the protocol, then src/AkkaPaxos.</summary>
    private static readonly OrderedDictionary<string, string[]> Arrows = new(ProtocolArrows)
    {
        ["Api/Machines"] = ["StateMachine", "Consensus"],
        ["Node/Hocon"] = [],
        ["Node/Memory"] = ["Context", "StateMachine", "Consensus"],
        ["Node/Roles"] = ["Context", "StateMachine", "Consensus"],
        ["Node/Threads"] = ["Helpers/Timing"],
        ["Storage/Files"] = [],
        ["Storage/Journal"] = [.. Files, .. Hocon, "Node/Threads"],
        ["Storage/StateDb"] = ["Api/Machines", .. Files],
        ["Transport/Tls"] = [.. Hocon],
        ["Transport/Wire"] = ["Helpers/Wire", "Consensus", .. Files],
        ["Node/Codecs"] = ["Messages", "Synod", .. Wire, .. BelowRoles],
        ["Transport/Links"] = [.. Wire, "Transport/Tls", "Node/Threads", "Helpers/Timing", .. Hocon],
        ["Node/Session"] =
            ["Node/Memory", .. Context, "Transport/Tls", .. Wire, "Transport/Links", "Consensus", "Helpers/Timing", .. Hocon],
        ["Node/Loading"] = ["Helpers", .. Protocol],
        ["Placement"] = ["Node/Session", "Helpers/Timing", .. Protocol],
        ["Node/Settings"] = ["Placement", "Node/Loading", "Helpers", .. Network, .. Protocol],
        ["Storage/Disks"] = [.. BelowDisks],
        ["Storage/Migrations"] = ["Storage/Disks", "Storage/StateDb", .. BelowDisks],
        ["Storage/Disks/External"] = ["Storage/Migrations", "Storage/Disks", .. BelowDisks],
        ["Storage/Disks/Opening"] = ["Storage/Disks/External", "Storage/Disks", .. BelowDisks],
        ["Typed/Sqlite"] = ["Storage/Migrations", "Storage/StateDb", "Api/Machines", "StateMachine", "Consensus", .. Files],
        ["Node/Peers"] = [.. Disks, "Node/Settings", "Placement", "Node/Session", .. Network, .. Protocol],
        ["Placement/Storage"] = [.. Disks, "Node/Settings", "Placement", .. Files, .. Network, .. Protocol],
        ["Node/Group"] = [.. BelowGroup],
        ["Node"] = ["Node/Group", .. BelowGroup],
        ["Operations"] = ["Storage/Migrations", "Node", "Node/Group", .. BelowGroup],
        ["Api"] = ["Operations", "Node", "Node/Group", .. BelowGroup],
        ["Typed"] = ["Typed/Sqlite", "Storage/StateDb", "Api", "Operations", "Node", "Node/Group", .. BelowGroup],
    };

    // Of the portable PDB: the source files of a type without methods.
    private static readonly Guid TypeDefinitionDocuments = new("932E74BC-DBA9-4478-8D46-0F32A7BAB3D3");

    /// <summary>The folder of each type that is not within another one, by its full name.</summary>
    private static readonly Dictionary<string, string> Folders = ReadFolders(typeof(Paxos).Assembly.Location);

    private static readonly List<(string Folder, TypeReference Type, TypeReference Target)> Uses =
    [
        .. from use in TypeUses.In(typeof(Paxos).Assembly)
           let folder = FolderOf(use.Type)
           where folder is not null && !IsParsing(use.Type, use.Target)
           select (folder, use.Type, use.Target),
    ];

    // The node adds the constructors that parse these records. The protocol's own project proves that the rest needs none of it.
    private static bool IsParsing(TypeReference type, TypeReference target) => type.FullName is "AkkaPaxos.MultiPaxos.ProtocolSettings"
        or "AkkaPaxos.Synod.SynodSettings" && FolderOf(target) is "Node/Hocon" or "Node/Memory";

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
        where use.Folder is "Consensus" or "StateMachine" or "Api/Machines" or "Storage/StateDb" or "Typed/Sqlite"
        where use.Target.FullName.StartsWith("Akka.", StringComparison.Ordinal)
        select $"{use.Type.FullName} uses {use.Target.FullName}");

    [Fact]
    public void Each_directory_has_exactly_the_folders_of_its_layers()
    {
        Assert.Equal(ProtocolArrows.Keys.Select(layer => layer.Split('/')[0]).Distinct().Order(), FoldersIn("AkkaPaxos.Protocol"));
        Assert.Equal(["Api", "Node", "Operations", "Placement", "Storage", "Transport", "Typed"], FoldersIn("AkkaPaxos"));
        Assert.Equal(Arrows.Keys.Order(), Uses.Select(use => use.Folder).Distinct().Order());

        static IEnumerable<string> FoldersIn(string project) => Directory.GetDirectories(Repository.PathOf("src", project))
            .Select(folder => Path.GetFileName(folder)).Except(["bin", "obj"]).Order();
    }

    [Fact]
    public void The_protocol_uses_no_cluster_remoting_or_SQLite() => Assert.Empty(
        from use in Uses
        where ProtocolArrows.ContainsKey(use.Folder) && Regex.IsMatch(use.Target.FullName, @"^(Akka\.(Cluster|Remote)\.|.*\.Sqlite\.)")
        select $"{use.Type.FullName} uses {use.Target.FullName}");

    [Fact]
    public void The_protocol_project_references_only_actors_persistence_and_encoding() => Assert.Equal(
        ["Akka", "Akka.Persistence", "Google.Protobuf", "Grpc.Tools", "System.IO.Hashing"],
        XElement.Load(Repository.PathOf("src", "AkkaPaxos.Protocol", "AkkaPaxos.Protocol.csproj")).Descendants()
            .Where(item => item.Name.LocalName.EndsWith("Reference", StringComparison.Ordinal))
            .Select(reference => reference.Attribute("Include")?.Value));

    [Fact]
    public void No_subfolders_form_a_cycle()
    {
        var edges = Uses.Select(use => (From: PathOf(use.Type), To: PathOf(use.Target), Why: $"{use.Type.Name} uses {use.Target.Name}"))
            .Where(edge => edge.To is not null && edge.To != edge.From).DistinctBy(edge => (edge.From, edge.To)).ToList();
        Assert.Contains(edges, edge => edge is { From: "Storage/Disks/Identity", To: "Node/Settings" });
        while (edges.FindAll(e => edges.Exists(next => next.From == e.To) && edges.Exists(last => last.To == e.From)) is var inner
            && inner.Count < edges.Count) edges = inner;
        Assert.True(edges.Count == 0, string.Join('\n', edges));
    }

    private static string? PathOf(TypeReference type) => Folders.GetValueOrDefault(type.FullName);

    private static string? FolderOf(TypeReference type) =>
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
                .First(document => !document.Contains("JsonSourceGenerator") && !document.EndsWith("Settings.Reading.cs"));
            var path = file.Replace('\\', '/').Split(["/src/AkkaPaxos/", "/src/AkkaPaxos.Protocol/"], StringSplitOptions.None)[^1];
            path = Regex.Replace(path, @"^obj/.*?net\d+\.\d+/|/[^/]*$", ""); // generated code counts with its .proto file
            var name = types.GetString(type.Name);
            folders.Add($"{space}.{name}", path);
        }
        return folders;
    }
}
