using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Typed;

/// <summary>Detects a handler that changes a copy from a collection, and then stores neither that copy nor anything else there.</summary>
/// <remarks>It only warns, because a handler may discard a change on purpose, and because it does not run on every replica.</remarks>
internal sealed class UnsavedChanges(Contract contract)
{
    private readonly Dictionary<string, List<(object Value, Func<byte[]> Encode, byte[] Original)>> _copies = [];
    private readonly HashSet<object> _saved = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<(string Handler, string Collection)> _reported = [];

    /// <summary>Receives each warning once; null turns the detection off.</summary>
    public Action<string>? Warn { get; set; }

    public void OnRead<T>(string collection, T value, CodecRules rules)
    {
        if (value is null or string) return;
        if (!_copies.TryGetValue(collection, out var copies)) _copies[collection] = copies = [];
        copies.Add((value, Encode, Encode()));

        byte[] Encode()
        {
            try
            {
                return contract.Codec.Encode(value, rules with { Verifies = false });
            }
            catch (Exception e) when (!e.IsOutOfMemory())
            {
                return []; // the command's outcome must not depend on this class
            }
        }
    }

    public void OnSave(object value) => _saved.Add(value);

    public void OnWrite(string collection) => _copies.Remove(collection);

    /// <summary>Checks the copies of a handler that has succeeded.</summary>
    public void Report(string handler)
    {
        foreach (var (collection, copies) in _copies)
            if (copies.Exists(copy => !_saved.Contains(copy.Value) && !copy.Encode().SequenceEqual(copy.Original))
                && _reported.Add((handler, collection)))
                Warn?.Invoke($"{handler} of {contract.Machine.Name} changed a value that it read from collection \"{collection}\", which "
                    + "is a copy, so the change is lost; assign the value back");
    }

    public void Clear()
    {
        _copies.Clear();
        _saved.Clear();
    }
}
