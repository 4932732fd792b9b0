namespace AkkaPaxos.Hocon;

/// <summary>Checks a user's resolved settings for valid HOCON that does not mean what its author intended.</summary>
internal static class FileChecks
{
    private static readonly string[] FileKeys = ["akkapaxos.tls.", "akkapaxos.gateway.tls.", "akkapaxos.gateway.token-key"];
    private static readonly string[] HostKeys = ["host", "hostname", "public-hostname", "bind-hostname", "client-url", "address"];

    // Stored data is found by these values, so a node that has run with a mistake in them must still start. PaxosSettings checks them.
    private static readonly string[] DataKeys = ["akkapaxos.data-directory", "akkapaxos.journal-log.directory", "akkapaxos.group"];

    /// <summary>Checks the values below <c>akka</c> and <c>akkapaxos</c>, and rewrites those that Akka could not read.</summary>
    /// <exception cref="HoconException">A value is wrong.</exception>
    public static void Normalize(TreeObject section, string prefix = "")
    {
        foreach (var (name, field) in section.Fields.ToList())
        {
            var key = prefix + HoconText.Key(name);
            if (prefix.Length == 0 && name is not ("akka" or "akkapaxos")) continue;
            if (field.Value is TreeObject inner)
            {
                Normalize(inner, $"{key}.");
                continue;
            }
            if (!DataKeys.Contains(key)) RefuseMistakes(key, name, field.Value, field.At);
            if (field.Value is TreeScalar { Kind: not ScalarKind.Null } scalar)
                section.Fields[name] =
                    field with { Value = new TreeScalar(AkkaSettings.Normalize(key, scalar.Text.Trim(), field.At), scalar.Kind) };
        }
    }

    /// <summary>Refuses keys outside <c>akkapaxos</c> that lack their root, or that are Akka's in another spelling.</summary>
    /// <param name="root">The user's settings.</param>
    /// <param name="known">The keys of <c>akkapaxos</c>.</param>
    /// <param name="variables">The top-level names that substitutions refer to. They may have any name.</param>
    /// <exception cref="HoconException">A key is misplaced.</exception>
    public static void RefuseStrayKeys(TreeObject root, KnownKeys known, IReadOnlySet<string> variables)
    {
        foreach (var (path, field) in root.All().Where(f => f.Field.Value is not TreeObject))
        {
            var key = HoconText.Join(path);
            var first = key.Split('.')[0];
            if (first == "akkapaxos" || (first != "akka" && variables.Contains(first))) continue;
            var akkas = AkkaSettings.Respell(key) ?? AkkaSettings.Respell($"akka.{key}");
            if (akkas == key) continue;
            var rest = KnownKeys.Fold(first) is "akka" or "paxos" ? key[first.Length..] : $".{key}";
            if ((akkas ?? known.Respell(key) ?? known.Respell($"akkapaxos{rest}")) is { } meant)
                throw new HoconException($"{field.At}: {key}: {MisplacedKeys.Advice(meant)}");
        }
    }

    private static void RefuseMistakes(string key, string name, TreeNode value, Place at)
    {
        switch (value)
        {
            case TreeArray array:
                foreach (var item in array.Items) RefuseMistakes(key, name, item, at);
                break;
            case TreeObject item:
                foreach (var (inner, field) in item.Fields) RefuseMistakes(key, inner, field.Value, field.At);
                break;
            case TreeScalar scalar when MistakeIn(key, name, scalar, at) is { } mistake:
                throw new HoconException($"{at}: {key}: {mistake}");
        }
    }

    private static string? MistakeIn(string key, string name, TreeScalar value, Place at)
    {
        if (FileKeys.Any(start => key.StartsWith(start, StringComparison.Ordinal)))
            return File.Exists(value.Text) ? null : TextMistakes.OfPath(value.Text);
        if (HostKeys.Contains(name)) return TextMistakes.OfQuotes(value.Text) ?? TextMistakes.OfVariable(value.Text);
        // Inside double quotes of a file, other quotes are intended.
        return value.Kind == ScalarKind.Unquoted || at.Source.IsSetting ? TextMistakes.OfQuotes(value.Text) : null;
    }
}
