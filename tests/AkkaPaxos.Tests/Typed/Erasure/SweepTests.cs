using System.Text;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Deed = AkkaPaxos.Tests.Typed.Erasure.Person.Deed;

namespace AkkaPaxos.Tests.Typed.Erasure;

/// <summary>What the sweep of a typed group removes, names, and must leave.</summary>
public sealed class SweepTests
{
    private const string Type = nameof(Client), Ann = "ann@example.org";

    private readonly LocalService _service = new();

    public sealed record Remind([Until(2)] string? Address = null) : ICommand;

    public sealed record Brittle(int Number, [Until(2)] string? Address = null)
    {
        public int Number { get; } = Legacy.IsBroken.Value ? throw new FormatException("broken") : Number;
    }

    private LocalOutbox Group => _service[Type][0];

    private bool Has(string text) =>
        _service.Groups.SelectMany(group => group.Driver.Snapshot()).Any(part => Encoding.Latin1.GetString(part).Contains(text));

    [Theory]
    [InlineData(Revisions.Outcomes)]
    [InlineData(Revisions.Latest)]
    public async Task A_late_success_is_still_parked_after_its_entity_was_erased_and_regrouped(int revision)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        _service.Add(Type, () => new Client(), 1);
        Group.Driver.At = Group.Driver.At with { Revision = revision };
        _service.Submit(Type, Ann, new Person.Act(Deed.Call));
        var outcome = new TaskCompletionSource<ICommand?>();
        await new AkkaPaxos.Typed.EffectRunner(Group, Group.NewNode((_, _) => outcome.Task), () => { }).PollAsync(default);
        Group.LastTimeout.Cancel();
        Assert.Equal(0, Group.Status.EffectTotals.Pending);
        Assert.Equal(revision < Revisions.Erasure, Has(Ann));

        Group.Driver.At = Group.Driver.At with { Revision = Revisions.Latest };
        Assert.Empty(await _service.SweepAsync(Group, new()));
        Assert.False(Has(Ann));
        var old = Group;
        _service.Regroup(Type, 5);
        outcome.SetResult(new Person.Note("late"));

        Assert.Empty(old.Parked);
        Assert.Single(_service.Groups.SelectMany(group => group.Parked));
    }

    [Fact]
    public async Task A_handler_that_outlives_its_timeout_is_pending_until_it_ends()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        _service.Add(Type, () => new Client(), 1);
        _service.Submit(Type, Ann, new Person.Act(Deed.Call));
        var outcome = new TaskCompletionSource<ICommand?>();
        var node = Group.NewNode((_, _) => outcome.Task);
        var sweeper = new AkkaPaxos.Typed.StateSweeper(Group, () => 0, _ => []) { Effects = node };
        await new AkkaPaxos.Typed.EffectRunner(Group, node, () => { }).PollAsync(default);
        Group.LastTimeout.Cancel();

        Assert.False(await sweeper.IsQuietAsync(TimeSpan.Zero, default));
        Assert.Contains("still runs after its timeout", await sweeper.FindPendingWorkAsync(Group.Driver.At.Time));
        Assert.Null(await sweeper.FindPendingWorkAsync(Group.Driver.At.Time.AddMinutes(-1))); // the effect is later than that erasure

        outcome.SetException(new FormatException());
        Assert.Null(await sweeper.FindPendingWorkAsync(Group.Driver.At.Time));
    }

    [Fact]
    public async Task A_removed_property_is_named_until_it_is_dropped_on_request_also_across_a_regrouping()
    {
        _service.Add(Type, () => new Client(), 1);
        _service.Submit(Type, Ann, new Person.Act(Deed.Write, Number: 2500)); // more than one step
        var books = _service.Query(Type, Ann, new Person.GetBooks());
        Assert.Empty(await _service.SweepAsync(Group, new() { DropsRemovedProperties = true }));
        Group.Driver.Upgrade(2);

        Assert.Contains("collection \"profile\" may still have the removed Document; pass --drop-removed",
            await _service.SweepAsync(Group, new()));
        Assert.True(Has(Person.Passport));
        Assert.Empty(await _service.SweepAsync(Group, new() { DropsRemovedProperties = true }));
        _service.Regroup(Type, 1);

        Assert.Empty(await _service.SweepAsync(Group, new()));
        Assert.False(Has(Person.Passport));
        Assert.Equal(books, _service.Query(Type, Ann, new Person.GetBooks()));
    }

    [Fact]
    public async Task The_results_for_an_unknown_sender_stay_unless_its_data_is_confirmed_destroyed()
    {
        _service.Add(Type, () => new Client(), 1);
        _service.Add(nameof(Survey), () => new Survey(), 1);
        _service.Submit(nameof(Survey), "spring", new Person.Act(Deed.Ask, Ann));
        await _service.DeliverAsync();
        _service.Groups.RemoveAt(1);

        var problem = Assert.Single(await _service.SweepAsync(Group, new() { Destroyed = ["Other"] }, isDropKnown: false));
        Assert.EndsWith("pass --destroyed Survey", problem);
        Assert.True(Has(Ann));
        Assert.Empty(await _service.SweepAsync(Group, new() { Destroyed = [nameof(Survey)] }, isDropKnown: false));
        Assert.False(Has(Ann));
    }

    [Fact]
    public async Task A_timer_keeps_its_removed_property_and_a_value_that_cannot_be_read_stays()
    {
        _service.Add(Type, () => new Legacy(), 1);
        _service.Submit(Type, "id", new Person.Note(Ann));
        Group.Driver.Upgrade(2);
        var checksum = Group.Driver.Raw.Checksum;

        Legacy.IsBroken.Value = true;
        var findings = await _service.SweepAsync(Group, new() { DropsRemovedProperties = true });

        Assert.Equal("timers with command Remind keep the removed Address until they fire", findings[0]);
        Assert.StartsWith("a value of collection \"value\" of entity \"id\" cannot be encoded again: broken", findings[1]);
        Assert.Equal(checksum, Group.Driver.Raw.Checksum);
        Assert.Contains(await _service.SweepAsync(Group, new()), note => note.EndsWith("pass --drop-removed", StringComparison.Ordinal));
    }

    private sealed class Legacy : ReplicatedEntity
    {
        public static readonly AsyncLocal<bool> IsBroken = new();

        public Legacy() : base(version: 2)
        {
            var value = Value<Brittle>("value");
            Command<Remind>((_, _) => { });
            Command<Person.Note>((note, context) =>
            {
                value.Value = new(1, note.Text);
                context.Schedule("remind", TimeSpan.FromDays(1), new Remind(note.Text));
            });
        }
    }
}
