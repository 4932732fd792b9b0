using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Wire;

[assembly: Codecs<ActivityCodecs>]

namespace AkkaPaxos.Node;

/// <summary>To a node's <see cref="ActivityReporter"/>.</summary>
internal sealed record ActivityRequest(ActivityProto.Request Body) : IPaxosMessage;

/// <summary>The answer to an <see cref="ActivityRequest"/>.</summary>
internal sealed record ActivityAnswer(ActivityProto.Answer Body) : IPaxosMessage;

internal sealed class ActivityCodecs : ICodecs
{
    public static IEnumerable<Codec> All { get; } =
    [
        Codec.Of<ActivityRequest, ActivityProto.Request>("ActivityRequest/1", message => message.Body, body => new(body)),
        Codec.Of<ActivityAnswer, ActivityProto.Answer>("ActivityAnswer/1", message => message.Body, body => new(body)),
    ];
}
