namespace AkkaPaxos.Gateway.Tests;

public class SnapshotDownloadTests
{
    [Fact]
    public async Task Stalled_client_ends_the_download_and_releases_the_state()
    {
        var (written, isReleased) = (0, false);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => SnapshotDownload.Send(Pieces(),
            (_, cancel) => ++written < 3 ? Task.CompletedTask : Task.Delay(Timeout.Infinite, cancel),
            TimeSpan.FromMilliseconds(20), default));
        Assert.Equal((3, true), (written, isReleased));

        IEnumerable<ReadOnlyMemory<byte>> Pieces()
        {
            try
            {
                while (true) yield return new byte[1];
            }
            finally
            {
                isReleased = true;
            }
        }
    }
}
