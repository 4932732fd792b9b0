using static AkkaPaxos.Kv.AlarmRequest.Types;
using static AkkaPaxos.Kv.Operation;

namespace AkkaPaxos.Kv;

/// <summary>The active alarms, and the operations that they forbid.</summary>
internal sealed class AlarmTable
{
    private readonly SortedSet<(AlarmType Type, ulong Member)> _alarms = [];

    public IEnumerable<AlarmMember> All => _alarms.Select(a => new AlarmMember { Alarm = a.Type, MemberID = a.Member });

    public ulong Digest => _alarms.Count == 0 ? 0
        : _alarms.Aggregate(0UL, (sum, a) => sum + ((((ulong)a.Type << 32) ^ (a.Member + 1)) * 0x94D049BB133111EB));

    public void Add(AlarmMember alarm) => _alarms.Add((alarm.Alarm, alarm.MemberID));

    public Result Execute(AlarmRequest asked)
    {
        var alarm = new AlarmMember { Alarm = asked.Alarm, MemberID = asked.MemberID };
        if (asked.Action == AlarmAction.Activate) Add(alarm);
        IEnumerable<AlarmMember> listed = asked.Action switch
        {
            AlarmAction.Get => All.Where(a => asked.Alarm == AlarmType.None || a.Alarm == asked.Alarm),
            AlarmAction.Activate => [alarm],
            AlarmAction.Deactivate => _alarms.Remove((asked.Alarm, asked.MemberID)) ? [alarm] : [],
            _ => [],
        };
        return new() { Alarm = new() { Alarms = { listed } } }; // etcd's response has no header either
    }

    /// <summary>Why an alarm forbids an operation; null if none does.</summary>
    public Error? Denied(Operation op, RequestOp? request)
    {
        if (_alarms.Count == 0) return null;
        if (IsOn(AlarmType.Corrupt) && ((request is not null && KvRules.Writes(request))
            || op.RequestCase is RequestOneofCase.Compaction or RequestOneofCase.LeaseGrant
            or RequestOneofCase.LeaseRevoke or RequestOneofCase.LeaseExpiry))
            return KvErrors.Corrupt();
        return IsOn(AlarmType.Nospace) && (op.RequestCase == RequestOneofCase.LeaseGrant
            || (request is not null && KvRules.Puts(request, _ => true))) ? KvErrors.NoSpace() : null;
    }

    public bool IsOn(AlarmType type) => _alarms.Any(a => a.Type == type);
}
