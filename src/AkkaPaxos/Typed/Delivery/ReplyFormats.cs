using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Keeps a result from an onReply command that would misread it (U3).</summary>
/// <remarks>
/// A result has the form of its receiver's version, and groups upgrade one by one. Until the sender has upgraded, it behaves like its
/// previous release, so it reads only the forms that this one knew. The route records them. Releases know different parts of a class's
/// history, so all this is decided outside the log.
/// </remarks>
internal static class ReplyFormats
{
    /// <summary>The receiver's latest version whose results the sender of a batch can read.</summary>
    public static int ReadableVersion(IOutboxHost host, Batch batch)
    {
        if (batch.Channel.Receiver == batch.Sender) return batch.Version;
        return batch.Version >= host.Contract.Version ? host.ContractOf(batch.Channel.Receiver).Version : batch.Route.ResultVersion;
    }

    /// <summary>What the result of a message must wait for; null if its sender can read it.</summary>
    public static string? WhyUnreadable(IOutboxHost host, Batch batch, Call message, ByteString result)
    {
        var receiver = host.ContractOf(batch.Channel.Receiver);
        var version = Math.Max(ReadableVersion(host, batch), message.Envelope.Version);
        if (!TryRead(receiver, receiver.Find(message.Name), result, version, out var lost) || lost is null) return null;
        return batch.Version >= host.Contract.Version ? Lacking(message.Name, lost)
            : $"the result of {message.Name} has \"{lost}\", so its onReply command waits until group {host.Group} has version "
                + $"{host.Contract.Version}; see `akkapaxos status` for that upgrade";
    }

    /// <summary>Why this release would misread the result in a parked command; null if it would not, or there is none.</summary>
    public static string? WhyUnreadable(IOutboxHost host, Call parked)
    {
        if (parked.Outcome is not { Result.IsEmpty: false } outcome) return null;
        // Release 0efa1ac4 did not record the command, so any message to that class may have had this result.
        var messages = host.Contract.Outbox.Messages
            .Where(message => message.ReceiverName == parked.Sender.Type && (outcome.Command == "" || outcome.Command == message.Name));
        string? why = null;
        foreach (var message in messages.Where(message => message.Versions.Contains(host.Contract.Version)))
        {
            var receiver = host.ContractOf(message.ReceiverName);
            if (!TryRead(receiver, receiver.Find(message.Name), outcome.Result, receiver.Version, out var lost)) continue;
            if (lost is null) return null;
            why = Lacking(message.Name, lost);
        }
        return why;
    }

    private static string Lacking(string command, string property) =>
        $"the result of {command} has \"{property}\", which this release lacks; deploy a release that has it";

    private static bool TryRead(Contract receiver, Handler? command, ByteString result, int version, out string? lost)
    {
        lost = null;
        if (!receiver.Codec.IsJson || result.IsEmpty || command is not { DecodeResult: { } decode, EncodeResult: { } encode }) return false;
        try
        {
            lost = OutdatedCommands.LostProperty(result.Memory, encode(decode(result.Span), new CodecRules(1, version)));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false; // GetReply throws too, which parks the command
        }
    }
}
