using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Wire;
using Proto = AkkaPaxos.Wire.Proto;

[assembly: Codecs<NodeCodecs>]

namespace AkkaPaxos.Node;

/// <summary>How nodes' introductions and the journal of a node's disk are written: node.proto, in its order.</summary>
internal sealed class NodeCodecs : ICodecs
{
    /// <inheritdoc/>
    public static IEnumerable<Codec> All => [.. Messages, .. Journal];

    private static readonly Codec[] Messages =
    [
        Codec.Of<Hello, Proto.Hello>("Hello/1",
            m => new()
            {
                From = m.From.Value, Address = m.Address,
                    Members = { m.Members.Select(n => new Proto.Member { Id = n.Id.Value, Address = n.Address }) },
                Problem = m.Problem, Disk = m.Disk is { } disk ? ToProto(disk) : null, ClientUrl = m.ClientUrl,
                LeaderPriority = m.LeaderPriority, StateMachine = m.StateMachine,
                AbsentClientUrls = { m.AbsentClientUrls.Select(ToProto) }, ProtocolVersion = m.Version,
                Release = m.Release is { } release ? ToProto(release) : null,
                Skips = m.Skips is { } skips ? ToProto(skips) : null,
                ClockTicks = m.Machine?.Time.UtcTicks ?? 0, HasIcu = m.Machine?.HasIcu ?? false, IsReply = m.IsReply,
                Runtime = m.Machine?.Runtime.Value ?? 0,
            },
            p => new(new(p.From), p.Address, p.Members.Select(n => new Member(new(n.Id), n.Address)).ToArray(),
                p.Problem, p.Disk is { } disk ? ToClaim(disk) : null, p.ClientUrl)
            {
                LeaderPriority = p.HasLeaderPriority ? Math.Max(0, p.LeaderPriority) : 1,
                StateMachine = p.StateMachine, AbsentClientUrls = p.AbsentClientUrls.Select(ToClientUrl).ToArray(),
                Version = p.ProtocolVersion,
                Release = p.Release is { } release ? ToRelease(release) : null,
                Skips = p.Skips is { } skips ? ToSkipReport(skips) : null,
                Machine = p.ClockTicks > 0 && p.ClockTicks <= DateTime.MaxValue.Ticks
                    ? new(new DateTimeOffset(p.ClockTicks, TimeSpan.Zero), p.HasIcu, new(p.Runtime)) : null,
                IsReply = p.IsReply,
            }),
        Codec.Of<Refused, Proto.Refused>("Refused/1",
            m => new() { From = m.From.Value, Reason = m.Reason },
            p => new(new(p.From), p.Reason)),
        Codec.OfEither<ClusterView, Proto.ClusterView>("ClusterView/1",
            m => new() { From = m.From.Value, Incarnation = m.Incarnation, Sees = { m.Sees }, Favours = m.Favours.Value },
            ToViewOrHeartbeat),
        // An earlier release would close the link at an unknown manifest. It decodes this, and drops it for lack of a receiver.
        Codec.OfEither<NodeHeartbeat, Proto.ClusterView>("ClusterView/1",
            m => new()
            {
                From = m.From.Value, Incarnation = m.Incarnation, IsHeartbeat = true, Suspect = m.Suspect.Value,
                Reports = { m.Reports.Select(ToProto) }, EarlierReports = m.EarlierReports,
            },
            ToViewOrHeartbeat),
    ];

    private static readonly Codec[] Journal =
    [
        Codec.Of<DiskStarted, Proto.DiskStarted>("DiskStarted/1",
            m => new()
            {
                Start = ToProto(m.Start), Adopted = m.IsAdopted, WaitsForWelcome = m.WaitsForWelcome, Variant = m.Variant,
                Runtime = m.Runtime.Value,
            },
            p => new(ToDiskStart(p.Start), p.Adopted, p.WaitsForWelcome) { Variant = p.Variant, Runtime = new(p.Runtime) }),
        Codec.Of<DiskMark, Proto.DiskMark>("DiskMark/1", m => new() { Start = ToProto(m.Start) }, p => new(ToDiskStart(p.Start))),
        Codec.Of<StartWelcomed, Proto.StartWelcomed>("StartWelcomed/1", _ => new(), _ => new()),
        Codec.Of<DiskMarked, Proto.DiskMarked>("DiskMarked/1", m => new() { Number = m.Number }, p => new(p.Number)),
        Codec.Of<FoundingRecorded, Proto.FoundingRecorded>("FoundingRecorded/1",
            m => new() { Configuration = m.Configuration.ToProto(), Epoch = m.Epoch },
            p => new(Configuration.FromProto(p.Configuration)) { Epoch = p.Epoch }),
        Codec.Of<ClusterFounded, Proto.ClusterFounded>("ClusterFounded/1", _ => new(), _ => new()),
        Codec.Of<ClusterJoined, Proto.ClusterJoined>("ClusterJoined/1",
            m => new() { Founding = m.Founding.ToProto(), Epoch = m.Epoch, Restores = { ToProto(m.Restores) } },
            p => new(Configuration.FromProto(p.Founding)) { Epoch = p.Epoch, Restores = ToRestoreIds(p.Restores) }),
        Codec.Of<MembersChanged, Proto.MembersChanged>("MembersChanged/1",
            m => new() { Configurations = { m.Configurations.Select(c => c.ToProto()) } },
            p => new(p.Configurations.Select(Governing.FromProto).ToArray())),
        Codec.Of<PeerStarted, Proto.PeerStarted>("PeerStarted/1",
            m => new() { Node = m.Node.Value, Start = ToProto(m.Start), Restores = { ToProto(m.Restores) } },
            p => new(new NodeId(p.Node), ToDiskStart(p.Start)) { Restores = ToRestoreIds(p.Restores) }),
        Codec.Of<PeerClientUrl, Proto.PeerClientUrl>("PeerClientUrl/1", ToProto, ToClientUrl),
    ];

    private static object ToViewOrHeartbeat(Proto.ClusterView p) => p.IsHeartbeat
        ? new NodeHeartbeat(new(p.From), p.Incarnation, new(p.Suspect))
        {
            Reports = [.. p.Reports.Select(report => (report.Group, MultiPaxosCodecs.ToProgress(report.Progress ?? new())))],
            EarlierReports = p.EarlierReports,
        }
        : new ClusterView(new(p.From), p.Incarnation, p.Sees.ToArray(), new(p.Favours));

    private static Proto.GroupProgress ToProto((string Group, Progress Progress) report) =>
        new() { Group = report.Group, Progress = MultiPaxosCodecs.ToProto(report.Progress) };

    private static Proto.Release ToProto(Release release) => new()
    {
        Version = release.Version,
        Contracts = { release.Contracts },
        Stage = (Proto.Release.Types.Stage)release.Stage,
        IsHeld = release.IsHeld,
    };

    private static Release ToRelease(Proto.Release release) =>
        new(Math.Max(1, release.Version), [.. release.Contracts], (ReleaseStage)release.Stage) { IsHeld = release.IsHeld };

    private static Proto.SkipReport ToProto(SkipReport report) => new()
    {
        ExecutedBelow = report.ExecutedBelow,
        EverExecutedBelow = report.EverExecutedBelow,
        Promised = { report.Promised.Select(skip => skip.ToProto()) },
        Recorded = { report.Recorded.Select(skip => skip.ToProto()) },
    };

    private static SkipReport ToSkipReport(Proto.SkipReport report) => new(report.ExecutedBelow, report.EverExecutedBelow,
        [.. report.Promised.Select(Skip.FromProto)], [.. report.Recorded.Select(Skip.FromProto)]);

    private static Proto.PeerClientUrl ToProto(PeerClientUrl peer) => new() { Node = peer.Node.Value, Url = peer.Url };

    private static PeerClientUrl ToClientUrl(Proto.PeerClientUrl peer) => new(new NodeId(peer.Node), peer.Url);

    private static Proto.DiskStart ToProto(DiskStart start) => new()
    {
        Disk = start.Disk.Value,
        Number = start.Number,
        Incarnation = start.Incarnation,
        Before = { start.Before },
    };

    private static DiskStart ToDiskStart(Proto.DiskStart? start) =>
        start is null ? throw new FormatException("the start of a disk is missing")
            : new DiskStart(new DiskId(start.Disk), start.Number, start.Incarnation, [.. start.Before]);

    private static Proto.DiskClaim ToProto(DiskClaim claim) => new()
    {
        Stage = (Proto.DiskClaim.Types.Stage)claim.Stage,
        Start = ToProto(claim.Start),
        Window = claim.Window,
        Founding = claim.Founding?.ToProto(),
        Known = { claim.Known.Select(k => new Proto.KnownStart
        {
            Node = k.Node.Value,
            Start = ToProto(k.Start),
            By = { k.By.Select(n => n.Value) }
        }) },
        Configurations = { claim.Configurations?.Entries.Select(c => c.ToProto()) ?? [] },
        Quorums = claim.Quorums.ToText(),
        Sound = claim.IsSound,
        Restores = { ToProto(claim.Restores) },
        FoundingEpoch = claim.FoundingEpoch,
    };

    // A stage that a later release may add counts for nothing here.
    private static DiskClaim ToClaim(Proto.DiskClaim claim) => new(
        Enum.IsDefined((DiskStage)claim.Stage) ? (DiskStage)claim.Stage : DiskStage.Unknown,
        ToDiskStart(claim.Start),
        claim.Window,
        claim.Founding is { } founding ? Configuration.FromProto(founding) : null,
        claim.Known.Select(k => new KnownStart(new NodeId(k.Node), ToDiskStart(k.Start), k.By.Select(n => new NodeId(n)).ToArray()))
        .ToArray(),
        claim.Configurations.Count > 0 ? ConfigurationHistory.Of(claim.Configurations.Select(Governing.FromProto)) : null)
    {
        Quorums = QuorumSystem.FromText(claim.Quorums),
        IsSound = claim.Sound,
        Restores = ToRestoreIds(claim.Restores),
        FoundingEpoch = claim.FoundingEpoch,
    };

    private static IEnumerable<Proto.RestoreId> ToProto(RestoreIds restores) =>
        restores.Entries.Select(entry => new Proto.RestoreId { Disk = entry.Disk.Value, Id = entry.Restore });

    private static RestoreIds ToRestoreIds(IEnumerable<Proto.RestoreId> encoded) =>
        encoded.Aggregate(RestoreIds.None, (all, one) => all.With(RestoreIds.Of(new DiskId(one.Disk), one.Id)));
}
