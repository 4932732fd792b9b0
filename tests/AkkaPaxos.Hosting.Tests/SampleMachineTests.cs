using System.Text;
using AkkaPaxos.StateMachine;
using Shop;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>The state machines that users copy accept any bytes, and restore their own snapshots.</summary>
public sealed class SampleMachineTests
{
    private static readonly byte[][] Operations =
    [
        [], [], "two cups"u8.ToArray(), [0xFF], [], [0], [0xEF, 0xBB, 0xBF], "a\nb"u8.ToArray(), [0xED, 0xA0, 0x80],
        BitConverter.GetBytes(long.MaxValue), BitConverter.GetBytes(long.MaxValue), [],
    ];

    [Theory]
    [InlineData(typeof(Lines))]
    [InlineData(typeof(global::Counter))]
    public void Every_state_survives_a_snapshot(Type type)
    {
        var machine = (IStateMachine)Activator.CreateInstance(type)!;
        foreach (var operation in Operations)
        {
            var restored = (IStateMachine)Activator.CreateInstance(type)!;
            foreach (var part in machine.Snapshot()()) restored.Restore(part);
            Assert.Equal(machine.Checksum, restored.Checksum);
            Assert.Equal(machine.Apply(operation).ToArray(), restored.Apply(operation).ToArray());
            Assert.Equal(machine.Query(operation).ToArray(), restored.Query(operation).ToArray());
        }
    }

    [Theory]
    [InlineData("", "not a whole number", "5")]
    [InlineData("many", "not a whole number", "5")]
    [InlineData("2147483648", "not a whole number", "5")]
    [InlineData("2147483647", "too many pieces", "5")]
    [InlineData("-2147483648", "only 5 left", "5")]
    [InlineData("2147483642", "2147483647", "2147483647")]
    [InlineData("-5", "0", "0")]
    public void An_article_answers_every_operation_and_restores_the_result(string operation, string answer, string pieces)
    {
        var (article, restored) = (new Article(), new Article());
        article.Apply("5"u8.ToArray(), default);
        Assert.Equal(answer, Encoding.UTF8.GetString(article.Apply(Encoding.UTF8.GetBytes(operation), default).Span));
        if (article.Save() is { IsEmpty: false } saved) restored.Restore(saved);
        Assert.Equal(pieces, Encoding.UTF8.GetString(restored.Query(default).Span));
    }
}
