using System.ComponentModel;
using System.Runtime.CompilerServices;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// A state machine whose snapshot is a single byte array, as in release b0876f8. An <see cref="IStateMachine"/> implements one of the two
/// <c>Snapshot</c> methods.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IStateInOnePart
{
    /// <summary>Captures the current state for later encoding: <see cref="IStateMachine.Snapshot"/> for a small state.</summary>
    /// <returns>
    /// A function that encodes the captured state, with equal bytes for equal states. It is called at most once, on another thread, and
    /// must not see later operations.
    /// </returns>
    Func<byte[]> Snapshot() => throw new NotImplementedException($"{GetType()} has no public method Snapshot()");

    /// <summary>
    /// Whether a state machine has this <c>Snapshot</c> in the place of <see cref="IStateMachine.Snapshot"/>. Such a one may keep the bytes
    /// that it is restored from.
    /// </summary>
    /// <exception cref="ArgumentException">The state machine has neither; one line.</exception>
    internal static bool IsImplementedBy(IStateMachine application)
    {
        var type = application.GetType();
        if (Has(typeof(IStateMachine))) return false;
        if (Has(typeof(IStateInOnePart))) return true;
        throw new ArgumentException(
            $"the state machine {type} cannot save its state: it has no public method Snapshot() that returns "
                + "Func<IEnumerable<ReadOnlyMemory<byte>>>");

        bool Has(Type of)
        {
            // A native program has no complete interface maps.
            if (!RuntimeFeature.IsDynamicCodeSupported)
                return type.GetMethod(nameof(Snapshot), [])?.ReturnType == of.GetMethod(nameof(Snapshot), [])!.ReturnType;
            var map = type.GetInterfaceMap(of);
            return map.TargetMethods[Array.FindIndex(map.InterfaceMethods,
                m => m.Name == nameof(IStateMachine.Snapshot))].DeclaringType != of;
        }
    }
}
