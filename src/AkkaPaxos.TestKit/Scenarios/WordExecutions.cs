using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>
/// Checks that all <see cref="Words"/> of a scenario execute one sequence (R3), with no command twice (R5). That needs no knowledge of the
/// protocol.
/// </summary>
internal sealed class WordExecutions
{
    private readonly List<(string Word, string Node, int Step)> _first = [];
    private readonly Dictionary<string, int> _sent = [];

    public bool IsEmpty => _first.Count == 0;

    public void OnSent(string word) => _sent[word] = _sent.GetValueOrDefault(word) + 1;

    public void Check(ClusterObserver observer, string node, IReadOnlyList<string> words)
    {
        _first.AddRange(words.Skip(_first.Count).Select(word => (word, node, observer.Step)));
        var (word, first) = (words[^1], _first[words.Count - 1]);
        observer.Check("R3", word == first.Word,
            () => $"{node} executed {word} as command {words.Count}, but {first.Node} executed {first.Word}", first.Step);
        // A word that no client has sent may come from a custom role.
        observer.Check("R5", words.Count(other => other == word) <= _sent.GetValueOrDefault(word, int.MaxValue),
            () => $"{node} executed {word} more often than it was sent");
    }
}
