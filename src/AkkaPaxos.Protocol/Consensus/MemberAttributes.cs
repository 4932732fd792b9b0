namespace AkkaPaxos.Consensus;

/// <summary>What etcd's tools know a member by. The protocol does not depend on it.</summary>
/// <param name="Name">The name that the member has published; empty until then.</param>
/// <param name="PeerUrl">Its address as the operator spelled it, with http or https; empty if there is no such URL.</param>
/// <param name="ClientUrls">The client URLs that it has published, separated by commas.</param>
internal sealed record MemberAttributes(string Name = "", string PeerUrl = "", string ClientUrls = "")
{
    public static MemberAttributes None { get; } = new();

    /// <summary>The result of a member publishing its own. As in etcd, only an operator changes a peer URL.</summary>
    public MemberAttributes WithPublished(MemberAttributes own) =>
        own == None ? this : PeerUrl == "" ? own : own with { PeerUrl = PeerUrl };

    /// <summary>Null for <see cref="None"/>, so that such a member is encoded as in earlier releases.</summary>
    public Proto.MemberAttributes? ToProto() => this == None ? null : new() { Name = Name, PeerUrl = PeerUrl, ClientUrls = ClientUrls };

    public static MemberAttributes FromProto(Proto.MemberAttributes? encoded) =>
        encoded is null ? None : new(encoded.Name, encoded.PeerUrl, encoded.ClientUrls);
}
