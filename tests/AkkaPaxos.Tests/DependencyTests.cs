using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using AkkaPaxos.Node;
using ArchUnitNET.Domain;
using ArchUnitNET.Loader;

namespace AkkaPaxos.Tests;

/// <summary>
/// The layers of docs/architecture.md: which folder of the library may use which others. Folders are finer than namespaces, which stay as
/// they were released, so a type's folder is that of its source file.
/// </summary>
public class DependencyTests
{
    /// <summary>
    /// Each folder with those that its types may use beside their own. All of these stand above it, so that the arrows run in no circle. A
    /// folder within another one counts with the outer one.
    /// </summary>
    private static readonly OrderedDictionary<string, string[]> Arrows = new()
    {
        ["Hocon"] = [],
        ["Threads"] = [],
        ["Storage"] = [],
        ["Journal"] = ["Storage", "Hocon", "Threads"],
        ["Consensus"] = [],
        ["StateMachine"] = ["Consensus", "Storage"],
        ["Transport/Tls"] = ["Hocon"],
        ["Transport/Wire"] = ["Consensus", "Storage"],
        ["Transport/Links"] = ["Transport/Wire", "Transport/Tls", "Threads", "Hocon"],
        ["Roles"] = ["Transport/Wire", "StateMachine", "Consensus", "Hocon"],
        ["Synod"] = ["Roles", "Transport/Wire", "Consensus", "Hocon"],
        ["MultiPaxos"] = ["Roles", "Transport/Wire", "StateMachine", "Consensus"],
        ["Client"] = ["Roles", "Transport/Tls", "Transport/Wire", "Transport/Links", "Consensus", "Hocon"],
        ["Placement"] = ["Client", "MultiPaxos", "Roles", "Transport/Wire", "StateMachine", "Consensus", "Hocon"],
        ["Node"] =
        [
            "Placement", "Client", "MultiPaxos", "Roles", "Transport/Links", "Transport/Tls", "Transport/Wire", "StateMachine", "Consensus",
            "Journal", "Storage", "Threads", "Hocon",
        ],
        ["Typed"] = ["Node", "Client", "MultiPaxos", "Roles", "StateMachine", "Consensus", "Hocon"],
    };

    // Of the portable PDB: the source files of a type without methods.
    private static readonly Guid TypeDefinitionDocuments = new("932E74BC-DBA9-4478-8D46-0F32A7BAB3D3");

    private static readonly Architecture Library = new ArchLoader().LoadAssemblies(typeof(Paxos).Assembly).Build();

    /// <summary>The folder of each type that is not within another one, by its full name.</summary>
    private static readonly Dictionary<string, string> Folders = ReadFolders(typeof(Paxos).Assembly.Location);

    private static IEnumerable<(string Folder, IType Type, IType Target)> Uses =>
        from type in Library.Types
        from dependency in type.Dependencies
        let folder = FolderOf(type)
        where folder is not null
        select (folder, type, dependency.Target);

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

    private static string? FolderOf(IType type) => Folders.GetValueOrDefault(type.FullName.Split('+', '/')[0]);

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
            // The compiler notes the file of each method, and that of a type without any.
            var file = type.GetMethods().Select(method => sources.GetMethodDebugInformation(method.ToDebugInformationHandle()).Document)
                .Concat(sources.GetCustomDebugInformation(handle).Select(sources.GetCustomDebugInformation)
                    .Where(note => sources.GetGuid(note.Kind) == TypeDefinitionDocuments)
                    .Select(note => MetadataTokens.DocumentHandle(sources.GetBlobReader(note.Value).ReadCompressedInteger())))
                .First(document => !document.IsNil);
            var path = "/" + sources.GetString(sources.GetDocument(file).Name).Replace('\\', '/').Split("/src/AkkaPaxos/")[^1];
            // What reads old data belongs to the folder whose data that is, which its namespace names.
            path = path.Replace("/Upgrades/", $"/{space.Split('.').ElementAtOrDefault(1)}/");
            folders.Add($"{space}.{types.GetString(type.Name)}",
                Arrows.Keys.Where(folder => path.Contains($"/{folder}/")).MinBy(folder => path.IndexOf($"/{folder}/")) ?? path);
        }
        return folders;
    }
}
