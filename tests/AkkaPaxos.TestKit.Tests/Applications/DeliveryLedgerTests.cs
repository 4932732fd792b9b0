using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Tests.Applications;

/// <summary>The checks that catch the four mutants of <see cref="ApplicationSimulatorTests"/>, without a simulation.</summary>
public sealed class DeliveryLedgerTests
{
    [Fact]
    public void A_lost_message_stays_pending() => Assert.Matches("^message Second .* has not been executed$", Deliver("First").Pending);

    [Fact]
    public void A_repeated_message_is_reported() =>
        Assert.Matches("^X1: message Second .* more often", Deliver("First", "Second", "Second").Problem);

    [Fact]
    public void A_reordered_message_is_reported() => Assert.Matches("^X1: message Second .* was next$", Deliver("Second", "First").Problem);

    [Fact]
    public void A_backup_in_which_an_unsent_message_was_received_is_reported()
    {
        var ledger = Deliver("First", "Second");
        Assert.Null(ledger.Problem ?? ledger.Pending);
        var cut = ledger.CutAt(new Dictionary<string, int> { ["Sender"] = 1, ["Box"] = ledger.Position });
        Assert.Matches("^X1: message Second .* more often", cut.Problem);
    }

    /// <summary>Sends First and Second, and then receives the named messages.</summary>
    private static DeliveryLedger Deliver(params string[] received)
    {
        var ledger = new DeliveryLedger();
        foreach (var name in (string[])["First", "Second"])
            ledger.OnSent("Sender", "Box", new StoredMessage { Call = new() { Name = name } });
        foreach (var name in received)
            ledger.OnReceived("Box", new() { Receiver = "Box" }, new() { Name = name, Envelope = new() { Source = "Sender@0" } }, true);
        return ledger;
    }
}
