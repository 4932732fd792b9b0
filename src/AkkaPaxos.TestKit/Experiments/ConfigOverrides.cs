using Akka.Configuration;
using Akka.Configuration.Hocon;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.TestKit.Experiments;

/// <summary>Writes a configuration as the <c>key=value</c> settings that <c>--set</c> takes.</summary>
internal static class ConfigOverrides
{
    public static IEnumerable<string> Of(Config config) => Leaves("", config.Root);

    private static IEnumerable<string> Leaves(string key, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.OrderBy(i => i.Key, StringComparer.Ordinal).SelectMany(i => Leaves($"{key}.{Key(i.Key)}", i.Value))
        : [$"{key[1..]}={Text(value)}"];

    private static string Text(HoconValue value) =>
        value.IsObject() ? $"{{ {string.Join(", ", value.GetObject().Items.Select(i => $"{Key(i.Key)} = {Text(i.Value)}"))} }}"
        : value.IsArray() ? $"[{string.Join(", ", value.GetArray().Select(Text))}]"
        : value.GetString() is { } text ? HoconText.Quote(text) : "null";

    private static string Key(string key) => HoconText.Key(key.Trim('"'));
}
