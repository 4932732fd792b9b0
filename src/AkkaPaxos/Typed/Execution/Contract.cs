using System.IO.Hashing;
using System.Text;

namespace AkkaPaxos.Typed;

/// <summary>What the constructor of a <see cref="ReplicatedStateMachine"/> declares: collections, handlers and upgrade steps.</summary>
/// <remarks>It does not change after the first lookup, so any thread may then read it.</remarks>
internal sealed class Contract(Type machine, int version, IStateSerializer serializer)
{
    private readonly Dictionary<string, Handler> _byName = [];
    private readonly Dictionary<Type, Handler> _byType = [];
    private readonly Dictionary<int, Action<CommandContext>> _upgrades = [];
    private readonly Dictionary<string, Func<int, string?>> _shapes = []; // by version; null if it does not exist in that version
    private bool _isInUse;

    public Type Machine => machine;

    public bool IsEntity { get; } = machine.IsAssignableTo(typeof(ReplicatedEntity));

    /// <summary>The highest supported version.</summary>
    public int Version => version;

    public IStateSerializer Serializer => serializer;

    public void AddCollection(string name, int since, string kind, Type values)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(since);
        AddShape($"collection \"{name}\"", at => at < since ? null : $"{kind} of {serializer.Describe(values, at)}");
    }

    public void Add(Handler handler)
    {
        ThrowIfInUse();
        if (handler.Name.Length == 0) throw new ArgumentException($"the [WireName] of {handler.Message} is empty");
        if (_byName.TryGetValue(handler.Name, out var other))
            throw new ArgumentException(other.Message == handler.Message ? $"{machine} has two handlers for {handler.Message}"
                : $"{other.Message} and {handler.Message} are both named \"{handler.Name}\"; give the newer one a [WireName]");
        // A query runs only on the node that sends it, so its format is free to change.
        if (handler.IsCommand)
            AddShape($"command {handler.Name}", at => !handler.Versions.Contains(at) ? null
                : $"{serializer.Describe(handler.Message, at)} to {(handler.Result is { } result ? serializer.Describe(result, at) : "")}");
        _byName.Add(handler.Name, handler);
        _byType.Add(handler.Message, handler);
    }

    public void AddUpgrade(int to, Action<CommandContext> step)
    {
        ThrowIfInUse();
        ArgumentNullException.ThrowIfNull(step);
        Handler.RequireSynchronous(step, $"the upgrade to version {to}");
        if (to < 2 || to > version)
            throw new ArgumentException($"{machine} has an upgrade to version {to}, but declares version {version}; upgrades start at 2, "
                + "and the version is the first argument of the base constructor");
        if (!_upgrades.TryAdd(to, step)) throw new ArgumentException($"{machine} has two upgrades to version {to}");
    }

    public Action<CommandContext>? UpgradeTo(int to) => _upgrades.GetValueOrDefault(to);

    /// <summary>The handler of a wire name; null if there is none.</summary>
    public Handler? Find(string name)
    {
        _isInUse = true;
        return _byName.GetValueOrDefault(name);
    }

    /// <exception cref="ArgumentException">The message has no handler.</exception>
    public Handler HandlerOf(object message) => _byType.GetValueOrDefault(message.GetType())
        ?? throw new ArgumentException($"{machine} has no handler for {message.GetType()}; register one in its constructor");

    /// <summary>Why a command cannot be used at a version; null if it can.</summary>
    public static string? WhyUnavailable(Handler command, int at) => command.Versions.Contains(at) ? null
        : at < command.Versions.Since
        ? $"command {command.Name} needs version {command.Versions.Since}, but the group is at version {at}; deploy it to every member"
        : $"command {command.Name} was removed in version {command.Versions.Until}, and the group is at version {at}";

    /// <inheritdoc cref="StateMachine.IHasContract.ContractAt"/>
    public ulong HashAt(int at) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Join('\n',
        from shape in _shapes.OrderBy(shape => shape.Key, StringComparer.Ordinal)
        let text = shape.Value(at)
        where text is not null
        select $"{shape.Key}: {text}")));

    private void AddShape(string subject, Func<int, string?> shape)
    {
        ThrowIfInUse();
        if (shape(version) != shape(int.MaxValue))
            throw new ArgumentException($"{subject} refers to a version above {version}, which {machine} declares; raise the version, "
                + "which is the first argument of the base constructor");
        if (!_shapes.TryAdd(subject, shape)) throw new ArgumentException($"{machine} declares {subject} twice");
    }

    private void ThrowIfInUse()
    {
        if (_isInUse) throw new InvalidOperationException($"{machine} must declare its collections and handlers in its constructor");
    }
}
