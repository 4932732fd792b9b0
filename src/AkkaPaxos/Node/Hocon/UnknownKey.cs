using Akka.Configuration;

namespace AkkaPaxos.Hocon;

/// <summary>
/// A key below <c>akkapaxos</c> that the node does not read. The program, hosts, plain actor systems and the lab all use
/// <see cref="Find"/>. They differ in which unknown keys they tolerate, because they share their configuration with different readers.
/// </summary>
/// <param name="Group">The path of the group's section; <c>akkapaxos</c> for the default group.</param>
/// <param name="Names">The rest of the path. Every group has the same keys.</param>
/// <param name="Known">The keys of <c>akkapaxos</c>.</param>
internal sealed record UnknownKey(string Group, string[] Names, KnownKeys Known)
{
    private const string Ours = "akkapaxos";
    private static readonly string[] OfNamedGroups = ["count", "replicas"];

    /// <summary>The key as the user wrote it.</summary>
    public string Key => InGroup(NodeKey);

    /// <summary>The key as it would be written for the default group.</summary>
    public string NodeKey => HoconText.Join([Ours, .. Names]);

    /// <summary>The section directly below <c>akkapaxos</c> that contains <see cref="NodeKey"/>.</summary>
    public string NodeSection => HoconText.Join([Ours, Names[0]]);

    /// <summary>The key of the same group that was most likely meant.</summary>
    public string Nearest => Group != Ours && Names is [var name] && Array.Find(OfNamedGroups, own => KnownKeys.IsTypo(name, own)) is { } to
        ? $"{Group}.{to}" : InGroup(Known.Nearest(NodeKey));

    /// <summary>Checks one key of a configuration. Returns null if the node reads it, or if it is not below <c>akkapaxos</c>.</summary>
    public static UnknownKey? Find(string[] path, Config config, KnownKeys known)
    {
        var start = path is [_, "groups", ..] ? 3 : 1;
        if (path.Length <= start || path[0] != Ours) return null;
        var key = new UnknownKey(HoconText.Join(path[..start]), path[start..], known);
        if (known.Contains(key.NodeKey)) return null;
        if (path is [_, "groups", _, var name] && OfNamedGroups.Contains(name)) return null;
        // A user may add roles, each with a section of its name.
        return path[start] == "role" || (!known.Contains(key.NodeSection) && config.HasPath(HoconText.Join([Ours, "role", path[start]])))
            ? null : key;
    }

    public static string Describe(string key, string nearest) => $"{key}: unknown key; the closest match is {nearest}";

    /// <summary>Moves a key of the default group to this key's group.</summary>
    public string InGroup(string nodeKey) => Group + nodeKey[Ours.Length..];
}
