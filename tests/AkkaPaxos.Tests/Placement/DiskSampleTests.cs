using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class DiskSampleTests
{
    [Fact]
    public async Task Hung_measurement_blocks_no_reader_and_is_not_repeated()
    {
        var (sample, disk) = (new DiskSample(), new TaskCompletionSource<long?>());
        long? Hang() => disk.Task.Result;

        Assert.Null(sample.Read(Hang));
        Assert.Null(sample.Read(() => 2));
        disk.SetResult(1);

        await Eventually.Holds(() => sample.Read(() => 2) == 1);
    }
}
