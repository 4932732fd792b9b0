using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using AkkaPaxos.Client;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Cli;

/// <summary><c>lease</c>, <c>compaction</c> and <c>alarm</c>, with etcdctl's arguments and output.</summary>
internal static class StoreCommands
{
    public static Command Lease(Terminal terminal)
    {
        var (ttl, keys) = (new Argument<long>("TTL") { Description = "The lease's time to live, in seconds." }, new Option<bool>("--keys")
        {
            Description = "Also print the keys attached to the lease."
        });
        var (revoked, shown) = (Id(), Id());
        return new Command("lease", """
            Grants, renews, shows and revokes leases.

            A key attached to a lease is deleted when the lease expires or is revoked.
            """)
        {
            KvCommands.Over<LeaseGrantResponse>(new Command("grant", "Grants a lease and prints its ID.")
            { ttl }, terminal, "/v3/lease/grant", parsed => (
                new LeaseGrantRequest { TTL = parsed.GetValue(ttl) },
                response => terminal.Text.WriteLine($"lease {response.ID:x16} granted with TTL({response.TTL}s)"))),
            KvCommands.Over<LeaseRevokeResponse>(new Command("revoke", "Revokes a lease and deletes its keys.")
            { revoked }, terminal, "/v3/lease/revoke", parsed => (
                new LeaseRevokeRequest { ID = parsed.GetValue(revoked) },
                _ => terminal.Text.WriteLine($"lease {parsed.GetValue(revoked):x16} revoked"))),
            KvCommands.Over<LeaseTimeToLiveResponse>(new Command("timetolive", "Shows how much time a lease has left.")
            { shown, keys }, terminal, "/v3/lease/timetolive", parsed => (
                new LeaseTimeToLiveRequest { ID = parsed.GetValue(shown), Keys = parsed.GetValue(keys) },
                response => terminal.WriteEscaped(Text(response, parsed.GetValue(keys))))),
            KvCommands.Over<LeaseLeasesResponse>(new Command("list", "Lists the leases."), terminal,
                "/v3/lease/leases", _ => (new LeaseLeasesRequest(), response =>
            {
                terminal.Text.WriteLine($"found {response.Leases.Count} leases");
                foreach (var lease in response.Leases) terminal.Text.WriteLine($"{lease.ID:x16}");
            })),
            KeepAlive(terminal),
        };
    }

    private static Argument<long> Id() => new("LEASE")
    {
        Description = "The lease's ID, in hexadecimal.",
        CustomParser = given => HexNumber(given.Tokens[0].Value) ?? Wrong(given, "LEASE"),
    };

    /// <summary>Reads the ID of a lease as it is printed; null where the text is none.</summary>
    public static long? HexNumber(string text) =>
        long.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var id) ? id : null;

    /// <summary>Adds the error that an argument or option is not the ID of a lease.</summary>
    public static long Wrong(System.CommandLine.Parsing.ArgumentResult given, string name)
    {
        given.AddError($"{name}: {given.Tokens[0].Value} is not a valid lease ID (a hexadecimal number)");
        return 0;
    }

    private static string Text(LeaseTimeToLiveResponse lease, bool withKeys)
    {
        if (lease.TTL < 0) return $"lease {lease.ID:x16} already expired";
        var keys = withKeys ? $", attached keys([{string.Join(' ', lease.Keys.Select(key => key.ToStringUtf8()))}])" : "";
        return $"lease {lease.ID:x16} granted with TTL({lease.GrantedTTL}s), remaining({lease.TTL}s){keys}";
    }

    private static Command KeepAlive(Terminal terminal)
    {
        var (id, once) = (Id(), new Option<bool>("--once")
        {
            Description = "Renew the lease once and exit."
        });
        var command = new Command("keep-alive", """
            Renews a lease until Ctrl-C.

            The lease is renewed whenever a third of its time to live has passed.
            """) { id, once };
        var form = new AnswerForm();
        form.AddTo(command);
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            await Renew(endpoints, parsed.GetValue(id), async (renewed, _) =>
            {
                terminal.Text.WriteLine(form.Json(parsed, renewed) ?? $"lease {renewed.ID:x16} keepalived with TTL({renewed.TTL})");
                await terminal.Text.FlushAsync(cancel);
                return !parsed.GetValue(once);
            }, cancel);
        });
    }

    /// <summary>Renews a lease each time when a third of its time to live has passed.</summary>
    /// <param name="endpoints">The gateways that renew the lease.</param>
    /// <param name="lease">The lease's ID.</param>
    /// <param name="renewed">Gets each renewal, and returns whether to go on.</param>
    /// <param name="cancel">Ends the renewals.</param>
    /// <exception cref="CliException">The lease has ended, or may have, as no gateway renewed it in time.</exception>
    public static async Task Renew(Endpoints endpoints, long lease, Func<LeaseKeepAliveResponse, LeaseTerm, Task<bool>> renewed,
        CancellationToken cancel)
    {
        LeaseTerm? last = null;
        var why = "no endpoint answers";
        while (true)
        {
            using var inTime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            if (last is not null) inTime.CancelAfter(last.UntilStop);
            try
            {
                var sentAt = Stopwatch.GetTimestamp();
                // A renewal is sent like a read, which the next endpoint gets where one does not answer: two renewals do no harm.
                var response = await endpoints.Read<LeaseKeepAliveResponse>("/v3/lease/keepalive", new LeaseKeepAliveRequest
                {
                    ID = lease
                }, inTime.Token);
                if (response.TTL <= 0) throw new CliException(KvErrors.LeaseNotFound().Message);
                last = new LeaseTerm(lease, response.TTL, sentAt);
                if (!await renewed(response, last)) return;
                await Task.Delay(last.UntilRenewal, cancel);
            }
            catch (CliException e) when (last?.UntilStop > TimeSpan.Zero && e.Message != KvErrors.LeaseNotFound().Message)
            {
                why = e.Message;
                await Task.Delay(RetryDelay, inTime.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                throw new CliException(why);
            }
        }
    }

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    public static Command Compaction(Terminal terminal)
    {
        var revision = new Argument<long>("REVISION") { Description = "The lowest revision that can still be read afterwards." };
        var physical = new Option<bool>("--physical")
        {
            Description = "Wait until the node has freed the memory of the deleted history."
        };
        return KvCommands.Over<CompactionResponse>(new Command("compaction", "Deletes the history of keys before a revision.")
        { revision, physical }, terminal, "/v3/kv/compaction", parsed => (
            new CompactionRequest { Revision = parsed.GetValue(revision), Physical = parsed.GetValue(physical) },
            _ => terminal.Text.WriteLine($"compacted revision {parsed.GetValue(revision)}")));
    }

    public static Command Alarm(Terminal terminal)
    {
        var disarm = new Command("disarm", "Disarms all alarms.");
        var form = new AnswerForm();
        form.AddTo(disarm);
        new EndpointOptions().Bind(disarm, async (endpoints, parsed, cancel) =>
        {
            var disarmed = new AlarmResponse();
            foreach (var alarm in (await endpoints.Read<AlarmResponse>(Alarms, new AlarmRequest(), cancel)).Alarms)
                disarmed.MergeFrom(await endpoints.Write<AlarmResponse>(Alarms, new AlarmRequest
                {
                    Action = AlarmRequest.Types.AlarmAction.Deactivate,
                    Alarm = alarm.Alarm,
                    MemberID = alarm.MemberID
                }, cancel));
            if (form.Json(parsed, disarmed) is { } json) terminal.Text.WriteLine(json);
            else Print(disarmed);
        });
        return new Command("alarm", """
            Lists and disarms alarms.

            NOSPACE: the store is full and accepts only deletions. CORRUPT: the nodes'
            data has diverged, and the store rejects writes.
            """)
        {
            KvCommands.Over<AlarmResponse>(new Command("list", "Lists the active alarms."), terminal, Alarms,
                _ => (new AlarmRequest(), Print)),
                disarm,
        };

        void Print(AlarmResponse response)
        {
            foreach (var alarm in response.Alarms)
                terminal.Text.WriteLine($"memberID:{alarm.MemberID} alarm:{alarm.Alarm.ToString().ToUpperInvariant()} ");
        }
    }

    private const string Alarms = "/v3/maintenance/alarm";
}
