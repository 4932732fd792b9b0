using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

public sealed class MessageVersionTests
{
    public sealed record Same(int Number) : ICommand;

    public sealed record Optional(int Number, [Until(2)] string? Memo, [Since(2)] Same? Channel = null) : ICommand;

    public sealed record Replaced([Until(2)] int Cents, [Since(2)] int? Amount = null) : ICommand;

    public sealed record Required([Until(2)] string? Memo, [Since(2)] string To = "") : ICommand;

    private sealed class Wallet : Open
    {
        public Wallet() : base(version: 2)
        {
            Add<Same>();
            Add<Optional>();
            Add<Replaced>();
            Add<Required>();
        }

        public List<ICommand> Received { get; } = [];

        private void Add<T>() where T : ICommand
        {
            Sends<Wallet, T>();
            Handle<T>((command, _) => Received.Add(command));
        }
    }

    private readonly Wallet _wallet = new();
    private readonly LocalOutbox _group;

    public MessageVersionTests()
    {
        List<LocalOutbox> service = [];
        service.Add(_group = new("wallets", _wallet, service));
    }

    [Fact]
    public async Task After_an_upgrade_only_a_message_with_a_replaced_property_is_parked()
    {
        Send(new Same(1), new Optional(2, "memo"), new Replaced(3), new Required("memo"));
        _group.Driver.Upgrade(2);
        await _group.DeliverAsync();
        Assert.Equal([new Same(1), new Optional(2, null)], _wallet.Received);
        Assert.Equal(["Replaced", "Required"], _group.Parked.Select(item => item.Id.Name));
    }

    [Fact]
    public async Task A_message_is_converted_only_if_its_receiver_cannot_read_it()
    {
        var rate = _wallet.Value<int>("rate");
        _wallet.ConvertTimers<Same>(2, _ => new Same(0));
        _wallet.ConvertTimers<Replaced>(2, old => old with { Amount = old.Cents / 100 });
        _wallet.ConvertTimers<Required>(2, old => old with { To = $"{rate.Value}" });
        Send(new Replaced(100));
        await _group.DeliverAsync();
        Send(new Same(1), new Replaced(300), new Required("memo"));
        _group.Driver.Upgrade(2);
        await _group.DeliverAsync();
        Assert.Equal([new Replaced(100), new Same(1), new Replaced(0, 3)], _wallet.Received);
        Assert.Contains("OnUpgradeTimer<Required>, using no collections", Assert.Single(_group.Parked).Reason.Message);
    }

    [Fact]
    public async Task Only_a_changed_message_waits_for_its_receivers_upgrade()
    {
        _group.Driver.Upgrade(2);
        Send(new Same(1), new Optional(2, null));
        _group.Driver.At = _group.Driver.At with { Version = 1 };
        await _group.DeliverAsync();
        Assert.Equal([new Same(1)], _wallet.Received);
        Assert.Equal(1, _group.Backlog);
    }

    [Fact]
    public void A_version_that_another_class_has_declared_is_kept() =>
        Assert.Equal(2, MessageVersions.Of(_wallet.Contract, nameof(Same), 2, isOwn: false).Oldest);

    private void Send(params ICommand[] commands)
    {
        _wallet.OnRun = context => Array.ForEach(commands, command => context.Send<Wallet>(command));
        _group.Driver.Submit(new Open.Run());
    }
}
