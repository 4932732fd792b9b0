using System.CommandLine;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Queues;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary><c>watch</c>, <c>lock</c> and <c>elect</c>, with etcdctl's arguments and output: commands that wait for others.</summary>
internal static class QueueCommands
{
    private const long LeaderSeconds = 60;

    public static Command Watch(Terminal terminal)
    {
        var keys = new KvCommands.KeysArguments("Watch");
        var revision = CliOption.Of<long>("--rev", "REVISION", "Start watching at this revision, which must not be compacted.");
        var prevKv = new Option<bool>("--prev-kv") { Description = "Also print the previous key and value." };
        var command = new Command("watch", """
            Prints each change to a key or a range of keys until Ctrl-C.

            Each change is printed as three lines: PUT or DELETE, the key and its value.
            """) { revision, prevKv, AnswerForm.Hex };
        keys.AddTo(command);
        var form = new AnswerForm();
        form.AddTo(command);
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            terminal.WritesHex = parsed.GetValue(AnswerForm.Hex);
            var (key, end) = keys.Read(parsed);
            var request = new WatchCreateRequest
            {
                Key = key,
                RangeEnd = end,
                StartRevision = parsed.GetValue(revision),
                PrevKv = parsed.GetValue(prevKv)
            };
            await foreach (var response in new GatewayStore(endpoints).Watch(request, cancel))
            {
                if (response is { Events.Count: 0, Canceled: false }) continue;
                if (form.Json(parsed, response) is { } json) terminal.Text.WriteLine(json);
                else foreach (var change in response.Events) terminal.Print(change);
                if (response.Canceled)
                    throw new CliException(
                        $"the required revision has been compacted: the oldest revision that can be watched is {response.CompactRevision}");
            }
        });
    }

    public static Command Lock(Terminal terminal)
    {
        var (endpointOptions, name) = (new EndpointOptions(), new Argument<string>("NAME") { Description = "The lock's name." });
        var program = new Argument<string[]>("COMMAND")
        {
            Description = "Run this command while the lock is held, and exit with its code. Put -- before a command with options."
        };
        var ttl = CliOption.Of<long>("--ttl", "SECONDS", "Release the lock after this many seconds if akkapaxos dies.", defaultValue: 10);
        var command = new Command("lock", """
            Holds a lock until Ctrl-C, or while another command runs.

            Waits until the lock is free. Without a COMMAND, it then prints the lock's
            key. If the lock is lost, or its lease cannot be renewed, COMMAND and the
            processes that it started are stopped, and the exit code is 1.
            """) { name, program, ttl };
        endpointOptions.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            return await WithLease(endpoints, "the lock", parsed.GetValue(ttl), async (store, lease, end) =>
            {
                var held = await new Locks(store)
                    .Lock(new LockRequest { Name = Bytes(parsed.GetRequiredValue(name)), Lease = lease.Id }, end);
                lease.Watch(held.Key);
                if (parsed.GetValue(program) is { Length: > 0 } line) return await RunWith(held, line, lease);
                terminal.Print(new KeyValue { Key = held.Key });
                return await Hold(end, cancel);
            }, cancel);
        });
        return command;
    }

    public static Command Elect(Terminal terminal)
    {
        var (endpointOptions, name) = (new EndpointOptions(), new Argument<string>("ELECTION") { Description = "The election's name." });
        var proposal = new Argument<string?>("PROPOSAL")
        {
            Description = "The value to publish if this candidate is elected, such as its name.",
            Arity = ArgumentArity.ZeroOrOne
        };
        var listen = new Option<bool>("--listen", "-l")
        {
            Description = "Print each leader's key and proposal, without being a candidate."
        };
        var command = new Command("elect", """
            Campaigns in an election, or prints its leader.

            A candidate waits until it is elected, prints its key and proposal, and
            remains the leader until Ctrl-C.
            """) { name, proposal, listen, JsonOutput.Reports() };
        endpointOptions.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(listen) == result.GetValue(proposal) is not null) result.AddError("specify either PROPOSAL or --listen");
        });
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var election = Bytes(parsed.GetRequiredValue(name));
            if (parsed.GetValue(listen))
            {
                await foreach (var leader in new Elections(new GatewayStore(endpoints))
                    .Observe(new LeaderRequest { Name = election }, cancel)) PrintLeader(leader.Header, leader.Kv);
                return 0;
            }
            return await WithLease(endpoints, "leadership", LeaderSeconds, async (store, lease, end) =>
            {
                var value = Bytes(parsed.GetRequiredValue(proposal)!);
                var elected = await new Elections(store)
                    .Campaign(new CampaignRequest { Name = election, Value = value, Lease = lease.Id }, end);
                lease.Watch(elected.Leader.Key);
                PrintLeader(elected.Header,
                    new KeyValue { Key = elected.Leader.Key, Value = value, CreateRevision = elected.Leader.Rev, Lease = lease.Id });
                return await Hold(end, cancel);
            }, cancel);
        });
        return command;

        void PrintLeader(ResponseHeader header, KeyValue leader)
        {
            terminal.Print(leader);
            terminal.ReportResponse(new RangeResponse { Header = header, Kvs = { leader }, Count = 1 });
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>Runs work that holds a key by a lease. The lease is renewed while the work runs, and revoked at its end.</summary>
    /// <param name="endpoints">The gateways that grant and renew the lease.</param>
    /// <param name="what">The name of what the key stands for: "the lock".</param>
    /// <param name="seconds">The lease's time to live.</param>
    /// <param name="work">The work. Its token is cancelled by a signal, and when the lease is lost.</param>
    /// <param name="cancel">Cancelled by a signal.</param>
    /// <exception cref="CliException">The work ended because the lease was lost.</exception>
    private static async Task<int> WithLease(Endpoints endpoints, string what, long seconds,
        Func<GatewayStore, QueueLease, CancellationToken, Task<int>> work, CancellationToken cancel)
    {
        await using var lease = await QueueLease.Grant(endpoints, seconds, cancel);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var working = work(new GatewayStore(endpoints), lease, end.Token);
        try
        {
            if (await Task.WhenAny(lease.Loss, working) == lease.Loss) await end.CancelAsync();
            return await working;
        }
        catch (OperationCanceledException) when (lease.WhyLost is { } why)
        {
            throw new CliException($"{what} was lost because {why}");
        }
    }

    // Waits for a signal, which is the regular end, or for the loss of the lease.
    private static async Task<int> Hold(CancellationToken end, CancellationToken signal)
    {
        await Task.Delay(Timeout.Infinite, end)
            .ContinueWith(_ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        return signal.IsCancellationRequested ? 0 : throw new OperationCanceledException(end);
    }

    // The command gets a signal from the terminal just as this process does, so the lock is held until the command has ended.
    private static async Task<int> RunWith(LockResponse held, string[] line, QueueLease lease)
    {
        if (lease.WhyLost is { } early) throw new CliException($"the lock was lost because {early}; {line[0]} was not started");
        using var command = new LockedCommand(new ProcessStartInfo(line[0], line[1..])
        {
            Environment = { ["ETCD_LOCK_KEY"] = held.Key.ToStringUtf8(), ["ETCD_LOCK_REV"] = $"{held.Header.Revision}" }
        });
        var exit = command.WaitForExit();
        await Task.WhenAny(exit, lease.Loss);
        if (lease.WhyLost is not { } why) return await exit;
        throw new CliException($"the lock was lost because {why}; " + (await command.Stop(lease.TimeToStop)
            ? $"{line[0]} was stopped, so check what it has left undone"
            : $"{line[0]} has processes that this user may not kill, so stop them yourself"));
    }
}

/// <summary>
/// The key-value store behind the gateways, for the locks and elections that <see cref="Locks"/> and <see cref="Elections"/> make of it.
/// </summary>
internal sealed class GatewayStore(Endpoints endpoints) : IStoreCalls
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    public Task<T> Ask<T>(Operation op, CancellationToken cancel) where T : class, IMessage, new() => op switch
    {
        { Range: { } range } => endpoints.Read<T>("/v3/kv/range", range, cancel),
        { Txn: { } txn } => endpoints.Write<T>("/v3/kv/txn", txn, cancel),
        _ => throw new NotSupportedException($"unsupported operation: {op}"),
    };

    /// <summary>Watches keys. Where a gateway ends the watch, it goes on at the next gateway behind the last event.</summary>
    /// <exception cref="CliException">No gateway answers at the start, or one refuses the watch.</exception>
    public async IAsyncEnumerable<WatchResponse> Watch(WatchCreateRequest request, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (watch, hasBegun) = (request.Clone(), false);
        List<string> failures = []; // of gateways that were asked before the watch began
        for (var at = 0; ; at++)
        {
            var endpoint = endpoints.All[at % endpoints.All.Count];
            await foreach (var response in endpoints.Stream<WatchResponse>(endpoint, "/v3/watch", new WatchRequest
            {
                CreateRequest = watch
            }, Failed, cancel))
            {
                if (response.Canceled && response.CancelReason.Length > 0) throw new CliException($"{endpoint}: {response.CancelReason}");
                if (response.Events.Count > 0) watch.StartRevision = response.Events[^1].Kv.ModRevision + 1;
                else if (watch.StartRevision == 0) watch.StartRevision = response.Header.Revision + 1;
                hasBegun = true;
                yield return response;
                if (response.Canceled) yield break;
            }
            // Once the watch has begun all gateways may be away for a while.
            if (!hasBegun && at + 1 == endpoints.All.Count)
                throw new CliException($"no endpoint answers: {string.Join("; ", failures.Count > 0 ? failures : endpoints.All)}");
            await Task.Delay(Pause, cancel);

            void Failed(string why)
            {
                if (!hasBegun) failures.Add($"{endpoint}: {why}");
            }
        }
    }
}
