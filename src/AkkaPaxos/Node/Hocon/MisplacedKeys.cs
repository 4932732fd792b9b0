using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace AkkaPaxos.Hocon;

/// <summary>
/// Refuses keys that were clearly meant for <c>akkapaxos</c> but that nothing reads, because of their letter case, punctuation or
/// section. Other unknown keys are allowed: an embedded node shares its configuration with its host.
/// </summary>
/// <remarks>
/// Such a key is not applied as meant, because a node may have run without it: a data directory that suddenly took effect would be empty.
/// </remarks>
internal static class MisplacedKeys
{
    private const string Ours = "akkapaxos";

    /// <summary>The sections whose defaults are in other assemblies.</summary>
    public static readonly IReadOnlyList<string> OtherSections = ["gateway", "groups", "journal", "kv", "log"];

    /// <param name="config">A whole configuration.</param>
    /// <param name="known">The keys of <c>akkapaxos</c>.</param>
    /// <exception cref="SettingException">A key is misspelled or misplaced.</exception>
    public static void Refuse(Config config, KnownKeys known)
    {
        if (config.IsEmpty) return;
        foreach (var (path, value) in Leaves([], config.Root))
        {
            var meant = path[0] != Ours ? Relocated(path, known)
                : UnknownKey.Find(path, config, known) is { } unknown && Corrected(unknown.Names, known) is { } correct
                    ? unknown.InGroup(correct) : null;
            var key = HoconText.Join(path);
            // It is harmless if the right key has the same value, via a substitution or options bound to the same section.
            if (meant is null || Describe(config.GetValue(meant)) == Describe(value)) continue;
            throw new SettingException(key, $"{key}: {Advice(meant)}");
        }
    }

    /// <summary>The end of the message for a key that was meant to be <paramref name="meant"/>.</summary>
    public static string Advice(string meant) => $"nothing reads this key; write {meant} to make it take effect, or remove it";

    private static string? Describe(HoconValue? value) => Section.TextOf(value) ?? (value?.IsArray() == true ? $"{value}" : null);

    // A key below akkapaxos with its first unknown name corrected; null if all names are known, or that one resembles none.
    private static string? Corrected(string[] names, KnownKeys known)
    {
        for (var length = 1; length <= names.Length; length++)
        {
            var key = HoconText.Join([Ours, .. names[..length]]);
            if (known.Contains(key)) continue;
            if (length > 1 || OtherSection(names[0]) is not { } section)
                return known.Respell(key) is { } correct ? string.Join('.', [correct, .. names[length..].Select(HoconText.Key)]) : null;
            var conventional = HoconText.Join([Ours, section, .. names[1..].Select(name => name.ToLowerInvariant().Replace('_', '-'))]);
            return conventional == HoconText.Join([Ours, .. names]) ? null : conventional;
        }
        return null;
    }

    private static string? OtherSection(string name) => OtherSections.FirstOrDefault(section => section == KnownKeys.Fold(name));

    // The key that was meant by one below AkkaPaxos, akka-paxos, akka.paxos, or an akkapaxos that is nested in akka.
    private static string? Relocated(string[] path, KnownKeys known)
    {
        var root = KnownKeys.Fold(path[0]) != "akka" ? (KnownKeys.IsTypo(path[0], Ours) ? 0 : -1)
            : path is [_, "paxos", ..] ? 1 : Array.FindIndex(path, name => KnownKeys.Fold(name) == Ours);
        if (root < 0 || path[(root + 1)..] is not [var first, ..] rest) return null;
        if (OtherSection(first) is null && known.Respell($"{Ours}.{first}") is null) return null;
        return Corrected(rest, known) ?? HoconText.Join([Ours, .. rest]);
    }

    /// <summary>Every value below <paramref name="path"/> that is not a section.</summary>
    /// <remarks>Akka resolves an optional substitution to the whole configuration, so substitutions are not followed.</remarks>
    public static IEnumerable<(string[] Path, HoconValue Value)> Leaves(string[] path, HoconValue value) =>
        !value.Values.Any(part => part is HoconSubstitution) && value.IsObject()
            ? value.GetObject().Items.SelectMany(field => Leaves([.. path, field.Key], field.Value))
            : path.Length > 0 ? [(path, value)] : [];
}
