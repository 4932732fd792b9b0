using static AkkaPaxos.Kv.Tests.Store;

namespace AkkaPaxos.Kv.Tests;

/// <summary>The counts of the pages of a list at a past revision.</summary>
public sealed class PastCountsTests
{
    private const int Keys = 4000;
    private const int PageKeys = 50;

    private readonly Keyspace _keys = new();
    private int _steps;

    // Revision 2 has all keys, 3 the odd ones, and 4 has rewritten those.
    public PastCountsTests()
    {
        for (var i = 0; i < Keys; i++) _keys.Put(new() { Key = Bytes(Name(i)), CreateRevision = 2, ModRevision = 2, Version = 1 });
        for (var i = 0; i < Keys; i += 2) _keys.Delete(Bytes(Name(i)), 3);
        for (var i = 1; i < Keys; i += 2) _keys.Put(new() { Key = Bytes(Name(i)), CreateRevision = 2, ModRevision = 4, Version = 2 });
    }

    private static string Name(int key) => $"k{key:0000}";

    private int Count(string start, string end, long revision)
    {
        var frozen = _keys.Freeze();
        var range = new RangeRequest { Key = Bytes(start), RangeEnd = Bytes(end), Revision = revision };
        return frozen.PastCounts.CountAndRemember(frozen, range, versions => versions.Select(kv =>
        {
            _steps++;
            return kv;
        }));
    }

    [Theory]
    [InlineData("l")]
    [InlineData("\0")]
    public void Interleaved_lists_in_both_directions_take_linear_steps(string end)
    {
        for (var passed = 0; passed < Keys; passed += PageKeys)
        {
            Assert.Equal(Keys - passed, Count(Name(passed), end, 2));
            Assert.Equal((Keys - passed) / 2, Count(Name(passed), end, 3));
            Assert.Equal(Keys - passed, Count("k", passed == 0 ? end : Name(Keys - passed), 2));
        }
        Assert.InRange(_steps, Keys, 7 * Keys);
    }

    [Fact]
    public void Counts_of_other_ranges_and_revisions_are_not_mistaken_for_earlier_pages()
    {
        var random = new Random(1);
        string[] bounds = ["\0", "k", "l", .. Enumerable.Range(1, 9).Select(i => Name(i * 401))];
        for (var i = 0; i < 400; i++)
        {
            if (i == 200)
            {
                _keys.Compact(3);
                _keys.Tidy(int.MaxValue);
            }
            var start = bounds[random.Next(bounds.Length)];
            var end = bounds[random.Next(bounds.Length)];
            var revision = i < 200 ? random.Next(1, 4) : 3;
            Assert.Equal(_keys.At(new KeyRange(Bytes(start), Bytes(end)), revision).Count(), Count(start, end, revision));
        }
    }

    [Fact]
    public void A_restore_forgets_the_counts()
    {
        var before = _keys.PastCounts;
        _keys.RestoreBeginning(compacted: 1, digestBefore: 0);
        Assert.NotSame(before, _keys.PastCounts);
    }
}
