using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using static AkkaPaxos.Tests.Typed.TypedNodeTests;

namespace AkkaPaxos.Tests.Backup;

public sealed class CustomRoleRestoreTests : RestoreTestBase
{
    public sealed class Tally(RoleContext context) : JournaledRole(context, "tally")
    {
        protected override void OnCommand(object message) => Unhandled(message);

        protected override void OnRecover(object message)
        {
            if (message is RecoveryCompleted) ReportRecovered();
        }
    }

    public sealed class Slotless(RoleContext context) : Replica(context), ISlotlessReplica;

    [ProtocolVariant("mine")]
    public sealed class Marked(RoleContext context) : Replica(context);

    private Config With(string name, string role, Type type) => ConfigurationFactory.ParseString($"""
        akkapaxos.roles = [acceptor, leader, snapshotter, replica, fetcher, admission{(role == "replica" ? "" : $", {role}")}]
        akkapaxos.role.{role} = "{type.FullName}, AkkaPaxos.Tests"
        """).WithFallback(Cluster(name, 1, Group<ListMachine>("a"))[0]);

    [Fact]
    public async Task Restore_and_recovery_name_the_journals_that_they_leave_behind()
    {
        var node = Start(With("old", "tally", typeof(Tally)));
        await Add(node, "a", "apple");
        await PaxosBackup.SaveToFileAsync(node, BackupPath, cancellationToken: Soon);
        await Kill(node);

        RestoreResult[] results =
        [
            await PaxosBackup.RestoreAsync(BackupPath, With("restored", "tally", typeof(Tally))),
            await PaxosBackup.RecoverAsync(Data("old-1"), With("recovered", "tally", typeof(Tally))),
        ];

        Assert.All(results, result => Assert.Contains("custom roles are not carried over: tally;", Assert.Single(result.Warnings)));
    }

    [Fact]
    public async Task The_disk_of_a_marked_variant_is_not_recovered()
    {
        var node = Start(With("old", "replica", typeof(Marked)));
        await Add(node, "a", "apple");
        await Kill(node);

        Assert.Contains("written by the protocol variant mine",
            await Refusal(PaxosBackup.RecoverAsync(Data("old-1"), Cluster("new", 1, Group<ListMachine>("a"))[0])));
    }

    [Fact]
    public async Task A_slotless_replica_is_refused_before_anything_is_read()
    {
        var config = With("new", "replica", typeof(Slotless));
        Assert.Contains("Slotless has no snapshots",
            (await Assert.ThrowsAsync<BackupException>(() => PaxosBackup.RestoreAsync(BackupPath, config))).Message);
    }
}
