using System.Globalization;
using System.Text;

namespace AkkaPaxos.Typed;

/// <summary>The format of a collection, a command or a result.</summary>
/// <param name="Subject">Names it in messages and in the state.</param>
/// <param name="Versions">The versions that have it.</param>
/// <param name="Describe">Its parts at a version; see <see cref="IStateSerializer.Describe"/>.</param>
internal sealed record Format(string Subject, VersionRange Versions, Func<int, IEnumerable<string>> Describe);

/// <summary>
/// Keeps the formats of the stored collections and timers in the state, so that a release refuses data that it would misread (U1), as after
/// a property was renamed. The members' comparison of contracts cannot do that for a single node, or after a full stop.
/// </summary>
/// <remarks>A record is the version and the description, one part per line. A release must have every part, and may add more.</remarks>
internal sealed class StoredFormats(Contract contract, StateStore store, Transaction transaction)
{
    // Saves comparing the record on every write.
    private readonly Dictionary<Format, (int Version, long Rollbacks)> _recordedAt = new(ReferenceEqualityComparer.Instance);

    /// <summary>Records a format, because the running command stores data in it.</summary>
    public void Record(Format format)
    {
        var now = (transaction.At.Version, transaction.Rollbacks);
        if (_recordedAt.GetValueOrDefault(format) == now) return;
        var lines = format.Describe(now.Version).Prepend(now.Version.ToString(CultureInfo.InvariantCulture));
        transaction.Replace(KeyOf(format), Encoding.UTF8.GetBytes(string.Join('\n', lines)));
        _recordedAt[format] = now;
    }

    /// <summary>Moves the records to the transaction's version, so that later releases need not have what it has removed.</summary>
    public void Upgrade()
    {
        foreach (var format in contract.Formats.Where(format => !transaction.Find(KeyOf(format)).IsEmpty))
            if (format.Versions.Contains(transaction.At.Version)) Record(format);
    }

    /// <summary>Deletes the record of a collection that was removed.</summary>
    public void Forget(Format format) => transaction.Replace(KeyOf(format), default);

    /// <summary>Why this release would misread the state; null if it would not.</summary>
    /// <param name="pendingTimers">The commands of the pending timers. It is enumerated only if a command's format differs.</param>
    public string? WhyUnreadable(IEnumerable<string> pendingTimers)
    {
        for (var row = store.After(Keys.Formats, Keys.Formats); row is var (key, value); row = store.After(key.Span, Keys.Formats))
        {
            var encoded = key.Span[Keys.Formats.Length..];
            var subject = Keys.ReadText(ref encoded);
            var lines = Encoding.UTF8.GetString(value.Span).Split('\n');
            var current = contract.Formats.FirstOrDefault(format => format.Subject == subject);
            var missing = current is null ? "" : lines[1..].Except(current.Describe(int.Parse(lines[0], CultureInfo.InvariantCulture)))
                .FirstOrDefault();
            var isTimer = subject.StartsWith(Contract.CommandSubject(""), StringComparison.Ordinal);
            if (missing is null || (isTimer && !pendingTimers.Any(name => Contract.CommandSubject(name) == subject))) continue;
            return $"the state has {(isTimer ? "a timer with " : "")}{subject}{(current is null ? "" : $" with \"{missing}\"")}, which "
                + $"this release of {contract.Machine} lacks; the data is intact, so deploy a release that has it: keep old names with "
                + "[JsonPropertyName] or [WireName], and remove things with [Until] and a new version";
        }
        return null;
    }

    private static byte[] KeyOf(Format format) => Keys.Join(Keys.Formats, Keys.Text(format.Subject));
}
