using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Two releases of one entity, which must agree byte for byte until the upgrade.</summary>
public sealed class VersionTests
{
    private sealed class Release1 : ReplicatedEntity
    {
        public sealed record Person(string Name, int Age);

        public sealed record Save(Person Person) : ICommand<Person>;

        public Release1()
        {
            var person = Value<Person>("person");
            Command<Save, Person>((save, _) => person.Value = save.Person);
        }
    }

    private sealed class Release2 : ReplicatedEntity
    {
        public sealed record Customer([Until(2)] int Age, string Name, [Since(2)] int Born = -1)
        {
            [Since(2)]
            public string[] Tags { get; init; } = ["none"];
        }

        public sealed record Save(Customer Person) : ICommand<Customer>;

        [Since(2)]
        public sealed record Forget : ICommand;

        public sealed record Get : IQuery<Customer?>;

        public Release2() : base(version: 2)
        {
            var person = Value<Customer>("person");
            Command<Save, Customer>((save, _) => person.Value = save.Person);
            Command<Forget>((_, _) => person.Clear());
            Query<Get, Customer?>(_ => person.Value);
            OnUpgrade(2, context => person.Value = person.Value!.Age < 0 ? throw new InvalidDataException("negative age")
                : person.Value with { Born = context.Time.Year - person.Value.Age });
        }
    }

    private sealed record Unmarked(string Name, int Age, string? Note);

    private readonly Driver<Release1> _old = new(new Release1()) { Entity = "ann" };
    private readonly Driver<Release2> _new = new(new Release2()) { Entity = "ann" };

    private static ulong ContractOf(IHasContract machine, int version) => machine.ContractAt(version);

    [Fact]
    public void Both_releases_agree_until_the_upgrade()
    {
        byte[][] operations =
        [
            _old.Encode(new Release1.Save(new("Ann", 30))),
            _new.Encode(new Release2.Save(new(31, "Ann", 1999))),
        ];
        foreach (var operation in operations)
        {
            Assert.Equal(_old.Apply(operation).ToArray(), _new.Apply(operation).ToArray());
            Assert.Equal(_old.Snapshot(), _new.Snapshot());
        }
        var read = _new.Query(new Release2.Get())!;
        Assert.Equal((31, -1, "none"), (read.Age, read.Born, read.Tags.Single()));
        Assert.Equal(ContractOf(_old.Machine, 1), ContractOf(_new.Machine, 1));
        Assert.NotEqual(ContractOf(_new.Machine, 1), ContractOf(_new.Machine, 2));
    }

    [Fact]
    public void A_new_command_is_refused_until_the_upgrade()
    {
        Assert.Contains("needs version 2", Assert.Throws<CommandRefusedException>(() => _new.Submit(new Release2.Forget())).Message);
        _old.Apply(_new.Encode(new Release2.Forget())); // it is in the log of nodes that do not know it
        Assert.True(_old.WasRejected);
        _new.Upgrade(2);
        _new.Submit(new Release2.Forget());
    }

    [Fact]
    public void The_upgrade_step_runs_once_for_each_entity()
    {
        string[] ids = ["a", "a\0", "a\u0002", "ab", "b"];
        foreach (var id in ids)
        {
            _old.Entity = id;
            _old.Submit(new Release1.Save(new(id, 30)));
        }
        var upgraded = _old.RestoredInto(new Release2());
        upgraded.Upgrade(2);
        foreach (var id in ids)
        {
            upgraded.Entity = id;
            var read = upgraded.Query(new Release2.Get())!;
            Assert.Equal((id, 2000, 0), (read.Name, read.Born, read.Age));
        }
    }

    [Fact]
    public void An_upgrade_that_throws_is_rolled_back_for_every_entity()
    {
        _old.Submit(new Release1.Save(new("Ann", 30)));
        _old.Entity = "bob";
        _old.Submit(new Release1.Save(new("Bob", -1)));
        var upgraded = _old.RestoredInto(new Release2());
        Assert.Equal("the upgrade to version 2 threw InvalidDataException for entity \"bob\": negative age",
            Assert.Throws<UpgradeRolledBackException>(() => upgraded.Upgrade(2)).Message);
        Assert.Equal(_old.Snapshot(), upgraded.Snapshot());
    }

    [Fact]
    public void An_unmarked_property_changes_the_contract()
    {
        var (before, after) = (new Open(), new Open());
        before.Value<Release1.Person>("person");
        after.Value<Unmarked>("person");
        Assert.NotEqual(ContractOf(before, 1), ContractOf(after, 1));
    }

    [Fact]
    public void A_mark_above_the_declared_version_is_refused() => Assert.Contains("raise the version",
        Assert.Throws<ArgumentException>(() => new Open().Value<List<Release2.Customer>>("people")).Message);

    [Fact]
    public void A_new_collection_is_read_only_until_its_version()
    {
        var driver = new Driver<Open>(new Open(version: 2));
        var added = driver.Machine.Value<int>("added", since: 2);
        Assert.Contains("does not exist at", Assert.Throws<InvalidOperationException>(() => driver.Run(_ => added.Value = 1)).Message);
        Assert.Equal(ContractOf(new Open(), 1), ContractOf(driver.Machine, 1));
    }
}
