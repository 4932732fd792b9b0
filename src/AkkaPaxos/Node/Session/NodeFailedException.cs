using System.Runtime.Serialization;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The node can no longer participate.</summary>
public sealed class NodeFailedException : PaxosException, ISerializable
{
    private const string ReplicaFailureText = nameof(ReplicaFailureText);

    /// <summary>Creates the exception.</summary>
    /// <param name="message">One line.</param>
    /// <param name="startAgain">Whether restarting the node in a new actor system resolves the failure.</param>
    /// <param name="isRemoved">Whether the node stopped only because it was removed from the cluster.</param>
    public NodeFailedException(string message, bool startAgain = false, bool isRemoved = false) : base(message)
    {
        IsRemoved = isRemoved;
        StartAgain = startAgain;
    }

    private NodeFailedException(SerializationInfo info, StreamingContext context) : base(info, context)
    {
        IsRemoved = info.GetBoolean(nameof(IsRemoved));
        StartAgain = info.GetBoolean(nameof(StartAgain));
        // Akka replaces an exception that has no such constructor with null, which would mean that the whole node has stopped.
        if (info.GetString(ReplicaFailureText) is { } text)
            ReplicaFailure = (Exception?)info.GetValue(nameof(ReplicaFailure), typeof(Exception)) ?? new InvalidOperationException(text);
    }

    /// <summary>Whether the node stopped only because it was removed from the cluster.</summary>
    public bool IsRemoved { get; }

    /// <summary>Whether restarting the node in a new actor system resolves the failure.</summary>
    public bool StartAgain { get; }

    /// <summary>
    /// Why this group's replica has stopped, such as a <see cref="StateMachine.StateMachineException"/>; null if the node as a whole has.
    /// If it is set, the process should keep running: its other groups are unaffected, and a restart would fail the same way.
    /// </summary>
    public Exception? ReplicaFailure { get; init; }

    /// <summary>Whether the call needs a local replica, and the placement has put the group on other nodes.</summary>
    internal bool IsElsewhere { get; init; }

    /// <summary>Whether the failure may have damaged any part of the process, so that a new actor system is not enough.</summary>
    internal bool NeedsNewProcess { get; private init; }

    /// <summary>A part of the node ran out of memory, or failed where nothing can restart it.</summary>
    /// <param name="part">What failed.</param>
    /// <param name="cause">Why.</param>
    internal static NodeFailedException Crashed(string part, Exception cause) => new(cause.IsOutOfMemory()
        ? $"{part} ran out of memory with a heap limit of {Heap.Limit >> 20} MiB; restart the process, with more memory if this recurs"
        : $"{part} failed: {cause.GetType().Name}: {cause.OneLine()}; restart the process", startAgain: true)
    { NeedsNewProcess = true };

    void ISerializable.GetObjectData(SerializationInfo info, StreamingContext context)
    {
        GetObjectData(info, context);
        info.AddValue(nameof(IsRemoved), IsRemoved.ToString());
        info.AddValue(nameof(StartAgain), StartAgain.ToString());
        info.AddValue(nameof(ReplicaFailure), ReplicaFailure);
        info.AddValue(ReplicaFailureText, ReplicaFailure?.Message);
    }
}
