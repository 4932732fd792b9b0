using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>
/// Replaces a configured class that a tool cannot load, so that the other settings can be read. A restore copies the snapshot of such a
/// group without decoding it.
/// </summary>
internal sealed class MissingStateMachine : IVersionedStateMachine
{
    public ulong Checksum => 0;

    public int Version => int.MaxValue;

    /// <summary>Settings in the form <c>key=value</c> that replace each class of a configuration that this process cannot load.</summary>
    public static IEnumerable<string> Replacements(Config config)
    {
        var groups = config.HasPath("akkapaxos.groups") && config.GetValue("akkapaxos.groups").IsObject()
            ? Section.Of(config, "akkapaxos.groups").Names() : [];
        return groups.Select(name => $"akkapaxos.groups.{HoconText.Key(name)}.state-machine").Append("akkapaxos.state-machine")
            .Where(key => config.HasPath(key) && config.GetString(key) is { Length: > 0 } name && !CanLoad(name))
            .Select(key => $"{key}=\"{typeof(MissingStateMachine).FullName}, AkkaPaxos\"");
    }

    private static bool CanLoad(string name)
    {
        try
        {
            return Type.GetType(name, throwOnError: false) is not null;
        }
        catch (Exception e) when (e is IOException or BadImageFormatException or TypeLoadException or ArgumentException)
        {
            return false;
        }
    }

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => [];

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => throw new NotSupportedException();

    public void Upgrade(int fromVersion, AppliedAt at) => throw new NotSupportedException();

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => throw new NotSupportedException();

    public void Restore(ReadOnlyMemory<byte> part) => throw new NotSupportedException();
}
