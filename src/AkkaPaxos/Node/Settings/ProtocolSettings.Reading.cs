using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

// The protocol declares its settings, and does not parse them.
public sealed partial record ProtocolSettings
{
    private const long MinMemory = 32 << 20;

    /// <summary>Reads the settings.</summary>
    /// <param name="config">The section <c>akkapaxos</c>, with reference.conf behind it.</param>
    /// <exception cref="ConfigurationException">
    /// A value is missing, of the wrong kind or out of range; one line that names the key.
    /// </exception>
    public ProtocolSettings(Config config)
    {
        var section = new Section(config, "akkapaxos");
        Window = section.Long("window");
        WindowBytes = section.Size("window-bytes");
        BatchCommands = section.Whole("batch.commands");
        BatchBytes = section.Size("batch.bytes");
        HeartbeatInterval = section.Duration("leader.heartbeat-interval");
        LeaderTimeout = section.Duration("leader.timeout");
        LeaderTimeoutMax = section.Duration("leader.timeout-max");
        LeaderTimeoutStep = section.Duration("leader.timeout-step");
        LeaderTimeoutFactor = section.Real("leader.timeout-factor", 1, 1000);
        LeaderJitter = section.Real("leader.jitter", 0, 10);
        LeaderPriority = section.Whole("leader.priority", min: 0);
        ReadLease = section.DurationOrOff("leader.read-lease");
        ClockDrift = section.Real("leader.clock-drift", 0, 0.9);
        MaxClockSkew = section.DurationOrOff("leader.max-clock-skew");
        ResendInterval = section.Duration("resend-interval");
        ForwardTimeout = section.Duration("forward-timeout");
        ProgressInterval = section.Duration("progress-interval");
        MaxRequestBytes = (int)section.Size("max-request-bytes", max: 512 << 20);
        PageBytes = section.Size("page-bytes");
        Memory = section.Text("memory") == "auto" ? Heap.Limit
            : HoconText.Size(section.Text("memory")) is >= MinMemory and var size ? size
            : throw section.Wrong("memory", "auto, or a size of at least 32 MiB");
        SnapshotSlots = section.Long("snapshot.slots");
        SnapshotBytes = section.Size("snapshot.bytes");
        SnapshotKeepSlots = section.Long("snapshot.keep-slots");
        IsDurabilityRelaxed = section.Text("durability") == "relaxed";
        VerifyReplay = section.Switch("verify-replay");
        HoldsUpgrades = section.Switch("hold-upgrades");
        VerifyValues = section.Switch("verify-values");
        AllowRenamedReceivers = section.Switch("allow-renamed-receivers");
        StopAt = ReadStopPoints(section);
        Sessions = section.Whole("sessions");
        Trace = section.Whole("trace-slots", min: 0) > 0;
        if (LeaderTimeoutFactor <= 1) throw section.Wrong("leader.timeout-factor", "more than 1");
        if (LeaderTimeout <= HeartbeatInterval) throw section.Wrong("leader.timeout", "a duration longer than leader.heartbeat-interval");
        if (LeaderTimeoutMax < LeaderTimeout) throw section.Wrong("leader.timeout-max", "a duration not below leader.timeout");
        // Another leader follows a dead one after the time-out. No acceptor may still be bound to the dead leader's lease then.
        if (ReadLease >= LeaderTimeout) throw section.Wrong("leader.read-lease", "off, or a duration shorter than leader.timeout");
    }

    private static List<StopPoint> ReadStopPoints(Section section) =>
    [
        .. from text in section.Text(StopPoint.Key).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
           select ParseStopPoint(text)
               ?? throw section.Wrong(StopPoint.Key, "GROUP/SLOT/CLIENT/SEQUENCE as in the node's log, with commas between several"),
    ];

    private static StopPoint? ParseStopPoint(string text) => text.Split('/') is [var group, .. var rest]
        && Array.ConvertAll(rest, part => long.TryParse(part, out var number) ? number : 0)
            is [> 0 and var slot, > 0 and var client, > 0 and var sequence]
        ? new(group, new Skip(slot, new CommandId(client, sequence))) : null;
}
