using System.Text.RegularExpressions;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting.Tests;

public sealed class HeapCompactorTests : IDisposable
{
    private const long MiB = 1 << 20;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("akkapaxos-");

    [Theory]
    [InlineData(256, 200, 32, 130, true)]
    [InlineData(256, 190, 32, 130, false)] // the reserve stays free
    [InlineData(256, 215, 32, 200, false)] // the heap is full of live objects
    [InlineData(256, 140, 100, 130, false)] // a large gen0 alone is no reason
    [InlineData(8192, 8000, 32, 1000, false)] // a long pause is not needed yet
    public void Compacts_only_near_the_limit_and_if_that_helps(long limit, long heap, long gen0, long live, bool expected) =>
        Assert.Equal(expected, HeapCompactor.ShouldCompact(limit * MiB, heap * MiB, gen0 * MiB, live * MiB));

    [Theory]
    [InlineData(240, 4, 150, true)]
    [InlineData(240, 0, 150, false)] // small objects can use the free regions
    [InlineData(220, 4, 150, false)] // the reserve stays free
    [InlineData(240, 4, 230, false)] // the last release freed little
    public void Releases_memory_only_near_the_limit_and_for_large_arrays(long committed, long newLarge, long needed, bool expected) =>
        Assert.Equal(expected, HeapCompactor.ShouldRelease(256 * MiB, committed * MiB, newLarge * MiB, needed * MiB));

    [Fact]
    [Trait("Cost", "process")]
    public async Task Garbage_leaves_room_for_large_arrays_in_the_heap_of_a_node()
    {
        var address = $"akka.tcp://my-app@127.0.0.1:{Ports.Free(1)[0]}";

        var (code, output) = await Programs.Run(_folder.FullName, ["dotnet", typeof(Service).Assembly.Location, HeapChurn.Command, address],
            ("DOTNET_GCHeapHardLimit", $"{256 * MiB:x}"), ("DOTNET_GCgen0size", $"{32 * MiB:x}"));

        Assert.True(code == 0, output);
        Assert.InRange(int.Parse(Regex.Match(output, @"(?<=^peak )\d+", RegexOptions.Multiline).Value), 160, 256 - 32);
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
