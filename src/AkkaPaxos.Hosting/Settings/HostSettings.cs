using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting;

/// <summary>Translates a host's configuration to HOCON, and the keys in error messages back to the user's spelling.</summary>
internal sealed partial class HostSettings
{
    public const string DefaultSystemName = "akkapaxos";
    private const string Ours = "akkapaxos";

    // Their values are lower-case words, which .NET users write like enum members.
    private static readonly string[] Choices = ["auto-compaction-mode", "durability", "links", "links-port", "quorums", "quota", "recover"];

    private readonly Dictionary<string, ConfigurationEntry> _written = [];
    private readonly List<string> _groups;
    private readonly string _addressPrefix;

    /// <param name="entries">The settings, with later ones overriding earlier ones.</param>
    /// <param name="declared">The configuration from code, which has the names of groups.</param>
    /// <param name="system">The actor system's name, which completes member addresses.</param>
    /// <exception cref="ConfigurationException">A value is malformed, or a group does not exist.</exception>
    public HostSettings(IEnumerable<ConfigurationEntry> entries, Config declared, string system)
    {
        string[] groups = [.. GroupSections.Names(declared)];
        _groups = [.. groups];
        var settings = entries.Select(Translate).ToList();
        try
        {
            var tls = Combine(settings.Where(setting => setting.Key == RemotingAddress.AkkaTlsKey));
            _addressPrefix = $"{RemotingAddress.ProtocolOf(tls.WithFallback(declared))}://{system}@";
            Config = Combine(settings);
        }
        catch (HoconFileException e)
        {
            throw new ConfigurationException(InUsersSpelling(e.Message));
        }
        // A mistyped name would add a group that inherits the default state machine.
        foreach (var name in _groups.Except(groups))
        {
            var group = GroupSections.PathOf(name);
            if (!Config.HasPath(group) || Config.HasPath($"{group}.state-machine")) continue;
            throw new ConfigurationException($"{EntryOf(group)!.Name}: " + (KnownKeys.Fold(name) == "default"
                ? "put the default group's settings directly under AkkaPaxos; named groups inherit them"
                : "there is no such group; "
                    + (groups.Length == 0 ? "this service has no named groups" : $"the named groups are {string.Join(", ", groups)}")));
        }
    }

    public Config Config { get; }

    /// <summary>The name that full member addresses give the actor system, or the default.</summary>
    public static string SystemNameIn(IEnumerable<ConfigurationEntry> entries) => entries
        .Where(entry => entry.IsIn(Ours) && KnownKeys.Fold(entry.Path[1]) == "members")
        .Select(entry => SystemName().Match(entry.Value ?? "")).LastOrDefault(name => name.Success)?.Value ?? DefaultSystemName;

    /// <summary>Whether the configuration has a key, even with an empty value.</summary>
    public bool Has(string key) => _written.ContainsKey(key);

    /// <summary>The same error, with keys named as the user wrote them, or would write them.</summary>
    public ConfigurationException Explain(ConfigurationException error)
    {
        if (error is UnknownKeyException { Unknown: var unknown })
            return _written.TryGetValue(unknown.Key, out var entry)
                ? new(UnknownKey.Describe(entry.Name, Spell(unknown.Nearest, entry))) : error;
        var message = InUsersSpelling(error.Message);
        if (IsCauseOf(error))
            message = message.Replace(TextMistakes.VariableAdvice, "variables are not expanded here", StringComparison.Ordinal);
        return message == error.Message ? error : new(message, error.InnerException);
    }

    /// <summary>Whether an error is about a value from this configuration.</summary>
    public bool IsCauseOf(ConfigurationException error) =>
        error is UnknownKeyException || (error is SettingException setting && EntryOf(setting.Key) is not null);

    private Config Combine(IEnumerable<Setting> settings) => HoconFile.Load(null, new Dictionary<string, string>(),
    [
        .. settings.GroupBy(setting => setting.Key).Select(same => (same.Key, Value: ValueOf([.. same])))
            .Where(setting => setting.Value is not null).Select(setting => $"{setting.Key}={setting.Value}"),
    ]).Config;

    private string InUsersSpelling(string message) => KeyInText().Replace(message, key =>
        EntryOf(key.Value) is { } entry ? entry.Name
        : key.Value.StartsWith(Ours, StringComparison.Ordinal) ? Spell(key.Value, null) : key.Value);

    // A group inherits the node's value.
    private ConfigurationEntry? EntryOf(string key) => _written.GetValueOrDefault(key) ?? (key.Split('.') switch
    {
        [_, "groups", _] => _written.FirstOrDefault(inner => inner.Key.StartsWith($"{key}.", StringComparison.Ordinal)).Value,
        [_, "groups", _, .. var rest] => _written.GetValueOrDefault(string.Join('.', [Ours, .. rest])),
        _ => null,
    });

    private static string Spell(string key, ConfigurationEntry? like)
    {
        if (like is { IsVariable: true }) return HoconFile.VariableOf(key);
        if (like is not null && !like.Name.Contains(':')) return key;
        var path = key.Split('.');
        return string.Join(':', path.Select((name, index) => index == 0 ? ConfigurationEntry.Section
            : index == 2 && path[1] == "groups" ? name : CultureInfo.InvariantCulture.TextInfo.ToTitleCase(name).Replace("-", "")));
    }

    /// <summary>An entry with its HOCON key. If the key is a list, <paramref name="Item"/> is the rest of the entry's path.</summary>
    private sealed record Setting(string Key, string[] Item, ConfigurationEntry Entry);

    private Setting Translate(ConfigurationEntry entry)
    {
        var (key, item) = entry.Path switch
        {
            _ when !entry.IsIn(Ours) => AkkaKey(entry.Path),
            [_, var groups, var name, .. var rest] when KnownKeys.Fold(groups) == "groups" =>
                OwnKey(GroupSections.PathOf(GroupNamed(name, entry)), rest),
            _ => OwnKey(Ours, entry.Path[1..]),
        };
        // PaxosOptions has this name for it.
        if (KnownKeys.Fold(key) == "akkapaxosinmemory" && HoconText.Boolean(entry.Value ?? "") is { } isInMemory)
            (key, entry) = ($"{Ours}.durability", entry with { Value = isInMemory ? "memory" : "full" });
        var separator = entry.IsVariable ? "__" : entry.Name.Contains(':') ? ":" : ".";
        _written[key] = entry with { Name = string.Join(separator, entry.Name.Split(separator).SkipLast(item.Length)) };
        return new Setting(key, item, entry);
    }

    private static (string Key, string[] Item) OwnKey(string section, string[] names)
    {
        for (var length = names.Length; length > 0; length--)
        {
            if (HostKeys.Known.Respell(string.Join('.', [Ours, .. names[..length]])) is not { } known) continue;
            var key = section + known[Ours.Length..];
            return HostKeys.Known.IsList(known) ? (key, names[length..]) : (Append(key, names[length..]), []);
        }
        return (Append(section, names), []);
    }

    private static (string Key, string[] Item) AkkaKey(string[] path)
    {
        var length = int.TryParse(path[^1], out _) ? path.Length - 1 : path.Length;
        return (AkkaSettings.Respell(string.Join('.', path[..length])) ?? Append("akka", path[1..length]), path[length..]);
    }

    private static string Append(string key, string[] names) =>
        string.Join('.', [key, .. names.Select(name => HoconText.Key(Kebab(name)))]);

    private static string Kebab(string name) => WordStart().Replace(name, "-").Replace('_', '-').ToLowerInvariant();

    private string GroupNamed(string name, ConfigurationEntry entry)
    {
        var known = _groups.Find(group => group.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? _groups.Find(group => KnownKeys.Fold(group) == KnownKeys.Fold(name));
        if (known is null) _groups.Add(known = entry.IsVariable ? Kebab(name) : name);
        return known;
    }

    // A whole value replaces what came before it. The items of a list replace a whole value, and earlier items at their index.
    private string? ValueOf(Setting[] settings)
    {
        var (key, last) = (settings[0].Key, settings.LastOrDefault(setting => setting.Entry.Value is not null));
        if (last is null) return null;
        var isMembers = key.EndsWith(".members", StringComparison.Ordinal);
        if (last.Item.Length == 0) return isMembers && last.Entry.Value == "" ? "[]" : Scalar(key, last.Entry.Value!);
        var items = settings.Where(setting => setting.Entry.Value is not null).Reverse().TakeWhile(setting => setting.Item.Length > 0)
            .GroupBy(setting => IndexOf(setting, isMembers)).OrderBy(item => item.Key);
        return $"[{string.Join(", ", items.Select(item => isMembers ? Member(item) : HoconText.Quote(item.First().Entry.Value!)))}]";
    }

    private static int IndexOf(Setting setting, bool isMember) =>
        int.TryParse(setting.Item[0], NumberStyles.None, CultureInfo.InvariantCulture, out var index)
        && (setting.Item.Length == 1 || (isMember && setting.Item is [_, var name] && KnownKeys.Fold(name) is "id" or "address")) ? index
            : throw new ConfigurationException($"{setting.Entry.Name}: unknown key; expected "
                + (isMember ? "a node id and its address, like AkkaPaxos:Members:1 = 10.0.0.1:4053" : "an index in the list, like 0"));

    // The settings of one member, latest first: its address under its id, or an item with the fields id and address.
    private string Member(IGrouping<int, Setting> fields)
    {
        var id = fields.FirstOrDefault(field => KnownKeys.Fold(field.Item[^1]) == "id")?.Entry;
        var entry = fields.FirstOrDefault(field => KnownKeys.Fold(field.Item[^1]) != "id")?.Entry
            ?? throw new ConfigurationException($"{id!.Name}: this member has no address");
        if (id is null && fields.Key == 0)
            throw new ConfigurationException($"{entry.Name}: node ids start at 1; write Members as {{ \"1\": \"10.0.0.1:4053\", ... }}");
        var text = entry.Value!.Trim();
        var address = text.Contains("://", StringComparison.Ordinal) ? text : _addressPrefix + text;
        return HostAndPort().IsMatch(address) && Address.TryParse(address, out var parsed) && parsed is { Host.Length: > 0, Port: > 0 }
            ? $"{{ id = {HoconText.Quote(id?.Value ?? $"{fields.Key}")}, address = {HoconText.Quote(address)} }}"
            : throw new ConfigurationException(
                $"{entry.Name}: expected a host and port (like 10.0.0.1:4053), found {HoconText.Quote(text)}");
    }

    private static string Scalar(string key, string value) =>
        Clock().IsMatch(value) && TimeSpan.TryParse(value, CultureInfo.InvariantCulture, out var duration)
            ? FormattableString.Invariant($"{duration.TotalMilliseconds:0.####}ms")
            : Choices.Contains(KnownKeys.NameOf(key)) && value.All(char.IsAsciiLetter) ? value.ToLowerInvariant()
            : IsHocon(key, value.Trim()) ? value : HoconText.Quote(value.Trim());

    // A value is literal, unless it is a quoted string, or a list or section for a key that can have one.
    private static bool IsHocon(string key, string value) => value switch
    {
        ['"', .. var text, '"'] => !text.Contains('"'),
        ['[' or '{', ..] => HostKeys.Known.DefaultOf(key) is null || key == $"{Ours}.groups",
        _ => false,
    };

    [GeneratedRegex(@"^(\d+\.)?\d\d?:\d\d:\d\d(\.\d+)?$")]
    private static partial Regex Clock();

    [GeneratedRegex("(?<=[a-z0-9])(?=[A-Z][a-z])")]
    private static partial Regex WordStart();

    [GeneratedRegex(@"(?<=://)[\w-]+(?=@)")]
    private static partial Regex SystemName();

    [GeneratedRegex(@"^[\w.]+://[\w-]+@[^@/\s]+:\d+$")]
    private static partial Regex HostAndPort();

    [GeneratedRegex("""(?<![\w/\\"@.-])akka(paxos)?(\.[\w-]+)+""")]
    private static partial Regex KeyInText();
}
