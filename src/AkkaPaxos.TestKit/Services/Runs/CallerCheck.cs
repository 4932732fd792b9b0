using System.Text.Json;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>
/// Checks executions against what their callers meant. Replicas that all misread a command agree with each other, so the test's model gets
/// it as it was before encoding. A command with an idempotency key must take effect once.
/// </summary>
internal sealed class CallerCheck(Contract contract, Func<LoggedCommand, object?>? model)
{
    private static readonly JsonSerializerOptions Shown = new()
    {
        IncludeFields = true,
        NumberHandling = System.Text.Json.Serialization.JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    private readonly Dictionary<Call, ICommand> _originals = [];
    private readonly Dictionary<string, RecordedEntry> _firstByKey = [];

    public void OnSent(Call call, ICommand original) => _originals[call] = original;

    /// <summary>Checks the log's next entry, and returns what is wrong with it, or null.</summary>
    public string? Check(RecordedEntry entry)
    {
        if (entry is not { Call: { } call, Reply.Status: not Status.Refused }) return null;
        if (call.IdempotencyKey.Length > 0 && !_firstByKey.TryAdd(call.IdempotencyKey, entry))
            return (_firstByKey[call.IdempotencyKey] with { Checksum = entry.Checksum }).DifferenceTo("at first", entry, "in a retry");
        if (model is null || entry.IsRejected) return null;
        try
        {
            var handler = contract.Find(call.Name)!;
            var command = _originals.GetValueOrDefault(call) ?? (ICommand)handler.DecodeCommand(call, entry.At);
            var expected = model(new LoggedCommand(entry.At, call.Entity, command, false));
            if (handler.DecodeResult is not { } decode) return null;
            var actual = decode(entry.Reply.Result.Span);
            return Equals(expected, actual) || Show(expected) == Show(actual) ? null
                : $"{entry.Subject} returned {Show(actual)}, but the model returned {Show(expected)} for {command}";
        }
        catch (Exception e)
        {
            return $"the model threw {e.GetType().Name} for {entry.Subject}: {e.Message.ReplaceLineEndings(" ")}";
        }
    }

    private static string Show(object? value) => JsonSerializer.Serialize(value, Shown);
}
