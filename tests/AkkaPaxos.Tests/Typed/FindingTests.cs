using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Scans, watches and deletion at one replica.</summary>
public sealed class FindingTests : IDisposable
{
    public sealed record Write(string Text) : ICommand;

    public sealed record WriteLater : ICommand;

    public sealed record Erase(bool Throws = false) : ICommand;

    public sealed record Read : IQuery<string>;

    public sealed record Erased;

    public class Note : ReplicatedEntity
    {
        public Note() : base(version: 2)
        {
            var lines = Queue<string>("lines");
            Emits<Erased>();
            Command<Write>((write, _) => lines.Enqueue(write.Text));
            Command<WriteLater>((_, context) => context.Schedule($"{context.Slot}", TimeSpan.FromHours(1), new Write("later")));
            Command<Erase>((erase, context) =>
            {
                context.Emit(new Erased());
                context.DeleteEntity();
                if (erase.Throws) throw new InvalidOperationException();
            });
            Query<Read, string>(_ => string.Concat(lines));
        }
    }

    public sealed class NoteOnDisk : Note, IStoredOnDisk;

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private Driver<Note> _driver = new(new Note());

    public void Dispose()
    {
        (_driver.Raw as IDisposable)?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void UseDisk() => ((IDurableStateMachine)(_driver = new(new NoteOnDisk())).Raw).Open(_folder);

    private void Submit(string id, ICommand command, CommandOptions? options = null)
    {
        _driver.Entity = id;
        _driver.Submit(command, options);
    }

    private Calls.Reply Ask(Calls.Call call, bool hasQuery = true)
    {
        if (hasQuery) call.MergeFrom(new CallCodec(_driver.Machine.Contract).Query(new Read()));
        call.Groups = 1;
        return _driver.Parse(_driver.Raw.Query(call.ToByteArray(), _driver.At));
    }

    private List<string> ListIds(string prefix = "")
    {
        List<string> ids = [];
        while (true)
        {
            var page = Ask(new() { Scan = new() { Prefix = prefix, After = ids.LastOrDefault("") } }, hasQuery: false).Page;
            Assert.InRange(page.Entries.Count, 0, 1024);
            ids.AddRange(page.Entries.Select(entry => entry.Entity));
            if (!page.HasMore) return ids;
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_scan_lists_each_entity_with_values_or_timers_once(bool onDisk)
    {
        if (onDisk) UseDisk();
        string[] ids = ["a", "a\0", "a\u0002", "ab", .. Enumerable.Range(1000, 1100).Select(n => $"b/{n}"), "\uFF21", "😀", "😁"];
        for (var i = 0; i < ids.Length; i++)
        {
            if (i % 3 != 1) Submit(ids[i], new Write("x"));
            if (i % 3 != 2) Submit(ids[i], new WriteLater());
        }
        foreach (var prefix in new[] { "", "a", "a\0", "b/", "b/20", "c" })
            Assert.Equal(ids.Where(id => id.StartsWith(prefix, StringComparison.Ordinal)), ListIds(prefix));
    }

    [Fact]
    public void A_large_result_ends_its_page()
    {
        Submit("a", new Write(new string('x', 300_000)));
        Submit("b", new Write("x"));
        var page = Ask(new() { Scan = new() }).Page;
        Assert.Equal(("a", true), (Assert.Single(page.Entries).Entity, page.HasMore));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Deletion_removes_values_and_timers_and_keeps_effects_and_idempotency_keys(bool onDisk)
    {
        if (onDisk) UseDisk();
        var once = new CommandOptions { IdempotencyKey = "key" };
        foreach (var id in new[] { "a", "ab" })
        {
            Submit(id, new Write("x"), once);
            Submit(id, new WriteLater());
            Submit(id, new WriteLater());
        }
        var checksum = _driver.Raw.Checksum;
        Assert.Throws<InvalidOperationException>(() => Submit("a", new Erase(Throws: true)));
        Assert.Equal(checksum, _driver.Raw.Checksum);

        Submit("a", new Erase());
        Submit("a", new Write("x"), once);
        Assert.Equal("ab", Assert.Single(ListIds()));
        Assert.Equal(2, _driver.TimersDueIn(TimeSpan.FromDays(1)).Length);
        Assert.Equal(1, _driver.Machine.Executor.Outbox.Effects.Totals.Pending);
        Submit("a", new Write("y"));
        Assert.Equal("y", _driver.Query(new Read()));
    }

    [Fact]
    public void Only_entities_can_be_deleted() =>
        Assert.Throws<InvalidOperationException>(() => new Driver<Open>(new Open()).Run(context => context.DeleteEntity()));

    [Fact]
    public void A_watch_reruns_only_if_its_entity_may_have_changed()
    {
        var watch = new Calls.Call { Entity = "a", Watch = new() };
        Assert.True(Rerun());
        Submit("b", new Write("x"));
        Assert.False(Rerun());
        Submit("a", new Write("x"));
        Assert.Equal((true, false), (Rerun(), Rerun()));

        _driver.At = _driver.At with { Slot = _driver.At.Slot + 1 };
        _driver.Upgrade(2);
        Assert.Equal((true, false), (Rerun(), Rerun()));

        Submit("a", new Write("y"));
        _driver = _driver.RestoredInto(new Note()); // a replica that has not seen the command
        Assert.Equal((true, false), (Rerun(), Rerun()));

        bool Rerun()
        {
            var reply = CallCodec.Succeeded(Ask(watch.Clone()));
            watch.Watch = reply.Watch;
            return !reply.IsUnchanged;
        }
    }
}
