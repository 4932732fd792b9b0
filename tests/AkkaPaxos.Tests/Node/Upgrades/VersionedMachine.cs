using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>Answers every call with the version that it was given, and records its upgrades.</summary>
internal sealed class VersionedMachine(int version) : VersionEcho, IVersionedStateMachine
{
    public List<string> Upgrades { get; } = [];

    public Exception? Failure { get; init; }

    public int Version => version;

    public void Upgrade(int fromVersion, AppliedAt at)
    {
        Upgrades.Add($"{fromVersion} to {at.Version} in {at.Slot}");
        if (Failure is not null) throw Failure;
    }
}

/// <summary>Answers every call with the version that it was given.</summary>
internal class VersionEcho : IStateMachine
{
    public ulong Checksum => 0;

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => throw new NotSupportedException();

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => Query(operation, at);

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => throw new NotSupportedException();

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query, AppliedAt at) => Encoding.UTF8.GetBytes($"v{at.Version}");

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => [];

    public void Restore(ReadOnlyMemory<byte> part)
    {
    }
}
