using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>The revisions of the rules by which a typed state machine executes its log. Each includes those before it.</summary>
/// <remarks>
/// A group starts at revision 0, and a <see cref="ControlKind.Revision"/> record raises it. Every slot must replay with the result and the
/// checksum that it first had, so execution keeps the branches of all revisions.
/// <code>
/// revision  first in   changes
/// 0         6e401e89   commands, queries, timers and idempotency keys
/// 1         9942fe50   messages and effects; values are verified, and encoded alike on every machine
/// 2         0efa1ac4   failed work is parked, and accepted work waits for room (X2); deleted rows are removed later; the memory alarm;
///                      an absent property gets its initializer also with a source-generated JSON contract (U3)
/// 3         9bb421a8   outcomes of effects are tracked (X3); messages are converted; a replaced history is fenced; regrouping
/// 4         03dd34c0   an abandoned effect keeps no id; removed properties can be dropped; a closed inbox is reported
/// 5         a4c8fc2d   parked work never expires (X2); idempotency keys outlast outages and changes of format
/// 6         1.5.0      a change to a copy fails its command; results are bounded; unions are verified; accepted work never waits for
///                      room in a parked list, whose reasons are shared; effects' numbers outgrow a replaced history
/// </code>
/// A change to any result, row or checksum needs a new revision.
/// </remarks>
internal static class Revisions
{
    public const int Messages = 1;

    public const int Parking = 2;

    public const int Maintenance = 2;

    public const int Initializers = 2;

    public const int Outcomes = 3;

    public const int Erasure = 4;

    public const int Retention = 5;

    public const int Strictness = 6;

    /// <summary>The revision of the previous release. Every member supports it, and a group serves only from it on.</summary>
    public const int Required = Retention;

    public const int Latest = Strictness;

    extension(AppliedAt at)
    {
        public bool IsRevised => at.Revision >= Messages;

        public bool KeepsWork => at.Revision >= Parking;

        public bool TracksOutcomes => at.Revision >= Outcomes;

        public bool IsErasable => at.Revision >= Erasure;

        public bool Retains => at.Revision >= Retention;

        public bool IsStrict => at.Revision >= Strictness;
    }
}
