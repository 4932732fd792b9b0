using System.Globalization;
using AkkaPaxos.Node;

namespace AkkaPaxos.Hosting;

/// <summary>The arguments after <c>paxos</c>. Those that belong to the host's configuration are left to it.</summary>
/// <param name="Name">The command: <c>restore</c>, <c>recover</c> or <c>inspect</c>.</param>
/// <param name="Source">The file or directory.</param>
/// <param name="Options">The options.</param>
/// <param name="MissedSetting">A key that the host's configuration lacks, because it follows the file (see <see cref="Relaunch"/>).</param>
internal sealed record CommandArguments(string Name, string Source, RestoreOptions Options, string? MissedSetting)
{
    /// <exception cref="BackupException">The arguments are wrong.</exception>
    public static CommandArguments Parse(string[] args)
    {
        var (name, source, options, hidden) = ((string?)null, (string?)null, new RestoreOptions(), (string?)null);
        var hidesNext = false;
        for (var at = 0; at < args.Length; at++)
        {
            var (arg, isHidden) = (args[at], hidesNext);
            hidesNext = false;
            var (key, value) = arg.Split('=', 2) is [var left, var right] ? (left, right) : (arg, null);
            if (!arg.StartsWith("--", StringComparison.Ordinal) && !IsBareSetting(key, value, name, source))
            {
                if (arg.StartsWith('-')) throw Wrong($"no such option {arg}");
                if (name is null) name = arg is "restore" or "recover" or "inspect" ? arg : throw Wrong($"no such command \"{arg}\"");
                else source = source is null && name != "recover" ? arg : throw Wrong($"unexpected argument \"{arg}\"");
                hidesNext = arg.StartsWith('/') && value is null;
                continue;
            }
            value ??= ++at < args.Length ? args[at] : throw Wrong($"{key} needs a value");
            switch (key)
            {
                case "--from" when name == "recover" && source is null: source = value; break;
                case "--from" when name == "recover":
                    options = options with { OtherDirectories = [.. options.OtherDirectories ?? [], value] };
                    break;
                case "--group": options = options with { Groups = [.. options.Groups ?? [], value] }; break;
                case "--backup" when options.Backup is not null: throw Wrong("--backup takes only one file");
                case "--backup": options = options with { Backup = value }; break;
                case "--roll-back": options = options with { RolledBackGroups = [.. options.RolledBackGroups ?? [], value] }; break;
                case "--regroup": options = options with { Regroup = RegroupOption.Add(options.Regroup, value) }; break;
                case "--bump-epoch": options = options with { EpochIncrement = Number(key, value) }; break;
                case "--bump-revision": options = options with { RevisionIncrement = Number(key, value) }; break;
                // The configuration would accept and ignore a misspelled option, or one of the akkapaxos program.
                case not null when IsMistake(key): throw Wrong($"no such option {key}");
                case not null when isHidden: hidden = key; break;
            }
        }
        return name is null ? throw Wrong("a command is missing")
            : new(name, source ?? throw Wrong(name == "recover" ? "recover needs --from DIR" : $"{name} needs a FILE"), options, hidden);
    }

    // The provider also reads Key=value and /Key=value. Where a file is still expected, only a key with sections counts.
    private static bool IsBareSetting(string key, string? value, string? name, string? source) =>
        value is not null && !key.StartsWith('-') && (key.Contains(':') || source is not null || name is null or "recover");

    private static bool IsMistake(string key) =>
        key is "--from" or "--groups" or "--rollback" or "--data-directory" || key.StartsWith("--bump", StringComparison.OrdinalIgnoreCase);

    private static long Number(string key, string value) =>
        long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw Wrong($"{key} needs a whole number, found \"{value}\"");

    public static BackupException Missed(string key) =>
        Wrong($"the host's configuration misses {key} after a path that starts with a slash; put FILE last");

    private static BackupException Wrong(string what) => BackupException.Usage($"{what}; see `paxos --help`");
}
