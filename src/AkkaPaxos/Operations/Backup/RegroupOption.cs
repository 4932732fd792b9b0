using System.Globalization;

namespace AkkaPaxos.Node;

/// <summary>Parses <c>--regroup NAME=N</c> for <see cref="RestoreOptions.Regroup"/>.</summary>
internal static class RegroupOption
{
    /// <exception cref="BackupException">The value is malformed, or names a type again.</exception>
    public static IReadOnlyDictionary<string, int> Add(IReadOnlyDictionary<string, int>? earlier, string value)
    {
        if (value.Split('=') is not [[_, ..] name, var number]
            || !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var count))
            throw BackupException.Usage($"--regroup needs NAME=N, such as wallets=4, found \"{value}\"");
        Dictionary<string, int> all = new(earlier ?? new Dictionary<string, int>());
        return all.TryAdd(name, count) ? all : throw BackupException.Usage($"--regroup names {name} twice");
    }
}
