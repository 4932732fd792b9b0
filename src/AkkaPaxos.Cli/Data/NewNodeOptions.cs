using System.CommandLine;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>The options of <c>snapshot restore</c> and <c>recover</c>, which fill one node of a new cluster.</summary>
internal sealed class NewNodeOptions
{
    private static readonly RestoreOptions Defaults = new();

    private readonly Option<string[]> _groups = CliOption.Of<string[]>("--group", "NAME",
        "Only this group; the others start empty. May be repeated. Default: all groups.");

    private readonly Option<string> _backup = CliOption.Of<string>("--backup", "FILE",
        "A backup of the same cluster, for the groups that the source lacks, or of which the disks have only an older state.");

    private readonly Option<string[]> _rolledBack = CliOption.Of<string[]>("--roll-back", "NAME",
        "Take this group from --backup even if the source has it. May be repeated.");

    private readonly Option<string[]> _regroup = CliOption.Of<string[]>("--regroup", "NAME=N",
        "Spread the entities of this type over N groups. May be repeated.");

    private readonly Option<long> _revision = CliOption.Of<long>("--bump-revision", "N",
        "Raise the store's revision by N and compact its history, so that clients that watch or cache keys reload them. Use the "
        + "same N for every node, and 0 only if no client of the old cluster remains. Without this option, the revision also rises "
        + "with the clock.", defaultValue: Defaults.RevisionIncrement);

    private readonly Option<bool> _markCompacted = new("--mark-compacted")
    {
        Description = "Accepted for compatibility with etcd. History is always compacted when the revision is raised.",
    };

    private readonly Option<long> _epoch = CliOption.Of<long>("--bump-epoch", "N",
        "Skip the epochs of N leader elections, so that new epochs are higher than any of the old cluster. Use the same N for every "
        + "node.", defaultValue: Defaults.EpochIncrement);

    /// <summary>Gives a command these options, and makes it call the library.</summary>
    /// <param name="command">The command.</param>
    /// <param name="terminal">Gets the outcome.</param>
    /// <param name="fill">The library call, for the source that the command line names.</param>
    /// <param name="ownCommand">The equivalent command of a service's own executable.</param>
    /// <param name="sources">For a recovery, finds the surviving folders.</param>
    public void AddTo(Command command, Terminal terminal,
        Func<ParseResult, Akka.Configuration.Config, RestoreOptions, CancellationToken, Task<RestoreResult>> fill, string ownCommand,
        Func<ParseResult, string[]>? sources = null)
    {
        var target = new NodeOptions(terminal);
        target.AddTo(command, isForNewNode: true);
        foreach (var option in (Option[])[_groups, _backup, _rolledBack, _regroup, _revision, _markCompacted, _epoch]) command.Add(option);
        command.Validators.Add(parsed =>
        {
            // Validators run before default values are applied, and the parser reports what is not a number.
            long? Given(Option<long> option) =>
                parsed.GetResult(option) is { Implicit: false } given && !given.Errors.Any() ? given.GetValueOrDefault<long>() : null;
            if (Given(_epoch) < 1) parsed.AddError("--bump-epoch must be at least 1");
            if (Given(_revision) is < 0 or > long.MaxValue / 2) parsed.AddError("--bump-revision must be a non-negative number below 2^62");
            else if (Given(_revision) == 0 && parsed.GetValue(_markCompacted))
                parsed.AddError("--mark-compacted needs a --bump-revision above 0");
        });
        command.SetAction(async (parsed, cancel) =>
        {
            var options = new RestoreOptions
            {
                Groups = parsed.GetValue(_groups),
                Backup = parsed.GetValue(_backup),
                RolledBackGroups = parsed.GetValue(_rolledBack),
                RevisionIncrement = parsed.GetValue(_revision),
                RaisesRevisionByClock = parsed.GetResult(_revision) is not { Implicit: false },
                EpochIncrement = parsed.GetValue(_epoch),
                WrongClassAdvice = $"if a service with its own state machines wrote it, run that service with the arguments `{ownCommand}`",
                OpenStores = (config, node) => Stores.Open(config, node, terminal.Error.WriteLine, cancel).GetAwaiter().GetResult(),
            };
            var etcd = target.ReadEtcd(parsed) is var (given, folder)
                ? new EtcdRestore(given, folder, sources?.Invoke(parsed) ?? [], target.ReadEtcdGroup(parsed)) : null;
            if (etcd is not null) options = options with { ClusterToken = etcd.Token, SurvivorId = etcd.SurvivorId };
            var (config, isAlone) = target.Read(parsed, (config, isAlone) =>
            {
                PaxosSettings.OfGroups(config); // a mistake that is found here is reported with its line
                return (config, isAlone);
            }, etcd?.Settings ?? []);
            JitBuild.RequireForStores(config);
            var result = await SnapshotCommand.Call(() => fill(parsed, config, options with
            {
                Regroup = parsed.GetValue(_regroup)?.Aggregate((IReadOnlyDictionary<string, int>?)null, RegroupOption.Add),
            }, cancel));
            foreach (var line in BackupText.Describe(result)) terminal.Text.WriteLine(line);
            if (etcd is not null) etcd.Report(result, terminal);
            else if (isAlone && !result.IsInPlace)
                terminal.Text.WriteLine("the restored cluster has only this node, because neither --config nor AKKAPAXOS__MEMBERS lists "
                    + "others; for a larger cluster, empty the directory and repeat the command with the node's settings");
            foreach (var warning in result.Warnings) terminal.Error.WriteLine($"warning: {warning}");
            return 0;
        });
    }
}
