using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

public sealed class EntitiesInMemoryTests
{
    [Fact]
    public void Frozen_states_stay_ordered_and_unchanged_while_positions_are_reused()
    {
        var (states, random) = (new EntitiesInMemory(), new Random(1));
        var model = new SortedDictionary<string, ReadOnlyMemory<byte>>(StringComparer.Ordinal);
        List<Action> checks = [];
        for (var i = 0; i < 5000; i++)
        {
            var id = $"e{random.Next(600)}";
            ReadOnlyMemory<byte> state = new byte[random.Next(3)];
            model.Remove(id, out var previous);
            Assert.True(previous.Equals(states.Find(id)));
            Assert.True(previous.Equals(states.Replace(id, state)));
            if (!state.IsEmpty) model[id] = state;
            if (i % 500 != 0) continue;
            var (expected, frozen) = (model.ToList(), states.Freeze());
            checks.Add(() => Assert.True(expected.SequenceEqual(frozen)));
        }
        checks.ForEach(check => check());
    }
}
