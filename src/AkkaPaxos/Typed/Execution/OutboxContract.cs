namespace AkkaPaxos.Typed;

/// <summary>A command that a class may send to a class.</summary>
/// <param name="Receiver">The receiver's class.</param>
/// <param name="IsToEntity">Whether that is a <see cref="ReplicatedEntity"/>.</param>
/// <param name="Command">The command's class.</param>
/// <param name="Format">Its format at each of the sender's versions.</param>
/// <param name="ReceiverVersion">The version at which it is encoded; null for the group's own, if a class sends to itself.</param>
/// <param name="Encode">Serializes a command.</param>
internal sealed record MessageType(
    Type Receiver, bool IsToEntity, Type Command, Format Format, int? ReceiverVersion, Func<object, CodecRules, byte[]> Encode)
{
    public VersionRange Versions => Format.Versions;

    public string ReceiverName { get; } = WireNameAttribute.Of(Receiver);

    public string Name { get; } = WireNameAttribute.Of(Command);
}

/// <summary>An effect that a class may emit.</summary>
internal sealed record EffectType(
    Type Type, string Name, Format Format, Func<object, CodecRules, byte[]> Encode, Func<ReadOnlySpan<byte>, object> Decode)
{
    public required EffectPolicy Policy { get; init; }

    /// <summary>Returns the entity's command for an effect that has used up its attempts; null if such an effect is parked.</summary>
    public Func<object, ICommand>? OnFailure { get; init; }
}

/// <summary>The part of a <see cref="Contract"/> that declares messages and effects.</summary>
/// <remarks>They are stored in the sender's state, so all releases that share a version must encode them alike (R3).</remarks>
internal sealed class OutboxContract(Contract contract)
{
    private readonly List<MessageType> _messages = [];
    private readonly List<EffectType> _effects = [];

    public IReadOnlyList<MessageType> Messages => _messages;

    public IReadOnlyList<EffectType> Effects => _effects;

    public bool IsUsed => _messages.Count + _effects.Count > 0;

    /// <summary>Unlike <see cref="IsUsed"/>, this is the same in all releases that can run a version.</summary>
    public bool IsUsedAt(int version) => IsUsed
        && (_messages.Exists(message => message.Versions.Contains(version))
            || _effects.Exists(type => type.Format.Versions.Contains(version)));

    public static string EffectSubject(string name) => $"effect {name}";

    public string MessageSubject(string name, string receiver, int receiverVersion) =>
        $"message {name} to {receiver}{(receiver == contract.Name ? "" : $" at its version {receiverVersion}")}";

    public void AddMessage<TCommand>(Type receiver, bool isToEntity, VersionRange versions, int receiverVersion)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(receiverVersion);
        var (command, codec) = (RequireConcrete(typeof(TCommand)), contract.Codec);
        var isOwn = WireNameAttribute.Of(receiver) == contract.Name;
        if (isOwn) versions = Overlap(versions, VersionRange.Of(command));
        var subject = MessageSubject(WireNameAttribute.Of(command), WireNameAttribute.Of(receiver), receiverVersion);
        if (versions.Since < 1 || IsEmpty(versions))
            throw new ArgumentException($"{subject} exists in no version: since must be at least 1, and below until");
        if (_messages.Exists(other => other.Receiver == receiver && other.Command == command
            && !IsEmpty(Overlap(other.Versions, versions))))
            throw new ArgumentException($"{contract.Machine} declares {subject} twice; separate them with since and until");
        int? encodedAt = isOwn ? null : receiverVersion;
        var format = contract.AddFormat(
            new(subject, versions, at => codec.Describe(command, encodedAt ?? at), at => codec.Details(command, encodedAt ?? at)));
        _messages.Add(new(receiver, isToEntity, command, format, encodedAt, (message, rules) => codec.Encode((TCommand)message, rules)));

        static VersionRange Overlap(VersionRange a, VersionRange b) => new(Math.Max(a.Since, b.Since), Math.Min(a.Until, b.Until));

        static bool IsEmpty(VersionRange range) => range.Until <= range.Since;
    }

    public void AddEffect<TEffect>(EffectPolicy policy, Func<TEffect, ICommand>? onFailure) where TEffect : notnull
    {
        ArgumentNullException.ThrowIfNull(policy);
        var (type, codec) = (RequireConcrete(typeof(TEffect)), contract.Codec);
        var name = WireNameAttribute.Of(type);
        if (onFailure is not null && policy.MaxAttempts is null)
            throw new ArgumentException($"effect {name} is retried without end, so its onFailure would never run; set MaxAttempts");
        if (policy.MinBackoff > policy.MaxBackoff) throw new ArgumentException($"the MinBackoff of effect {name} exceeds its MaxBackoff");
        if (policy.OwnQueueSince is { } since)
            contract.AddFormat(new($"the queue of {EffectSubject(name)}", VersionRange.Of(type) with { Since = since }, _ => [], _ => []));
        _effects.Add(new(type, name, contract.AddMessage(EffectSubject(name), VersionRange.Of(type), type),
            (effect, rules) => codec.Encode((TEffect)effect, rules), bytes => codec.Decode<TEffect>(bytes, CodecRules.AllVersions))
        {
            Policy = policy,
            OnFailure = onFailure is null ? null : effect => onFailure((TEffect)effect),
        });
    }

    /// <exception cref="InvalidOperationException">It is not declared for that version.</exception>
    public MessageType MessageOf(Type receiver, Type command, int version)
    {
        var isDeclared = false;
        foreach (var message in _messages)
        {
            if (message.Receiver != receiver || message.Command != command) continue;
            if (message.Versions.Contains(version)) return message;
            isDeclared = true;
        }
        throw Undeclared($"Sends<{receiver.Name}, {command.Name}>()", isDeclared, version);
    }

    /// <exception cref="InvalidOperationException">It is not declared for that version.</exception>
    public EffectType EffectOf(Type type, int version)
    {
        var effect = _effects.Find(effect => effect.Type == type);
        return effect?.Format.Versions.Contains(version) == true ? effect
            : throw Undeclared($"Emits<{type.Name}>()", effect is not null, version);
    }

    /// <summary>Why this release could not deliver its messages; null if it can.</summary>
    /// <param name="service">The contracts of the service, one for each state machine or set of entities.</param>
    public string? WhyUndeliverable(IReadOnlyCollection<Contract> service) => (
        from message in _messages
        where message.Versions.Contains(contract.Version)
        let why = WhyUndeliverable(message, [.. service.Where(other => other.Name == message.ReceiverName)])
        where why is not null
        select $"{contract.Machine.Name} sends {message.Command.Name} to {message.Receiver.Name}, {why}").FirstOrDefault();

    private string? WhyUndeliverable(MessageType message, Contract[] receivers)
    {
        if (receivers is [])
            return $"which no group runs; add it with {(message.IsToEntity ? "AddEntities" : "AddStateMachine")}<{message.Receiver.Name}>";
        if (receivers is not [var receiver])
            return "but several groups run a class of that name; give each a class or [WireName] of its own";
        if (receiver.Find(message.Name) is not { IsCommand: true } handler || handler.Message != message.Command)
            return "which has no handler for it; register one in its constructor";
        if (receiver.Codec.SerializerType != contract.Codec.SerializerType) return "which has another serializer; both need the same one";
        if (!handler.Versions.Contains(receiver.Version))
            return $"which has removed it in version {handler.Versions.Until}; end the declaration with until";
        if (message.ReceiverVersion is not { } version) return null;
        var format = receiver.FormatOf(handler);
        return version <= receiver.Version && handler.Versions.Contains(version)
            && contract.Codec.Describe(message.Command, version).SequenceEqual(format.Describe(receiver.Version)) ? null
            : $"whose version {receiver.Version} has it in another form than version {version}; declare it with receiverVersion: "
                + $"{receiver.Version}, in a new version of {contract.Machine.Name} if that is deployed";
    }

    private static Type RequireConcrete(Type type) =>
        type.IsAbstract ? throw new ArgumentException($"{type} is abstract; declare each of its subtypes") : type;

    private InvalidOperationException Undeclared(string declaration, bool isDeclared, int version) => new(isDeclared
        ? $"{declaration} of {contract.Machine.Name} does not apply at the group's version {version}; check context.Version first"
        : $"{contract.Machine.Name} must declare {declaration} in its constructor");
}
