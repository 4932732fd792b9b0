using System.Globalization;
using System.Text;

namespace AkkaPaxos.Typed;

/// <summary>Encodes the parts of a row's key, so that byte order equals the order of the parts.</summary>
/// <remarks>
/// A number is 16 hexadecimal digits. A text is its UTF-8, with bytes 0 to 2 escaped as 2 and the byte plus 1, and ends with byte 1. So
/// every key is valid UTF-8 without NUL, as SQLite requires of text. The first byte names the table:
/// <code>
/// c entity collection [key]   a collection's header, or one of its items
/// t entity name               the key of a timer's row in d
/// d due entity name           the operation that fires a timer
/// d max type due entity name  the same for a timer that became due while its type was paused
/// i entity key                the reply to an idempotency key
/// x expiry entity key         the key of a row in i
/// C                           the clock by which those expire
/// f subject                   the format of a collection, or of a timer's command
/// m                           the highest epoch of a master that has sent a command
/// u receiver                  the route to a class
/// n receiver group            the sequence numbers of a channel
/// o receiver group sequence   a message that is not settled
/// p                           the totals of messages, and the holds of backups
/// s source                    what was received from a group
/// v source sequence           the result of a message, until its sender has settled it
/// e entity [~ name] sequence  a pending effect; with its name if its type has its own queue
/// H name sequence             the key of a queue's first row in e, if it has not failed
/// R name retry sequence       the same if it has failed
/// h, r                        the same without the name, for effects that were emitted before revision 2
///                             (the keys in H, R, h and r end with the entity if a regrouping has moved the effect)
/// g                           the totals of effects
/// a sequence entity           an effect that was given up, and may still succeed; from revision 4 with a hash of the entity
/// k name list sequence        a parked item; list 0 has the failed ones, and list 1 those of a pause
/// K entity sequence           the id of a timer in k
/// F name entity sequence      marks the entity for which an item in k has failed
/// j name                      the totals of a type in k, and whether it is paused
/// l                           the totals of parked work
/// q, qq                       when and by which node the memory alarm, and the critical one, was last raised
/// L                           the group's layout, if a regrouping has involved it
/// M source                    how far the rows of an old group have arrived, until the new one is activated
/// P source offset             a piece of a large row from it
/// z last 1                    the first key of a range of deleted rows in c
/// ~i entity key               the type of the exception in a row of i
/// ~k name list sequence       why an item was parked, and those after it that have no such row
/// ~v source sequence          why a message failed
/// ~f subject                  the details of a format
/// ~r subject                  the members that upgrades have removed from a format
/// </code>
/// The rows under <c>~</c> are annotations. Compatible releases may write them differently, so the checksum omits them, and no handler and
/// no other row may depend on them.
/// </remarks>
internal static class Keys
{
    public const int NumberLength = 16;

    private const byte EndOfText = 1;
    private const byte Escape = 2;
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The tables that only the application's commands fill, unlike backups, upgrades and maintenance.</summary>
    public static ReadOnlySpan<byte> DataTables => "cdeiknsz"u8;

    public static ReadOnlySpan<byte> Collections => "c"u8;

    public static ReadOnlySpan<byte> TimersByName => "t"u8;

    public static ReadOnlySpan<byte> TimersByDueTime => "d"u8;

    public static ReadOnlySpan<byte> HeldTimers => "dffffffffffffffff"u8;

    public static ReadOnlySpan<byte> Formats => "f"u8;

    public static ReadOnlySpan<byte> Replies => "i"u8;

    public static ReadOnlySpan<byte> RepliesByExpiry => "x"u8;

    public static ReadOnlySpan<byte> KeyClock => "C"u8;

    public static ReadOnlySpan<byte> MasterEpoch => "m"u8;

    public static ReadOnlySpan<byte> Routes => "u"u8;

    public static ReadOnlySpan<byte> Channels => "n"u8;

    public static ReadOnlySpan<byte> Messages => "o"u8;

    public static ReadOnlySpan<byte> MessageTotals => "p"u8;

    public static ReadOnlySpan<byte> Inboxes => "s"u8;

    public static ReadOnlySpan<byte> Effects => "e"u8;

    public static ReadOnlySpan<byte> NewEffects => "h"u8;

    public static ReadOnlySpan<byte> EffectsByRetryTime => "r"u8;

    public static ReadOnlySpan<byte> NewEffectsByType => "H"u8;

    public static ReadOnlySpan<byte> EffectRetriesByType => "R"u8;

    public static ReadOnlySpan<byte> Results => "v"u8;

    public static ReadOnlySpan<byte> Parked => "k"u8;

    public static ReadOnlySpan<byte> ParkedTimers => "K"u8;

    public static ReadOnlySpan<byte> ParkedFailures => "F"u8;

    public static ReadOnlySpan<byte> AbandonedEffects => "a"u8;

    public static ReadOnlySpan<byte> ParkedTypes => "j"u8;

    public static ReadOnlySpan<byte> ParkedTotals => "l"u8;

    public static ReadOnlySpan<byte> EffectTotals => "g"u8;

    public static ReadOnlySpan<byte> MemoryAlarm => "q"u8;

    public static ReadOnlySpan<byte> CriticalMemoryAlarm => "qq"u8;

    public static ReadOnlySpan<byte> Layout => "L"u8;

    public static ReadOnlySpan<byte> ImportCursors => "M"u8;

    public static ReadOnlySpan<byte> ImportedPieces => "P"u8;

    public static ReadOnlySpan<byte> DeletedRanges => "z"u8;

    public static ReadOnlySpan<byte> Annotations => "~"u8;

    public static ReadOnlySpan<byte> FormatDetails => "~f"u8;

    public static ReadOnlySpan<byte> RemovedMembers => "~r"u8;

    /// <summary>Concatenates parts with one allocation. A collection expression of four spreads would grow a list.</summary>
    public static byte[] Join(ReadOnlySpan<byte> a, ReadOnlySpan<byte> b, ReadOnlySpan<byte> c = default, ReadOnlySpan<byte> d = default)
    {
        var key = new byte[a.Length + b.Length + c.Length + d.Length];
        a.CopyTo(key);
        b.CopyTo(key.AsSpan(a.Length));
        c.CopyTo(key.AsSpan(a.Length + b.Length));
        d.CopyTo(key.AsSpan(key.Length - d.Length));
        return key;
    }

    /// <exception cref="ArgumentException">The text has an unpaired surrogate.</exception>
    public static byte[] Text(string text)
    {
        var bytes = new byte[StrictUtf8.GetByteCount(text) + 1];
        var utf8 = bytes.AsSpan(0, StrictUtf8.GetBytes(text, bytes));
        bytes[^1] = EndOfText;
        return utf8.ContainsAnyInRange((byte)0, Escape) ? Escaped(utf8) : bytes;
    }

    /// <summary>Refuses a text with half a surrogate pair. Protobuf would replace that, so different texts would become one.</summary>
    public static void RequireWellFormed(string text, string what)
    {
        try
        {
            StrictUtf8.GetByteCount(text);
        }
        catch (EncoderFallbackException e)
        {
            throw new ArgumentException($"the {what} has half a surrogate pair at index {e.Index}; check where it was cut off");
        }
    }

    /// <summary>The bytes with which every text starts that has this prefix.</summary>
    public static byte[] TextPrefix(string prefix) => Text(prefix)[..^1];

    private static byte[] Escaped(ReadOnlySpan<byte> utf8)
    {
        List<byte> bytes = [];
        foreach (var b in utf8) bytes.AddRange(b <= Escape ? [Escape, (byte)(b + 1)] : [b]);
        return [.. bytes, EndOfText];
    }

    /// <summary>The length of the text with which a key starts, including its end.</summary>
    public static int TextLength(ReadOnlySpan<byte> key)
    {
        var end = 0;
        while (key[end] != EndOfText) end += key[end] == Escape ? 2 : 1; // an escaped NUL contains that byte too
        return end + 1;
    }

    public static string ReadText(ref ReadOnlySpan<byte> key)
    {
        var (bytes, length, i) = (new byte[key.Length], 0, 0);
        for (; key[i] != EndOfText; i++) bytes[length++] = key[i] == Escape ? (byte)(key[++i] - 1) : key[i];
        key = key[(i + 1)..];
        return Encoding.UTF8.GetString(bytes, 0, length);
    }

    /// <summary>A bound above every key that starts with a prefix ending in a text, and below every key with a later text.</summary>
    public static byte[] Beyond(ReadOnlySpan<byte> prefix) => [.. prefix[..^1], Escape];

    public static byte[] Number(long number)
    {
        var (bytes, rest) = (new byte[NumberLength], number ^ long.MinValue);
        for (var i = NumberLength - 1; i >= 0; i--, rest >>= 4) bytes[i] = "0123456789abcdef"u8[(int)rest & 15];
        return bytes;
    }

    public static long ReadNumber(ref ReadOnlySpan<byte> key)
    {
        var number = long.Parse(key[..NumberLength], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) ^ long.MinValue;
        key = key[NumberLength..];
        return number;
    }

    /// <summary>The time in the key of a row that is ordered by time, in Unix milliseconds.</summary>
    public static long TimeOf(Row row)
    {
        var key = row.Key.Span[1..];
        return ReadNumber(ref key);
    }
}
