namespace AkkaPaxos.Hocon;

/// <summary>A value of HOCON as it is written, before substitutions are resolved.</summary>
internal abstract class Syntax;

internal enum ScalarKind { Quoted, Unquoted, Null }

internal sealed class SyntaxScalar(string text, ScalarKind kind, bool blank = false) : Syntax
{
    public string Text => text;
    public ScalarKind Kind => kind;

    /// <summary>Whether this is the white space between two parts of a concatenation.</summary>
    public bool IsBlank => blank;
}

internal sealed class SyntaxArray : Syntax
{
    public List<Syntax> Items { get; } = [];
}

/// <summary>Strings, arrays or objects that are written side by side.</summary>
internal sealed class SyntaxConcatenation(List<Syntax> parts, Place at) : Syntax
{
    public List<Syntax> Parts => parts;
    public Place At => at;
}

/// <summary>
/// A substitution, <c>${path}</c> or <c>${?path}</c>. In an included text its path is looked up below the place of the include first.
/// </summary>
internal sealed class SyntaxSubstitution(IReadOnlyList<string> path, IReadOnlyList<string> prefix, bool optional, Place at) : Syntax
{
    public IReadOnlyList<string> Path => path;
    public IReadOnlyList<string> Prefix => prefix;
    public bool IsOptional => optional;
    public Place At => at;
}

/// <summary>An array whose elements are resolved already.</summary>
internal sealed class SyntaxResolved(TreeArray value) : Syntax
{
    public TreeArray Value => value;
}

internal sealed class SyntaxObject : Syntax
{
    /// <summary>The fields in the order of their first definitions, so that nothing depends on the order of a hash table.</summary>
    public OrderedDictionary<string, SyntaxField> Fields { get; } = [];

    public void Add(IReadOnlyList<string> path, Syntax value, Place at)
    {
        for (var i = path.Count - 1; i > 0; i--)
        {
            var wrapped = new SyntaxObject();
            wrapped.Define(path[i], new Definition(value, at));
            value = wrapped;
        }
        Define(path[0], new Definition(value, at));
    }

    public void AddAll(SyntaxObject other)
    {
        foreach (var (key, field) in other.Fields)
            foreach (var definition in field.Definitions) Define(key, definition);
    }

    /// <summary>Adds a later definition of a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="definition">The definition.</param>
    /// <param name="spend">Is called for each definition that is copied on the way, and may put an end to it.</param>
    public void Define(string key, Definition definition, Action? spend = null)
    {
        if (!Fields.TryGetValue(key, out var field)) Fields.Add(key, field = new SyntaxField());
        field.Add(definition, spend);
    }

    public static SyntaxObject Merge(SyntaxObject lower, SyntaxObject upper, Action? spend = null)
    {
        var merged = new SyntaxObject();
        foreach (var source in new[] { lower, upper })
            foreach (var (key, field) in source.Fields)
                foreach (var definition in field.Definitions)
                {
                    spend?.Invoke();
                    merged.Define(key, definition, spend);
                }
        return merged;
    }
}

/// <summary>A value that a text gives a key, and the place in the text.</summary>
internal readonly record struct Definition(Syntax Value, Place At);

/// <summary>
/// A field with its definitions in order, as a later one that refers to the field itself sees the earlier ones. Those that cannot matter
/// are left out.
/// </summary>
internal sealed class SyntaxField
{
    public List<Definition> Definitions { get; } = [];

    /// <summary>Which definition is being evaluated; -1 when none is.</summary>
    public int Level { get; set; } = -1;
    public bool IsShaped { get; set; }
    public Shaped? Shape { get; set; }
    public bool IsResolving { get; set; }
    public TreeField? Resolved { get; set; }

    public void Add(Definition definition, Action? spend)
    {
        if (Definitions.Count > 0 && definition.Value is SyntaxObject o && Definitions[^1].Value is SyntaxObject before)
        {
            Definitions[^1] = new Definition(SyntaxObject.Merge(before, o, spend), definition.At);
            return;
        }
        if (definition.Value is SyntaxScalar) Definitions.Clear();
        Definitions.Add(definition);
    }
}

/// <summary>The shape of a field, whose own fields are not yet resolved, and the place that gave it this shape.</summary>
internal sealed record Shaped(Syntax Value, Place At);
