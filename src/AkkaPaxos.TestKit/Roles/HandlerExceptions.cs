using System.Diagnostics;
using System.Reflection;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Akka.TestKit;
using Akka.TestKit.TestEvent;
using AkkaPaxos.Links;
using Xunit.Sdk;

namespace AkkaPaxos.TestKit;

/// <summary>Ends a test's waits with the first unexpected exception that a supervisor logs.</summary>
/// <remarks>It is a plain reference, so it has seen an exception before the supervisor restarts or stops the actor.</remarks>
internal sealed class HandlerExceptions : WatchableRef
{
    private const BindingFlags AnyMember = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly Func<Exception, bool> _isUnexpected;
    private readonly Lock _lock = new();
    private readonly List<TestKitBase> _receivers = [];
    private Exception? _failure;
    private int _filters;

    public HandlerExceptions(ActorSystem system, Func<Exception, bool> isUnexpected)
    {
        _isUnexpected = isUnexpected;
        Provider = ((ExtendedActorSystem)system).Provider;
        Path = Provider.RootPath / "handler-exceptions";
        foreach (var type in (Type[])[typeof(Error), typeof(Mute), typeof(Unmute)]) system.EventStream.Subscribe(this, type);
    }

    public override ActorPath Path { get; }

    public override IActorRefProvider Provider { get; }

    /// <summary>Whether it shows a mistake in the user's code, as opposed to a failure that a test provokes.</summary>
    public static bool IsMistake(Exception exception) =>
        IsUnintended(exception) && new StackTrace(exception).GetFrames().Any(frame => IsUsers(frame.GetMethod()?.DeclaringType));

    public void Add(TestKitBase receiver)
    {
        lock (_lock)
        {
            _receivers.Add(receiver);
            if (_failure is not null) EndWaits(receiver, _failure);
        }
    }

    public void ThrowIfAny()
    {
        lock (_lock)
        {
            if (_failure is not null) throw _failure;
        }
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        lock (_lock)
        {
            switch (message)
            {
                case Mute: _filters++; break;
                case Unmute: _filters--; break;
                case Error { Cause: not null } error when error.LogClass.IsAssignableTo(typeof(SupervisorStrategy)): OnError(error); break;
            }
        }
    }

    private static bool IsUnintended(Exception exception) => exception switch
    {
        NotImplementedException or NullReferenceException or IndexOutOfRangeException or InvalidCastException => true,
        ArithmeticException or KeyNotFoundException => true,
        ArgumentException or InvalidOperationException => RootNamespace(exception.TargetSite?.DeclaringType) == "System",
        _ => false,
    };

    private static bool IsUsers(Type? type) => type is not null && RootNamespace(type) is not ("System" or "Akka")
        && !type.IsBuiltIn() && type.Assembly != typeof(HandlerExceptions).Assembly;

    private static string? RootNamespace(Type? type) => type?.Namespace?.Split('.')[0];

    private void OnError(Error error)
    {
        var cause = error.Cause.GetBaseException();
        if (_failure is not null || _filters > 0 || !_isUnexpected(cause)) return;
        var frame = cause.StackTrace?.Split('\n').FirstOrDefault(line => line.Contains(":line ", StringComparison.Ordinal));
        _failure = new XunitException($"{error.LogSource} threw {cause.GetType().Name}: {cause.Message}\n{frame}".TrimEnd(), cause);
        foreach (var receiver in _receivers) EndWaits(receiver, _failure);
    }

    // Akka's TestKit cannot interrupt a wait, and FishForMessage would skip a message. But every wait reads this queue, which throws once
    // it is completed and empty.
    private static void EndWaits(TestKitBase receiver, Exception failure)
    {
        var state = typeof(TestKitBase).GetField("_testState", AnyMember)?.GetValue(receiver);
        if (state?.GetType().GetProperty("Queue", AnyMember)?.GetValue(state) is Channel<MessageEnvelope> queue)
            queue.Writer.TryComplete(failure);
    }
}
