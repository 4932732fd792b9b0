namespace AkkaPaxos.Hocon;

/// <summary>Makes each path in <c>akkapaxos.load</c> absolute, relative to the file that names it.</summary>
internal static class LoadPaths
{
    /// <summary>Handles literal paths. It must precede resolution, which joins the lists of several files.</summary>
    public static void Anchor(SyntaxObject root)
    {
        foreach (var section in DefinitionsOf(root, "akkapaxos").Select(definition => definition.Value).OfType<SyntaxObject>())
            foreach (var (value, at) in DefinitionsOf(section, "load"))
                foreach (var list in (value is SyntaxConcatenation joined ? joined.Parts : [value]).OfType<SyntaxArray>())
                    for (var i = 0; i < list.Items.Count; i++)
                        if (list.Items[i] is SyntaxScalar { Kind: not ScalarKind.Null } path)
                            list.Items[i] = new SyntaxScalar(Absolute(path.Text, at), ScalarKind.Quoted);
    }

    /// <summary>Handles the paths that came from substitutions.</summary>
    public static void Anchor(TreeObject root)
    {
        if (root.Fields.GetValueOrDefault("akkapaxos")?.Value is not TreeObject section
            || section.Fields.GetValueOrDefault("load") is not { Value: TreeArray list, At: var at }) return;
        for (var i = 0; i < list.Items.Count; i++)
            if (list.Items[i] is TreeScalar { Kind: not ScalarKind.Null } path)
                list.Items[i] = new TreeScalar(Absolute(path.Text, at), ScalarKind.Quoted);
    }

    private static IEnumerable<Definition> DefinitionsOf(SyntaxObject section, string name) =>
        section.Fields.TryGetValue(name, out var field) ? field.Definitions : [];

    private static string Absolute(string path, Place at) => Path.Combine(at.Source.Folder, path);
}
