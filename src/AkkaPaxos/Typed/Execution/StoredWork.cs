using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>The row of a timer, a message, an effect or a parked item. Exactly one of the first three members is set.</summary>
/// <param name="Command">A command of this group.</param>
/// <param name="Message">A message.</param>
/// <param name="Effect">An effect.</param>
/// <param name="Receiver">The class of a message's receiver.</param>
/// <param name="Parked">Null if the work is pending.</param>
internal sealed record StoredWork(Call? Command, StoredMessage? Message, StoredEffect? Effect, string Receiver = "",
    ParkedEntry? Parked = null)
{
    /// <summary>The entity of this group that it belongs to.</summary>
    public string Owner => Message?.Sender ?? Effect?.Entity ?? Command!.Entity;

    /// <summary>Whether it is a timer that became due while its type was paused.</summary>
    public bool IsHeld { get; private init; }

    public static bool IsIn(Row row) => row.Key.Span is var key && (key.StartsWith(Keys.TimersByDueTime) || key.StartsWith(Keys.Effects)
        || key.StartsWith(Keys.Messages) || key.StartsWith(Keys.Parked));

    public static StoredWork Parse(Row row)
    {
        ReadOnlySpan<byte> key = row.Key.Span, value = row.Value.Span;
        if (key.StartsWith(Keys.TimersByDueTime))
            return new(Call.Parser.ParseFrom(value), null, null) { IsHeld = key.StartsWith(Keys.HeldTimers) };
        if (key.StartsWith(Keys.Effects)) return new(null, null, StoredEffect.Parser.ParseFrom(value));
        if (key.StartsWith(Keys.Parked) && ParkedEntry.Parser.ParseFrom(value) is var parked)
            return new(parked.Command, parked.Message, parked.Effect, parked.Receiver, parked);
        key = key[Keys.Messages.Length..];
        return new(null, StoredMessage.Parser.ParseFrom(value), null, Keys.ReadText(ref key));
    }
}
