using System.IO.Hashing;
using System.Text;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>What the constructor of a <see cref="ReplicatedStateMachine"/> declares: collections, handlers and upgrade steps.</summary>
/// <remarks>It does not change after the first lookup, so any thread may then read it.</remarks>
internal sealed class Contract(Type machine, bool isEntity, int version, IStateSerializer serializer)
{
    private readonly Dictionary<string, Handler> _byName = [];
    private readonly Dictionary<Type, Handler> _byType = [];
    private readonly Dictionary<int, Action<CommandContext>> _upgrades = [];
    private readonly Dictionary<Handler, Format> _commandFormats = [];
    private readonly Dictionary<Handler, Lazy<CommandVersions>> _commandVersions = [];
    private readonly SortedDictionary<string, Format> _formats = new(StringComparer.Ordinal);
    private readonly Dictionary<Handler, Lazy<QueryFormat>> _queryFormats = [];
    private readonly Dictionary<(int To, Type Command), Func<object, ICommand>> _timerUpgrades = [];
    private bool _isInUse;

    public Type Machine => machine;

    public bool IsEntity => isEntity;

    /// <summary>The highest supported version.</summary>
    public int Version => version;

    public ValueCodec Codec { get; } = new(serializer);

    /// <summary>The name by which messages address the class.</summary>
    public string Name { get; } = WireNameAttribute.Of(machine);

    public OutboxContract Outbox => field ??= new(this);

    /// <summary>Only tests change them.</summary>
    public OutboxLimits Limits { get; set; } = OutboxLimits.Default;

    public IEnumerable<Format> Formats => _formats.Values;

    public static string CommandSubject(string name) => $"command {name}";

    public static string CollectionSubject(string name) => $"collection \"{name}\"";

    /// <summary>The name in a <see cref="CollectionSubject"/>; null for another subject.</summary>
    public static string? CollectionOf(string subject) =>
        subject.StartsWith("collection ", StringComparison.Ordinal) ? subject["collection \"".Length..^1] : null;

    public Format AddCollection(string name, VersionRange versions, string kind, Type values, Type? keys)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (versions.Since < 1 || versions.Until <= versions.Since)
            throw new ArgumentException($"collection \"{name}\" exists in no version: since must be at least 1, and below until");
        return AddFormat(new(CollectionSubject(name), versions, at => Codec.Describe(values, at).Prepend(kind),
            at => Codec.Details(values, at).Concat(keys is null ? [] : KeyCodec.Details(keys, at))));
    }

    public void Add(Handler handler)
    {
        ThrowIfInUse();
        if (handler.Name.Length == 0) throw new ArgumentException($"the [WireName] of {handler.Message} is empty");
        if (_byName.TryGetValue(handler.Name, out var other))
            throw new ArgumentException(other.Message == handler.Message ? $"{machine} has two handlers for {handler.Message}"
                : $"{other.Message} and {handler.Message} are both named \"{handler.Name}\"; "
                + (other.Message.HasSameMetadataDefinitionAs(handler.Message) ? "declare a separate type for each type argument"
                    : "give the newer one a [WireName]"));
        if (handler.IsCommand)
        {
            var subject = CommandSubject(handler.Name);
            _commandFormats.Add(handler, AddMessage(subject, handler.Versions, handler.Message));
            _commandVersions.Add(handler, new(() => new CommandVersions(this, handler)));
            if (handler.Result is { } result) AddMessage($"the result of {subject}", handler.Versions, result);
        }
        else _queryFormats.Add(handler, new(() => new QueryFormat(handler, Codec, version)));
        _byName.Add(handler.Name, handler);
        _byType.Add(handler.Message, handler);
    }

    public void AddUpgrade(int to, Action<CommandContext> step)
    {
        RequireValidUpgrade(to, step);
        if (!_upgrades.TryAdd(to, step)) throw new ArgumentException($"{machine} has two upgrades to version {to}");
    }

    public void AddTimerUpgrade<TCommand>(int to, Func<TCommand, ICommand> convert)
    {
        RequireValidUpgrade(to, convert);
        if (!_timerUpgrades.TryAdd((to, typeof(TCommand)), command => convert((TCommand)command)))
            throw new ArgumentException($"{machine} has two upgrades of the timers with {typeof(TCommand)} to version {to}");
    }

    private void RequireValidUpgrade(int to, Delegate step)
    {
        ThrowIfInUse();
        ArgumentNullException.ThrowIfNull(step);
        Handler.RequireSynchronous(step, $"the upgrade to version {to}");
        if (to < 2 || to > version)
            throw new ArgumentException($"{machine} has an upgrade to version {to}, but declares version {version}; upgrades start at 2, "
                + "and the version is the first argument of the base constructor");
    }

    public Action<CommandContext>? UpgradeTo(int to) => _upgrades.GetValueOrDefault(to);

    public Func<object, ICommand>? TimerUpgradeTo(int to, Handler command) => _timerUpgrades.GetValueOrDefault((to, command.Message));

    public IEnumerable<Handler> Commands => _commandFormats.Keys;

    public Format FormatOf(Handler command) => _commandFormats[command];

    public CommandVersions VersionsOf(Handler command) => _commandVersions[command].Value;

    public QueryFormat QueryFormatOf(Handler query) => _queryFormats[query].Value;

    /// <summary>The handler of a wire name; null if there is none.</summary>
    public Handler? Find(string name)
    {
        _isInUse = true;
        return _byName.TryGetValue(name, out var handler) ? handler : null;
    }

    /// <exception cref="ArgumentException">The message has no handler.</exception>
    public Handler HandlerOf(object message) => _byType.TryGetValue(message.GetType(), out var handler) ? handler
        : throw new ArgumentException($"{machine} has no handler for {message.GetType()}; register one in its constructor");

    /// <summary>Encodes a command that this group executes later.</summary>
    /// <exception cref="ArgumentException">The command has no handler.</exception>
    /// <exception cref="InvalidOperationException">The group's version does not have it.</exception>
    public Proto.Call Deferred(ICommand command, string entity, int groups, CodecRules rules)
    {
        var handler = HandlerOf(command);
        if (WhyUnavailable(handler.Name, handler.Versions, rules.Version) is { } why) throw new InvalidOperationException(why);
        var content = UnsafeByteOperations.UnsafeWrap(handler.Encode(command, rules));
        return new Proto.Call { Entity = entity, Groups = groups, Name = handler.Name, Content = content, Verify = rules.Verifies };
    }

    /// <summary>Why a command cannot be used at a version; null if it can.</summary>
    public static string? WhyUnavailable(string command, VersionRange versions, int at) => versions.Contains(at) ? null
        : at < versions.Since
        ? $"command {command} needs version {versions.Since}, but the group is at version {at}; deploy it to every member"
        : $"command {command} was removed in version {versions.Until}, and the group is at version {at}";

    /// <inheritdoc cref="StateMachine.IHasContract.ContractAt"/>
    public ulong HashAt(int at) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(string.Join('\n', Formats.SelectMany(f => Lines(f, at)))));

    private static IEnumerable<string> Lines(Format format, int at) =>
        format.Versions.Contains(at) ? format.Describe(at).Prepend(format.Subject) : [];

    public Format AddMessage(string subject, VersionRange versions, Type type) =>
        AddFormat(new(subject, versions, at => Codec.Describe(type, at), at => Codec.Details(type, at)));

    public Format AddFormat(Format format)
    {
        ThrowIfInUse();
        if (!Lines(format, version).SequenceEqual(Lines(format, int.MaxValue)))
            throw new ArgumentException($"{format.Subject} refers to a version above {version}, which {machine} declares; raise the "
                + "version, which is the first argument of the base constructor");
        return _formats.TryAdd(format.Subject, format) ? format : throw new ArgumentException($"{machine} declares {format.Subject} twice");
    }

    private void ThrowIfInUse()
    {
        if (_isInUse) throw new InvalidOperationException($"{machine} must declare its collections and handlers in its constructor");
    }
}
