using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;

namespace AkkaPaxos.Hocon;

/// <summary>
/// Gives Akka's own keys the switches and units that <c>akkapaxos</c> accepts. Akka knows fewer spellings, and fails on the others with an
/// exception that names no key. The type of a key is inferred from its default in Akka's reference files.
/// </summary>
internal static partial class AkkaSettings
{
    private static readonly string[] Core = ["Akka", "Akka.Remote", "Akka.Cluster", "Akka.Persistence"];
    // Akka.Persistence.Sql generates code, so a native program does not contain it.
    private static readonly string[] Assemblies = RuntimeFeature.IsDynamicCodeSupported ? [.. Core, "Akka.Persistence.Sql"] : Core;
    private static readonly string[] LogLevels = ["debug", "info", "warning", "error"];

    private static readonly Lazy<KnownKeys> Known = new(() => new KnownKeys(Assemblies.Select(Assembly.Load)
        .SelectMany(assembly => assembly.GetManifestResourceNames().Where(name => name.EndsWith(".conf", StringComparison.Ordinal))
            .Select(name => ConfigurationFactory.FromResource(name, assembly)))
        .Aggregate((upper, lower) => upper.WithFallback(lower)), "akka"));

    /// <summary>The key of Akka that equals <paramref name="key"/> except for letter case and punctuation; null if there is none.</summary>
    public static string? Respell(string key) => Known.Value.Respell(key);

    /// <summary>Rewrites a value so that Akka can read it. The value of a key without a typed default is returned unchanged.</summary>
    /// <exception cref="HoconException">The value is not of the key's type.</exception>
    public static string Normalize(string key, string text, Place at)
    {
        if (DefaultOf(key) is not { } usual) return text;
        // Many keys take a second type, such as a duration or off, so only what no key of this type takes is refused.
        if (IsNumber(usual)) return Any(text) ?? throw Wrong("a number");
        if (HoconText.Duration(usual) is not null)
            return Duration(text) ?? (HoconText.Boolean(text) is false ? Switch(text) : null)
                ?? throw Wrong("a duration (like 200 ms, 5s)");
        if (HoconText.Size(usual) is not null) return Size(text) ?? throw Wrong("a size (like 512 KiB, 4 MiB)");
        if (usual is "on" or "off" or "true" or "false")
            return Any(text) ?? (LogLevels.Contains(text, StringComparer.OrdinalIgnoreCase) ? text : throw Wrong("on or off"));
        return text;

        HoconException Wrong(string expected) => new($"{at}: {key}: expected {expected}, found {HoconText.Quote(text)}");
    }

    private static string? DefaultOf(string key)
    {
        // A persistence plugin inherits keys from Akka's fallback section.
        if (PluginKey().Match(key) is not { Success: true } plugin)
            return key.StartsWith("akka.", StringComparison.Ordinal) ? Known.Value.DefaultOf(key) : null;
        var store = plugin.Groups["store"] is { Success: true } named ? named.Value : "journal";
        return Known.Value.DefaultOf(key) ?? Known.Value.DefaultOf($"akka.persistence.{store}-plugin-fallback.{plugin.Groups["key"]}");
    }

    private static bool IsNumber(string text) => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _);

    private static string? Any(string text) => IsNumber(text) ? text : Switch(text) ?? Duration(text) ?? Size(text);

    private static string? Switch(string text) =>
        text is "true" or "false" ? text : HoconText.Boolean(text) is { } isOn ? (isOn ? "on" : "off") : null;

    private static string? Duration(string text) =>
        IsNumber(text) || text.Equals("infinite", StringComparison.OrdinalIgnoreCase) || AkkaDuration().IsMatch(text) ? text
        : HoconText.Duration(text) is { } duration ? FormattableString.Invariant($"{duration.TotalMilliseconds:0.####} ms") : null;

    private static string? Size(string text) => AkkaSize().IsMatch(text) ? text
        : HoconText.Size(text) is { } bytes ? FormattableString.Invariant($"{bytes}b") : null;

    [GeneratedRegex(@"^(akka\.persistence\.(?<store>journal|snapshot-store)\.[^.]+|akkapaxos\.journal-log)\.(?<key>.+)$")]
    private static partial Regex PluginKey();

    // The common spellings that Akka reads. They are left as written, so that later messages quote the user's own text.
    [GeneratedRegex(@"^[0-9]+(\.[0-9]+)? ?(ms|s|m|h|d)$")]
    private static partial Regex AkkaDuration();

    [GeneratedRegex("^-?[0-9]{1,9} ?(b|B|kB|MB|GB|[KMG]iB)?$")]
    private static partial Regex AkkaSize();
}
