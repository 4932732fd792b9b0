using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace AkkaPaxos.Hocon;

/// <summary>The keys of a default configuration, used to find the key that a mistyped one was meant to be.</summary>
internal sealed class KnownKeys
{
    private readonly SortedDictionary<string, HoconValue> _defaults = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _byFolded = [];

    /// <param name="defaults">A configuration with every known key.</param>
    /// <param name="section">The section whose keys count.</param>
    public KnownKeys(Config defaults, string section) => Add(section, defaults.GetValue(section));

    public bool Contains(string key) => _defaults.ContainsKey(key);

    public bool IsList(string key) =>
        _defaults.TryGetValue(key, out var value) && (value.IsArray() || value.Values.Any(part => part is HoconArray));

    /// <summary>The default of a key; null if the key is unknown, or its default is a section or a list.</summary>
    public string? DefaultOf(string key) => Section.TextOf(_defaults.GetValueOrDefault(key));

    /// <summary>The known key that equals <paramref name="key"/> except for letter case and punctuation; null if there is none.</summary>
    public string? Respell(string key) => Contains(key) ? key : _byFolded.GetValueOrDefault(Fold(key));

    /// <summary>
    /// The known key that is most like another: one with the same name in another section, or else the one with the fewest letters to
    /// change.
    /// </summary>
    public string Nearest(string key) =>
        Respell(key) ?? _defaults.Keys.MinBy(known => (NameOf(known) == NameOf(key) ? 0 : 1, Distance(known, key)))!;

    /// <summary>Whether a name differs from a known one only in letter case, punctuation, and at most one letter in five.</summary>
    public static bool IsTypo(string name, string known) => Distance(Fold(name), Fold(known)) <= Fold(known).Length / 5;

    /// <summary>Drops letter case and punctuation. A slash is kept, because it marks an actor path.</summary>
    public static string Fold(string key) => string.Concat(key.Where(c => char.IsLetterOrDigit(c) || c == '/')).ToLowerInvariant();

    private void Add(string key, HoconValue value)
    {
        _defaults[key] = value;
        _byFolded.TryAdd(Fold(key), key);
        if (!value.IsObject()) return;
        foreach (var (name, inner) in value.GetObject().Items) Add($"{key}.{HoconText.Key(name)}", inner);
    }

    public static string NameOf(string key) => key[(key.LastIndexOf('.') + 1)..];

    /// <summary>The number of letters to insert, remove, replace or swap with a neighbor (optimal string alignment).</summary>
    public static int Distance(string a, string b)
    {
        var cost = new int[a.Length + 1, b.Length + 1];
        for (var i = 0; i <= a.Length; i++)
            for (var j = 0; j <= b.Length; j++)
            {
                cost[i, j] = i == 0 || j == 0 ? i + j
                    : Math.Min(Math.Min(cost[i - 1, j], cost[i, j - 1]) + 1, cost[i - 1, j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                    cost[i, j] = Math.Min(cost[i, j], cost[i - 2, j - 2] + 1);
            }
        return cost[a.Length, b.Length];
    }
}
