using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Reading and exporting stored rows without their classes.</summary>
public sealed class InspectionTests
{
    public enum Color { Red, Green }

    [JsonDerivedType(typeof(Circle), "circle")]
    public abstract record Shape;

    public sealed record Circle(Color Fill, int Radius, Shape? Inner) : Shape;

    public sealed record Drawing(Color? Border, List<Shape> Shapes, Dictionary<string, Color> Layers, long Id);

    public sealed record Add(int Count) : ICommand;

    public sealed record Give(int Count) : ICommand;

    public sealed class Basket : ReplicatedEntity
    {
        public Basket()
        {
            var (items, last, seen) = (Map<int, bool>("items"), Value<int?>("last"), Queue<int>("seen"));
            Sends<Basket, Add>();
            Command<Give>((give, context) => context.Send<Basket>("b", new Add(give.Count)));
            Command<Add>((add, _) =>
            {
                ArgumentOutOfRangeException.ThrowIfNegative(add.Count);
                for (var i = 0; i < add.Count; i++) items[i] = true;
                last.Value = add.Count > 0 ? add.Count : null;
                if (add.Count > 0) seen.Enqueue(add.Count);
            });
        }
    }

    [Fact]
    public void Keys_of_every_shape_and_enums_at_any_depth_are_decoded()
    {
        var driver = new Driver<Open>(new Open());
        var map = driver.Machine.Map<(string, (Color, long), ulong, Guid, DateOnly, DateTimeOffset), Drawing>("m");
        driver.Run(_ => map[("a\0)", (Color.Green, -1), ulong.MaxValue, Guid.Empty, new(2030, 1, 2), DateTimeOffset.UnixEpoch)] =
            new(Color.Red, [new Circle(Color.Green, 1, new Circle(Color.Red, 0, null))],
                new() { ["top"] = Color.Green, ["odd"] = (Color)7 }, long.MaxValue));
        Assert.Equal("""
            {"type":"t","collection":"m",
            "key":["a\u0000)",["Green",-1],18446744073709551615,"00000000-0000-0000-0000-000000000000","2030-01-02",
            "1970-01-01T00:00:00+00:00"],
            "value":{"Border":"Red","Id":9223372036854775807,"Layers":{"top":"Green","odd":7},
            "Shapes":[{"$type":"circle","Fill":"Green","Inner":{"$type":"circle","Fill":"Red","Inner":null,"Radius":0},"Radius":1}]}}
            """.ReplaceLineEndings(""), Assert.Single(Export(driver.Snapshot())));
    }

    [Fact]
    public void An_entity_is_one_line_even_if_it_spans_snapshot_parts()
    {
        var driver = new Driver<Basket>(new Basket());
        foreach (var (id, count) in new[] { ("a", 1), ("b", 5000), ("c", 0) })
        {
            driver.Entity = id;
            driver.Submit(new Add(count));
        }
        Assert.True(driver.Snapshot().Length > 2);
        Assert.Collection(Export(driver.Snapshot()),
            a => Assert.Equal("""{"type":"t","id":"a","state":{"items":[{"key":0,"value":true}],"last":1,"seen":[1]}}""", a),
            b => Assert.Equal(5000, JsonNode.Parse(b)!["state"]!["items"]!.AsArray().Count),
            c => Assert.Equal("""{"type":"t","id":"c","state":{"last":null}}""", c));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Deleted_rows_that_wait_for_the_sweep_are_neither_shown_nor_exported(bool onDisk)
    {
        var (driver, folder) = (new Driver<Open>(onDisk ? new OpenOnDisk() : new Open()), Directory.CreateTempSubdirectory("akkapaxos-"));
        var (files, map) = (driver.Raw as IDurableStateMachine, driver.Machine.Map<int, int>("m"));
        files?.Open(folder.FullName);
        driver.Run(_ => Enumerable.Range(0, 500).ToList().ForEach(key => map[key] = 1));
        var whole = Inspect(driver, []);
        Assert.Equal((500, 10, true), (whole.Count, whole.Items.Count, whole.HasMore));
        Assert.InRange(whole.Bytes, driver.Machine.Store.Bytes - 200, driver.Machine.Store.Bytes);
        Assert.Empty(Inspect(driver, [0xff, 0]).Items); // a cursor may be any bytes
        Assert.Equal(10, Inspect(driver, [0, 0xff]).Items.Count);

        driver.Run(_ => map.Clear());
        driver.Run(_ => map[250] = 2);
        Assert.True(driver.Machine.Store.Deleted.HasAny);
        Assert.Equal("2", Assert.Single(Inspect(driver, []).Items).Value.ToStringUtf8());
        files?.Checkpoint("replica"u8.ToArray());
        Assert.Equal(["""{"type":"t","collection":"m","key":250,"value":2}"""], Export(driver.Snapshot()));
        (files as IDisposable)?.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_message_that_was_executed_but_not_settled_is_not_exported_as_pending()
    {
        List<LocalOutbox> service = [];
        var group = new LocalOutbox("t-1", new Basket(), service) { Driver = { Entity = "a" } };
        service.Add(group);
        group.Driver.Submit(new Give(1));
        group.Driver.Submit(new Give(-1));
        Assert.Equal(["pending", "pending"], States(hasReceiver: true));
        group.BeforeSubmit = call => group.IsDown = call.OutboxChange?.Settlements.Count > 0;
        await Record.ExceptionAsync(() => group.DeliverAsync());
        group.Driver.Submit(new Give(2));
        Assert.Equal(["delivered", "failed", "pending"], States(hasReceiver: true));
        Assert.Equal(["unknown", "unknown", "unknown"], States(hasReceiver: false));

        IEnumerable<string> States(bool hasReceiver)
        {
            var (inboxes, snapshot) = (new SavedInboxes(), group.Driver.Snapshot());
            if (hasReceiver) inboxes.Add(nameof(Basket), 0, snapshot.Select(part => (ReadOnlyMemory<byte>)part));
            return Export(snapshot, inboxes).Select(line => (string?)JsonNode.Parse(line)!["work"]?["state"]).OfType<string>();
        }
    }

    [Fact]
    public void A_page_is_bounded_by_the_bytes_that_it_reads_and_not_by_those_that_it_shows()
    {
        var driver = new Driver<Open>(new Open());
        var queue = driver.Machine.Queue<string>("q");
        for (var i = 0; i < 5; i++) driver.Run(_ => queue.Enqueue(new string('x', 200_000)));
        var page = Inspect(driver, []);
        Assert.Equal((2, true, 99, 200_002), (page.Items.Count, page.HasMore, page.Items[0].Value.Length, page.Items[0].Size));
    }

    [Fact]
    public void A_value_that_is_too_deep_to_embed_is_text()
    {
        var deep = new string('[', 60) + new string(']', 60);
        Assert.Equal(deep, ShownValue.Of(Encoding.UTF8.GetBytes(deep), deep.Length, isJson: true).Text);
    }

    private static Calls.CollectionPage Inspect(Driver<Open> driver, byte[] cursor)
    {
        var request = new Calls.Inspect { State = new() { MaxValueBytes = 99 }, Limit = 10, Cursor = ByteString.CopyFrom(cursor) };
        return driver.Parse(driver.Raw.Query(new Calls.Call { Inspect = request }.ToByteArray())).Inspection.Collections.Single();
    }

    private static string[] Export(byte[][] snapshot, SavedInboxes? inboxes = null)
    {
        var output = new MemoryStream();
        using var export = new EntityExport(output) { Inboxes = inboxes };
        export.Write("t", "t-1", snapshot.Select(part => (ReadOnlyMemory<byte>)part));
        return Encoding.UTF8.GetString(output.ToArray()).Split('\n')[..^1];
    }
}
