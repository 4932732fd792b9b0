using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>Converts the state to the next version, inside the executor's transaction.</summary>
internal sealed class Upgrader(
    Executor executor, Contract contract, StateStore store, StoredFormats formats, List<CollectionRows> collections)
{
    private Transaction Transaction => executor.Transaction;

    /// <exception cref="UpgradeRolledBackException">A step threw, and the transaction was rolled back.</exception>
    public void UpgradeTo(AppliedAt at)
    {
        Transaction.At = at;
        var outdated = ConvertTimers(at);
        var (step, removed) = (contract.UpgradeTo(at.Version), collections.FindAll(rows => rows.Format.Versions.Until == at.Version));
        foreach (var entity in step is null && removed.Count == 0 ? [] : contract.IsEntity ? EntitiesWithState() : [""])
        {
            Transaction.Entity = entity;
            if (step is not null) Run(step);
            removed.ForEach(rows => rows.Clear());
        }
        // The step may have replaced or canceled them.
        if (outdated.Count > 0 && executor.Timers.Pending().FirstOrDefault(outdated.Contains) is { } timer)
        {
            Transaction.Entity = timer.Entity;
            Run(_ => throw new InvalidOperationException($"timer \"{timer.Timer}\" has command {timer.Name} with a property that this "
                + $"version replaces; convert it with OnUpgradeTimer<{timer.Name}>({at.Version}, ...)"));
        }
        removed.ForEach(rows => formats.Forget(rows.Format));
        formats.Upgrade();
    }

    /// <returns>The timers that need a conversion, and have none.</returns>
    private HashSet<Proto.Call> ConvertTimers(AppliedAt at)
    {
        var affected = contract.Commands.Where(command => contract.TimerUpgradeTo(at.Version, command) is not null
            || (Transaction.Rules.Verifies && ReplacesProperty(contract.FormatOf(command), at.Version)))
            .ToDictionary(command => command.Name);
        HashSet<Proto.Call> outdated = [];
        foreach (var timer in affected.Count == 0 ? [] : executor.Timers.Pending().Where(call => affected.ContainsKey(call.Name)).ToList())
        {
            var (command, due) = (affected[timer.Name], DateTimeOffset.FromUnixTimeMilliseconds(timer.DueMs));
            Transaction.Entity = timer.Entity;
            if (contract.TimerUpgradeTo(at.Version, command) is not { } convert) outdated.Add(timer);
            else Run(context => executor.Timers.Schedule(
                timer.Timer, due, convert(command.DecodeCommand(timer, at)), timer.StartedMs, timer.Lineage, context));
        }
        if (affected.Count > 0) ConvertStoredCommands(affected, at);
        return outdated;
    }

    private void ConvertStoredCommands(Dictionary<string, Handler> affected, AppliedAt at)
    {
        foreach (var (call, holder, replace) in executor.Outbox.StoredCommands())
        {
            if (!affected.TryGetValue(call.Name, out var command)) continue;
            Transaction.Entity = call.Entity;
            Run(_ => replace(contract.TimerUpgradeTo(at.Version, command) is { } convert
                ? executor.Outbox.Messages.Defer(convert(command.DecodeCommand(call, at)))
                : throw new InvalidOperationException($"the state has {holder}command {call.Name} with a property that this version "
                    + $"replaces; convert it with OnUpgradeTimer<{call.Name}>({at.Version}, ...)")));
        }
    }

    private static bool ReplacesProperty(Format format, int version) =>
        Format.IsReplacement(Format.PathsIn(format.Describe(version - 1)), Format.PathsIn(format.Describe(version)));

    private void Run(Action<CommandContext> step)
    {
        var (version, entity) = (Transaction.At.Version, Transaction.Entity);
        if (executor.Attempt(new CommandContext(executor, cause: null, origin: null, default, ordinal: -version), step) is { } failure)
            throw new UpgradeRolledBackException($"the upgrade to version {version} threw {failure.GetType().Name}"
                + $"{(entity.Length > 0 ? $" for entity \"{entity}\"" : "")}: {failure.Message}", failure);
    }

    private IEnumerable<string> EntitiesWithState()
    {
        for (var bound = Keys.Collections.ToArray(); store.After(bound, Keys.Collections) is { } row;)
        {
            var rest = row.Key.Span[Keys.Collections.Length..];
            var entity = Keys.ReadText(ref rest);
            bound = Keys.Beyond(row.Key.Span[..^rest.Length]);
            yield return entity;
        }
    }
}
