using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Release 2 replaces cents by amounts, and release 3 deletes the cents. Stored work is read as written, or waits (U3).</summary>
public sealed class WorkFormatTests
{
    [WireName("Sum")]
    public sealed record Sum2([Until(2)] int Cents = 0, [Since(2)] decimal Amount = 0);

    [WireName("Sum")]
    public sealed record Sum3([Since(2)] decimal Amount);

    [WireName("Charge")]
    public sealed record Charge<T> : ICommand<T>;

    public sealed record Charged : ICommand;

    [WireName("Wallet")]
    private sealed class Wallet<T> : Open
    {
        public Wallet(T receipt) : base(2) => Reply<Charge<T>, T>(receipt);
    }

    [WireName("Invoice")]
    private sealed class Invoice<T> : Open where T : notnull
    {
        public Invoice(WorkFormatTests test, int version = 2) : base(version)
        {
            Sends<Wallet<T>, Charge<T>>();
            Emits<T>(new() { MaxAttempts = 1 }, _ => new Charged());
            Handle<Charged>((_, context) => test._read.Add(test._isFrozen ? throw new FormatException() : context.GetReply<T>()));
            OnRun = context => context.Send<Wallet<T>>(new Charge<T>(), onReply: new Charged());
        }
    }

    private readonly List<object> _read = [];
    private readonly LocalOutbox _invoices;
    private readonly LocalOutbox _wallets;
    private bool _isFrozen;

    public WorkFormatTests()
    {
        List<LocalOutbox> service = [];
        service.Add(_invoices = new("invoices", new Invoice<Sum2>(this), service));
        service.Add(_wallets = new("wallets", new Wallet<Sum2>(new(1250, 12.5m)), service));
    }

    [Fact]
    public async Task A_new_result_waits_for_the_senders_upgrade_but_not_for_a_later_one()
    {
        await BillAsync();
        _wallets.Driver.Upgrade(2);
        await BillAsync();
        Assert.Equal([new Sum2(Cents: 1250)], _read);
        Assert.Contains("waits until group invoices has version 2", _invoices.Status.Batches[0].State.WaitsFor);

        _invoices.Driver.Upgrade(2);
        await _invoices.DeliverAsync();
        Deploy(_invoices, new Invoice<Sum2>(this, version: 3));
        await BillAsync();
        Assert.Equal([new Sum2(Cents: 1250), new Sum2(Amount: 12.5m), new Sum2(Amount: 12.5m)], _read);
    }

    [Fact]
    public async Task A_parked_reply_is_retried_only_by_a_release_that_has_its_properties()
    {
        _isFrozen = true;
        await BillAsync();
        _isFrozen = false;
        Deploy(new Sum3(12.5m));
        Assert.Contains("$.Cents", (await Assert.ThrowsAsync<CommandRefusedException>(_invoices.RetryParkedAsync)).Message);
        Deploy(new Sum2());
        await _invoices.RetryParkedAsync();
        Assert.Equal([new Sum2(Cents: 1250)], _read);
    }

    [Fact]
    public async Task An_effect_is_neither_run_nor_compensated_by_a_release_that_lacks_its_properties()
    {
        ((Open)_invoices.Driver.Machine).OnRun = context => context.Emit(new Sum2(1250, 12.5m));
        _invoices.Driver.Submit(new Open.Run());
        Deploy(new Sum3(12.5m));
        await _invoices.RunEffectsAsync(Pay);
        Assert.Contains("$.Cents", Assert.Single(_invoices.Parked).Reason.Message);
        Deploy(new Sum2());
        await _invoices.RetryParkedAsync();
        await _invoices.RunEffectsAsync(Pay);
        Assert.Equal([new Sum2(Cents: 1250)], _read);

        Task<ICommand?> Pay(object effect, EffectContext context)
        {
            _read.Add(effect);
            return Task.FromResult<ICommand?>(null);
        }
    }

    private Task BillAsync()
    {
        _invoices.Driver.Submit(new Open.Run());
        return _invoices.DeliverAsync();
    }

    private void Deploy<T>(T receipt) where T : notnull
    {
        _invoices.Driver.Upgrade(2);
        _wallets.Driver.Upgrade(2);
        Deploy(_invoices, new Invoice<T>(this));
        Deploy(_wallets, new Wallet<T>(receipt));
    }

    private static void Deploy(LocalOutbox group, ReplicatedStateMachine release) => group.Driver = group.Driver.RestoredInto(release);
}
