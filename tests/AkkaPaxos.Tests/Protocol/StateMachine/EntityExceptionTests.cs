using AkkaPaxos.StateMachine;
using Google.Protobuf;
using Proto = AkkaPaxos.StateMachine.Proto;

namespace AkkaPaxos.Tests;

/// <summary>An exception from a user's entity never looks like a disk fault (invariant U2).</summary>
public sealed class EntityExceptionTests
{
    [ThreadStatic]
    private static (string Method, Exception Error)? _fault;

    private sealed class Counter : IEntity
    {
        private byte _count;

        public Counter() => Run("its constructor");

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
        {
            _count++;
            return Run(nameof(Apply));
        }

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => Run(nameof(Query));

        public ReadOnlyMemory<byte> Save() => Run(nameof(Save));

        public void Restore(ReadOnlyMemory<byte> state) => _count = (byte)(Run(nameof(Restore))[0] + state.Span[0]);

        private byte[] Run(string method)
        {
            if (_fault?.Method != method) return [_count];
            _count = 99;
            throw _fault.Value.Error;
        }
    }

    private sealed class Counters : EntityStateMachine<Counter>;

    [Theory]
    [InlineData("its constructor")]
    [InlineData("Restore")]
    [InlineData("Apply")]
    [InlineData("Save")]
    [InlineData("Query")]
    public void Only_the_storage_exception_types_are_wrapped_and_the_entity_keeps_its_saved_state(string method)
    {
        var call = new Proto.EntityCall { Id = "ann", Groups = 1 }.ToByteArray();
        foreach (var error in (Exception[])[new EndOfStreamException("no"), new InvalidDataException("no"), new FormatException("no")])
        {
            var counters = new Counters();
            counters.Apply(call);
            _fault = (method, error);
            var thrown = Record.Exception(() => method == "Query" ? counters.Query(call) : counters.Apply(call));
            _fault = null;
            if (error is FormatException) Assert.Same(error, thrown);
            else
            {
                Assert.Same(error, Assert.IsType<EntityException>(thrown).InnerException);
                Assert.Equal($"entity 'ann' failed in {method}: {error.GetType().Name}: no", thrown.Message);
            }
            Assert.Equal([1], Proto.EntityAnswer.Parser.ParseFrom(counters.Query(call).Span).Answer.ToByteArray());
        }
    }

    [Fact]
    public void A_snapshot_part_that_does_not_parse_is_a_format_error() =>
        Assert.Throws<FormatException>(() => new Counters().Restore(new byte[] { 0xff }));
}
