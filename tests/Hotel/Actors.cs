using Akka.Actor;
using Akka.Cluster.Sharding;
using AkkaPaxos;

namespace Hotel;

internal sealed record Visit(string Room);

internal sealed record Book(string Remarks) : ICommand<int>;

internal sealed class Bookings : ReplicatedStateMachine
{
    public Bookings()
    {
        var remarks = Map<int, string>("remarks");
        Command<Book, int>((book, _) =>
        {
            remarks[remarks.Count] = book.Remarks;
            return remarks.Count;
        });
    }
}

/// <summary>An actor that must not run twice.</summary>
internal sealed class Worker(Notes notes, string name) : UntypedActor
{
    public static Props Of(Notes notes, string name) => Props.Create(typeof(Worker), notes, name);

    protected override void PreStart() => notes.Add(name, "start");

    protected override void OnReceive(object message)
    {
    }

    protected override void PostStop() => notes.Add(name, "stop");
}

internal sealed class Notes(string file, string host)
{
    private readonly Lock _lock = new();

    public void Add(string actor, string change)
    {
        lock (_lock) File.AppendAllText(file, $"{DateTime.UtcNow.Ticks} {host} {actor} {change}\n");
    }
}

internal sealed class OnePerShard : IMessageExtractor
{
    public string? EntityId(object message) => (message as Visit)?.Room;

    public object EntityMessage(object message) => message;

    public string? ShardId(object message) => EntityId(message);

    public string ShardId(string entityId, object? messageHint = null) => entityId;
}
