using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Serialization;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Exceptions in the <see cref="Status.Failure"/> that <c>PipeTo</c> sends to another node.</summary>
public sealed class RemoteExceptionTests() : Akka.TestKit.Xunit2.TestKit("""
    akka.actor.provider = remote
    akka.actor.serialization-settings.allow-unregistered-types = off
    akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
    """)
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private sealed class NotSerializableException() : Exception("the disk is on fire");

    [Fact]
    public void Every_exception_that_a_caller_can_catch_keeps_its_type_and_properties()
    {
        var types = Directory.GetFiles(AppContext.BaseDirectory, "AkkaPaxos*.dll").Select(Path.GetFileNameWithoutExtension)
            .Where(name => !name!.Contains(".Tests") && name != "AkkaPaxos.Analyzers").SelectMany(name => Assembly.Load(name!).GetTypes())
            .Where(type => !type.IsAbstract && type.IsAssignableTo(type.IsVisible ? typeof(Exception) : typeof(PaxosException))).ToList();
        Assert.Superset(new HashSet<Type> { typeof(DeadlineExceededException), typeof(Kv.KvException) }, types.ToHashSet());
        Assert.All(types, type =>
        {
            var sent = Create(type);
            Assert.Equal(Show(sent), Show(Send(sent)));
        });
    }

    [Fact]
    public void An_exception_that_has_lost_its_fields_claims_neither_success_nor_that_nothing_was_executed()
    {
        // Hyperion creates exceptions this way, and restores only the fields of Exception.
        static T Bare<T>() => (T)RuntimeHelpers.GetUninitializedObject(typeof(T));

        Assert.True(Bare<DeadlineExceededException>().IsOutcomeUnknown);
        Assert.True(Bare<Client.Grpc.StoreException>() is { IsOutcomeUnknown: true, StatusCode: Grpc.Core.StatusCode.Unknown });
        Assert.NotEqual(0, Bare<Kv.KvException>().Code);
        Assert.False(((PaxosException)Send(new DeadlineExceededException("late", isOutcomeUnknown: false))!).IsOutcomeUnknown);
    }

    [Fact]
    public void A_stopped_replica_is_not_mistaken_for_a_stopped_node()
    {
        var cause = new NotSerializableException();
        Exception? Received(Exception? failure) => ((NodeFailedException)Send(new NodeFailedException("a") { ReplicaFailure = failure })!)
            .ReplicaFailure;
        Assert.Null(Received(null));
        Assert.Equal(cause.Message, Received(cause)?.Message);
        Assert.Equal(7, Assert.IsType<StateMachineException>(Received(new StateMachineException(7, cause))).Slot);
    }

    private Exception? Send(Exception exception)
    {
        var failure = new Status.Failure(exception);
        var serializer = Sys.Serialization.FindSerializerFor(failure);
        var manifest = Serialization.ManifestFor(serializer, failure);
        return ((Status.Failure)Sys.Serialization.Deserialize(serializer.ToBinary(failure), serializer.Identifier, manifest)).Cause;
    }

    private static Exception Create(Type type)
    {
        var constructor = type.GetConstructors(Any).First(one => one.GetParameters() is not [_, { Name: "context" }]);
        object[] arguments = [.. constructor.GetParameters().Select(parameter => Sample(parameter.ParameterType, parameter.Position + 1))];
        var exception = (Exception)constructor.Invoke(arguments);
        foreach (var property in PropertiesOf(type).Where(property => property.CanWrite))
            property.SetValue(exception, Sample(property.PropertyType, 9));
        return exception;
    }

    private static object Sample(Type type, int number) => type switch
    {
        { IsEnum: true } => Enum.ToObject(type, number),
        _ when type == typeof(Exception) => new IOException($"cause {number}"),
        _ when type == typeof(Kv.Error) => new Kv.Error { Code = number, Message = "refused" },
        _ when type == typeof(IReadOnlyDictionary<string, string>) => new Dictionary<string, string> { ["orders"] = "it \"lags\"" },
        _ => Convert.ChangeType(number, type, System.Globalization.CultureInfo.InvariantCulture),
    };

    private static IEnumerable<PropertyInfo> PropertiesOf(Type type) =>
        type.GetProperties().Where(property => typeof(Exception).GetProperty(property.Name) is null);

    private static string Show(object? value) => value switch
    {
        Exception e => $"{e.GetType()}: {e.Message} ({Show(e.InnerException)}) "
            + string.Join(", ", PropertiesOf(e.GetType()).Select(property => $"{property.Name} = {Show(property.GetValue(e))}")),
        IReadOnlyDictionary<string, string> entries => string.Join(", ", entries),
        _ => $"{value}",
    };
}
