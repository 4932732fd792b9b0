namespace AkkaPaxos.Node;

/// <summary>
/// Whether a host may bootstrap its groups with a member list. Empty disks may be a first start or an accident, such as missing volumes,
/// and only the user knows which. All such groups of a node share one instance. Thread-safe.
/// </summary>
/// <remarks>
/// It is made by <c>akkapaxos init</c>, and by a disk that already belongs to a cluster, whose empty groups a release has added. Only a
/// node with a request reports its disk as <see cref="DiskStage.Empty"/>, which passes the request on to the group's other members.
/// </remarks>
internal sealed class BootstrapRequest
{
    public const string Advice = "start the nodes with their data directories, or to start a new, empty cluster, run `akkapaxos init` "
        + "once, or deploy once with akkapaxos.placement.bootstrap = on";

    private volatile bool _isMade;

    public bool IsMade => _isMade;

    public void Make() => _isMade = true;
}
