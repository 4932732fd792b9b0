using System.Collections.Concurrent;
using Akka.Actor;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// A web service with messages, effects and timers. With seed nodes its entities are placed; without, it is a cluster of one that also has
/// a state machine as a receiver. <c>build-release</c> compiles this file against released commits, so it must use only the API of
/// 9942fe50. Its stored types must not change.
/// </summary>
public static class ServiceOf9942fe50
{
    /// <summary>The number of senders. Those with even ids are in memory, and those with odd ids on disk.</summary>
    public const int Senders = 6;

    public sealed record Deployment(bool IsPlaced);

    /// <summary>Sends each receiver a letter that it takes and one that it refuses, emits an effect and sets a timer.</summary>
    public sealed record Post(int Number, TimeSpan Delay) : ICommand<int>;

    public sealed record Letter(string Sender, int Number, bool IsRefused) : ICommand;

    public sealed record Return(int Number) : ICommand;

    public sealed record Notice(int Number);

    public sealed record Receipt(int Number, Guid Effect) : ICommand;

    /// <summary>Sets a timer, or without a delay cancels it. Returns whether it was pending.</summary>
    public sealed record SetTimer(int Number, TimeSpan? Delay) : ICommand<bool>;

    public sealed record Remind(int Number) : ICommand;

    public sealed record History(Receipt[] Emitted, Receipt[] Answered, int[] Returned, int[] Reminded);

    public sealed record GetHistory : IQuery<History>;

    public sealed record GetLetters(string Sender) : IQuery<int[]>;

    public sealed record Pause(string Side) : IQuery<bool>;

    /// <summary>The sums over all outboxes. <c>Lost</c> counts failed messages without compensation, and failed answers.</summary>
    public sealed record Backlog(long Messages, long Effects, long FailingEffects, long Lost);

    /// <summary>Appends everything that it executes to a queue, so that lost and repeated commands both show.</summary>
    public abstract class Sender : ReplicatedEntity
    {
        protected Sender(Deployment deployment, Pauses pauses)
        {
            var (emitted, answered) = (Queue<Receipt>("emitted"), Queue<Receipt>("answered"));
            var (returned, reminded) = (Queue<int>("returned"), Queue<int>("reminded"));
            Sends<MemoryMailbox, Letter>();
            Sends<DiskMailbox, Letter>();
            if (!deployment.IsPlaced) Sends<Register, Letter>();
            Emits<Notice>();
            Command<Post, int>((post, context) =>
            {
                foreach (var isRefused in (bool[])[false, true])
                {
                    var (letter, onFailure) = (new Letter(context.EntityId, post.Number, isRefused), new Return(post.Number));
                    context.Send<MemoryMailbox>(context.EntityId, letter, onFailure);
                    context.Send<DiskMailbox>(context.EntityId, letter, onFailure);
                    if (!deployment.IsPlaced) context.Send<Register>(letter, onFailure);
                }
                emitted.Enqueue(new(post.Number, context.Emit(new Notice(post.Number))));
                context.Schedule($"{post.Number}", post.Delay, new Remind(post.Number));
                return emitted.Count;
            });
            Command<SetTimer, bool>((timer, context) =>
            {
                var wasPending = context.CancelTimer($"{timer.Number}");
                if (timer.Delay is { } delay) context.Schedule($"{timer.Number}", context.Time + delay, new Remind(timer.Number));
                return wasPending;
            });
            Command<Return>((command, _) => returned.Enqueue(command.Number));
            Command<Receipt>((receipt, _) => answered.Enqueue(receipt));
            Command<Remind>((remind, _) => reminded.Enqueue(remind.Number));
            Query<GetHistory, History>(_ => new([.. emitted], [.. answered], [.. returned], [.. reminded]));
            Query<Pause, bool>(pauses.Block);
        }
    }

    public sealed class MemorySender(Deployment deployment, Pauses pauses) : Sender(deployment, pauses);

    public sealed class DiskSender(Deployment deployment, Pauses pauses) : Sender(deployment, pauses), IStoredOnDisk;

    /// <summary>Has the letters of the sender with the same id.</summary>
    public abstract class Mailbox : ReplicatedEntity
    {
        protected Mailbox(Pauses pauses)
        {
            var letters = Queue<Letter>("letters");
            Command<Letter>((letter, _) => letters.Enqueue(Accept(letter)));
            Query<GetLetters, int[]>(_ => [.. letters.Select(letter => letter.Number)]);
            Query<Pause, bool>(pauses.Block);
        }
    }

    public sealed class MemoryMailbox(Pauses pauses) : Mailbox(pauses);

    public sealed class DiskMailbox(Pauses pauses) : Mailbox(pauses), IStoredOnDisk;

    /// <summary>Has the letters of all senders.</summary>
    public sealed class Register : ReplicatedStateMachine
    {
        public Register(Pauses pauses)
        {
            var letters = Queue<Letter>("letters");
            Command<Letter>((letter, _) => letters.Enqueue(Accept(letter)));
            Query<GetLetters, int[]>(query => [.. letters.Where(letter => letter.Sender == query.Sender).Select(letter => letter.Number)]);
            Query<Pause, bool>(pauses.Block);
        }
    }

    /// <summary>
    /// With the setting <c>Mail=down</c>, every notice after the first fails for senders 0 and 1, and hangs for senders 2 and 3.
    /// </summary>
    public sealed class Mailer(IConfiguration configuration, ConcurrentQueue<Receipt> performed) : IEffectHandler<Notice>
    {
        public async Task<ICommand?> HandleAsync(Notice effect, EffectContext context, CancellationToken cancellationToken)
        {
            if (configuration["Mail"] == "down" && effect.Number > 1)
            {
                if (context.EntityId is "0" or "1") throw new IOException("the mail server is down");
                if (context.EntityId is "2" or "3") await Task.Delay(Timeout.Infinite, cancellationToken);
            }
            var receipt = new Receipt(effect.Number, context.Id);
            performed.Enqueue(receipt);
            return receipt;
        }
    }

    /// <summary>Blocks replicas in a query, which leaves no trace in their data. That keeps messages pending for a recording.</summary>
    public sealed class Pauses
    {
        private readonly ConcurrentDictionary<string, TaskCompletionSource> _ends = [];
        private int _blocked;

        public int Blocked => Volatile.Read(ref _blocked);

        public bool Block(Pause pause)
        {
            Interlocked.Increment(ref _blocked);
            EndOf(pause.Side).Task.Wait();
            return Interlocked.Decrement(ref _blocked) == 0;
        }

        public void End(string side) => EndOf(side).SetResult();

        private TaskCompletionSource EndOf(string side) => _ends.GetOrAdd(side, _ => new());
    }

    public static WebApplication Build(string[] arguments, Action<ILoggingBuilder>? logging = null)
    {
        var builder = WebApplication.CreateSlimBuilder(["--AkkaPaxos:JournalLog:SegmentBytes=64KiB", .. arguments]);
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning)
            .AddSimpleConsole(format => (format.SingleLine, format.TimestampFormat) = (true, "HH:mm:ss.fff "));
        logging?.Invoke(builder.Logging);
        var isPlaced = builder.Configuration.GetSection("Akka:Cluster:SeedNodes").Exists();
        if (isPlaced)
            builder.Configuration.AddCommandLine(
            [
                "Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", "Akka:Cluster:SeedNodeTimeout=1s", "Akka:Cluster:GossipInterval=200ms",
                "Akka:Cluster:LeaderActionsInterval=200ms",
            ]);
        builder.Services.AddSingleton(new Deployment(isPlaced)).AddSingleton<Pauses>().AddSingleton(new ConcurrentQueue<Receipt>());
        var paxos = builder.AddPaxos().AddEffect<Notice, Mailer>();
        AddEntities<MemorySender>("senders-in-memory");
        AddEntities<DiskSender>("senders-on-disk");
        AddEntities<MemoryMailbox>("mailboxes-in-memory");
        AddEntities<DiskMailbox>("mailboxes-on-disk");
        if (!isPlaced) paxos.AddStateMachine<Register>("register");

        var app = builder.Build();
        app.UsePaxosExceptionHandler();
        app.MapPaxos();
        MapCalls(app, isPlaced);
        MapOperations(app);
        return app;

        PaxosBuilder AddEntities<T>(string name) where T : ReplicatedEntity =>
            isPlaced ? paxos.AddEntities<T>(options => (options.Name, options.Groups) = (name, 2)) : paxos.AddEntities<T>(name, 2);
    }

    private static void MapCalls(WebApplication app, bool isPlaced)
    {
        app.MapPost("/senders/{id}/posts/{number}", (int id, int number, TimeSpan delay) =>
            Submit(id, new Post(number, delay), new() { IdempotencyKey = $"{number}", IdempotencyKeyLifetime = TimeSpan.FromDays(36500) }));
        app.MapPost("/senders/{id}/timers/{number}", (int id, int number, TimeSpan? delay) => Submit(id, new SetTimer(number, delay)));
        app.MapGet("/senders/{id}", (int id) => AskSender(app, id, new GetHistory()));
        app.MapGet("/senders/{id}/letters", (int id) => Task.WhenAll(AskReceivers(app, id, new GetLetters($"{id}"), isPlaced)));
        app.MapGet("/performed", (ConcurrentQueue<Receipt> performed) => performed.ToArray());

        Task<T> Submit<T>(int id, ICommand<T> command, CommandOptions? options = null) => id % 2 == 0
            ? Entity<MemorySender>(app, id).SubmitAsync(command, options) : Entity<DiskSender>(app, id).SubmitAsync(command, options);
    }

    private static void MapOperations(WebApplication app)
    {
        app.MapGet("/backlog", async (PaxosOutbox outbox) =>
        {
            var groups = await outbox.GetStatusAsync();
            if (groups.FirstOrDefault(group => group.Problem is not null) is { } silent) throw new TimeoutException(silent.Problem);
            return Sum(groups);
        });
        // Since 0efa1ac4, /backlog also reads the receivers, so it hangs while they are paused.
        app.MapGet("/backlog/senders", async (ActorSystem system) =>
        {
            var senders = Paxos.GetAll(system).Where(group => group.Settings.Group.StartsWith("senders", StringComparison.Ordinal));
            var statuses = await Task.WhenAll(senders.Select(group => group.Status()));
            return Sum([.. statuses.Select(status => status.Outbox).OfType<OutboxStatus>()]);
        });
        app.MapPost("/retry", async (PaxosOutbox outbox) =>
        {
            await foreach (var effect in outbox.ListFailingEffectsAsync()) await outbox.RetryEffectAsync(effect);
            return true;
        });
        app.MapPost("/snapshot/{prefix}", (ActorSystem system, string prefix) => Task.WhenAll(
            Paxos.GetAll(system).Where(group => group.Settings.Group.StartsWith(prefix, StringComparison.Ordinal))
                .Select(group => group.SaveSnapshotAsync())));
        app.MapPost("/pause/{side}", (string side) =>
        {
            for (var id = 0; id < Senders; id++)
                _ = side == "senders" ? [AskSender(app, id, new Pause(side))] : AskReceivers(app, id, new Pause(side), isPlaced: false);
        });
        app.MapPost("/resume/{side}", (Pauses pauses, string side) => pauses.End(side));
        app.MapGet("/paused", (Pauses pauses) => pauses.Blocked);
    }

    private static Backlog Sum(IReadOnlyList<OutboxStatus> groups) => new(
        groups.SelectMany(group => group.Backlogs).Sum(backlog => backlog.Messages), groups.Sum(group => group.PendingEffects),
        groups.Sum(group => group.FailingEffects), groups.Sum(group => group.FailedMessages + group.FailedAnswers));

    private static Task<T> AskSender<T>(WebApplication app, int id, IQuery<T> query) =>
        id % 2 == 0 ? Entity<MemorySender>(app, id).QueryAsync(query) : Entity<DiskSender>(app, id).QueryAsync(query);

    private static Task<T>[] AskReceivers<T>(WebApplication app, int id, IQuery<T> query, bool isPlaced)
    {
        Task<T>[] mailboxes = [Entity<MemoryMailbox>(app, id).QueryAsync(query), Entity<DiskMailbox>(app, id).QueryAsync(query)];
        return isPlaced ? mailboxes : [.. mailboxes, app.Services.GetRequiredService<IReplicated<Register>>().QueryAsync(query)];
    }

    private static IReplicated<T> Entity<T>(WebApplication app, int id) where T : ReplicatedEntity =>
        app.Services.GetRequiredService<IReplicatedEntities<T>>()[$"{id}"];

    private static Letter Accept(Letter letter) => letter.IsRefused ? throw new InvalidOperationException("refused") : letter;
}
