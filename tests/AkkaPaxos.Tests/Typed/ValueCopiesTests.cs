using System.Collections.Immutable;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

public sealed class ValueCopiesTests
{
    private readonly Driver<Open> _group = new(new Open(version: 2));
    private readonly ReplicatedMap<int, Order> _orders;
    private readonly ReplicatedQueue<Order> _archive;
    private readonly ReplicatedValue<(int Count, List<int> Items)> _pair;

    public ValueCopiesTests()
    {
        _orders = _group.Machine.Map<int, Order>("orders");
        _archive = _group.Machine.Queue<Order>("archive");
        _pair = _group.Machine.Value<(int, List<int>)>("pair");
        _group.Machine.OnUpgrade(2, _ => _orders[1].Pay());
        _group.Run(_ =>
        {
            _orders[1] = new();
            _archive.Enqueue(new());
            _pair.Value = (1, [2, 1]);
        });
    }

    public sealed record Order
    {
        public int Payments { get; set; }

        [Since(2)]
        public string? Note { get; set; }

        public Order Pay()
        {
            Payments++;
            return this;
        }
    }

    [Theory, InlineData(0), InlineData(3000)]
    public void A_changed_copy_may_be_replaced_by_a_new_object_that_equals_the_old_value(int laterWrites)
    {
        _group.Run(_ =>
        {
            var items = _pair.Value.Items;
            items.Add(0);
            _pair.Value = (1, [.. items.OrderDescending().Take(2)]);
            _orders[1].Pay();
            _orders[1] = new();
            for (var i = 0; i < laterWrites; i++) _orders[2 + i] = new();
        });

        _group.Look(_ => Assert.Equal([2, 1], _pair.Value.Items));
    }

    [Theory]
    [InlineData("read after replacing")]
    [InlineData("read"), InlineData("stored"), InlineData("changed again"), InlineData("other key"), InlineData("other copy")]
    [InlineData("enumerated"), InlineData("peeked"), InlineData("part"), InlineData("other collection"), InlineData("before many")]
    public void A_change_that_would_be_lost_fails_its_command(string mistake)
    {
        var checksum = _group.Raw.Checksum;

        var failure = Assert.Throws<InvalidOperationException>(() => _group.Run(_ =>
        {
            switch (mistake)
            {
                case "read": _orders[1].Pay(); break;
                case "read after replacing":
                    _orders[1] = new();
                    _orders[1].Pay();
                    break;
                case "stored": (_orders[2] = new()).Pay(); break;
                case "changed again": (_orders[1] = _orders[1].Pay()).Pay(); break;
                case "other key": _orders[_orders[1].Pay().Payments + 1] = new(); break;
                case "other copy":
                    _orders[1].Pay().Pay();
                    _orders[1] = _orders[1].Pay();
                    break;
                case "enumerated": _orders.Values.ToList().ForEach(order => order.Pay()); break;
                case "peeked": _archive.First().Pay(); break;
                case "part": _pair.Value.Items.Sort(); break;
                case "other collection":
                    _orders[1].Pay();
                    _archive.DiscardCopies();
                    break;
                default:
                    _orders[1].Pay();
                    for (var i = 2; i < 3000; i++) _orders[i] = new();
                    break;
            }
        }));

        Assert.EndsWith(ValueCopies.Remedy, failure.Message);
        Assert.Equal(checksum, _group.Raw.Checksum);
    }

    [Theory]
    [InlineData("assigned"), InlineData("unchanged"), InlineData("changed back"), InlineData("replaced"), InlineData("removed")]
    [InlineData("template"), InlineData("dequeued"), InlineData("scratch"), InlineData("struct"), InlineData("twice"), InlineData("many")]
    public void A_change_that_is_stored_or_meant_to_be_dropped_succeeds(string use)
    {
        _group.Run(_ =>
        {
            var order = _orders[1];
            switch (use)
            {
                case "assigned": _orders[1] = order.Pay(); break;
                case "changed back": order.Pay().Payments = 0; break;
                case "replaced": _orders[1] = order.Pay() with { Payments = 7 }; break;
                case "removed": _orders.Remove(order.Pay().Payments); break;
                case "template":
                    _orders[2] = order.Pay();
                    _archive.Enqueue(order.Pay());
                    break;
                case "dequeued": Assert.Equal(1, _archive.TryDequeue(out var first) ? first.Pay().Payments : 0); break;
                case "scratch":
                    _orders.DiscardCopies();
                    order.Pay();
                    break;
                case "struct":
                    var pair = _pair.Value;
                    pair.Items.Sort();
                    _pair.Value = pair;
                    break;
                case "twice":
                    order.Pay();
                    _orders[1] = _orders[1].Pay();
                    break;
                case "many":
                    order.Pay();
                    for (var i = 2; i < 3000; i++) _orders[i] = new();
                    _orders[1] = order;
                    break;
            }
        });

        Assert.False(_group.WasRejected);
    }

    [Fact]
    public void The_failure_names_the_value_and_also_stops_an_upgrade() =>
        Assert.Contains("the value in collection \"orders\" at key 1", Assert.ThrowsAny<Exception>(() => _group.Upgrade(2)).Message);

    [Fact]
    public void Reading_a_value_of_an_earlier_version_is_no_change()
    {
        _group.At = _group.At with { Version = 2 };
        _group.Run(_ => Assert.Null(_orders[1].Note));
        Assert.Throws<InvalidOperationException>(() => _group.Run(_ => _orders[1].Note = "lost"));
    }

    [Fact]
    public void Queries_and_logs_of_revision_5_may_change_copies()
    {
        _group.Look(_ => _orders[1].Pay());
        _group.At = _group.At with { Revision = Revisions.Retention };
        _group.Run(_ => _orders[1].Pay());
        _group.Look(_ => Assert.Equal(0, _orders[1].Payments));
    }

    private record Frozen(string Name, decimal? Sum, (Guid, DateTimeOffset) Pair, ImmutableArray<Frozen> Parts, IReadOnlyList<int> Numbers);

    private closed record Shape;

    private sealed record Polygon(int[] Corners) : Shape;

    private union Either(Frozen, int);

    private union Any(Order, int);

    [Fact]
    public void Only_values_that_can_change_are_watched()
    {
        Frozen frozen = new("", 1, default, [], []);
        Assert.True(ImmutableTypes.Includes(frozen) && ImmutableTypes.Includes(1) && ImmutableTypes.Includes<Either>(frozen));
        Assert.False(ImmutableTypes.Includes(new Order()) || ImmutableTypes.Includes<Shape>(new Polygon([]))
            || ImmutableTypes.Includes<Any>(1) || ImmutableTypes.Includes<ImmutableList<Order>>([]) || ImmutableTypes.Includes<int[]>([]));
    }
}
