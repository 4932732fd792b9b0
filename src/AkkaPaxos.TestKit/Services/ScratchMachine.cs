using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit;

/// <summary>A state machine outside a real node. If it is stored on disk, its files are temporary, so it acts like one in memory.</summary>
internal sealed class ScratchMachine : ObservedMachine, IDisposable
{
    private readonly DirectoryInfo? _folder;

    public ScratchMachine(ReplicatedStateMachine machine, Action<RecordedEntry> executed) : base(machine, executed)
    {
        if (Files is null) return;
        _folder = Directory.CreateTempSubdirectory("akkapaxos-test-");
        Files.Open(_folder.FullName);
    }

    private IDurableStateMachine? Files => Inner as IDurableStateMachine;

    public override Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        Files?.Checkpoint(default); // a snapshot reads the last checkpoint
        return base.Snapshot();
    }

    public void Dispose()
    {
        Files?.Dispose();
        _folder?.Delete(recursive: true);
    }
}
