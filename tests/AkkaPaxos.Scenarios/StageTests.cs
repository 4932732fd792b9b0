using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Scenarios;

/// <summary>The playground's stage and its judge.</summary>
public sealed class StageTests
{
    private const string Synod = """
        protocol synod
        clients c1 c2
        proposers p1 p2
        acceptors a1 a2 a3
        learners l1

        """;

    private static string Two(string protocol) => Synod.Replace("protocol synod", $"protocol {protocol}");

    private static IEnumerable<Variable> States(Moment moment) => moment.Nodes.SelectMany(n => n.Roles).SelectMany(r => r.State);

    private static InvariantLamp Broken(Moment moment) => Assert.Single(moment.Invariants, i => i.Problem is not null);

    [Fact]
    public void It_shows_who_is_there_before_anything_happens()
    {
        var moment = new Stage().Play(Synod);

        Assert.Equal(["c1", "c2", "p1", "p2", "a1", "a2", "a3", "l1"], moment.Nodes.Select(n => n.Name));
        Assert.Empty(moment.Messages);
        Assert.All(moment.Invariants, i => Assert.Null(i.Problem));
        Assert.Contains(new Hand("Send to p2", "propose c1 -> p2 ", true), moment.Nodes[0].Roles[0].Hands);
    }

    [Fact]
    public void Each_hand_is_a_line_that_does_what_it_says()
    {
        var stage = new Stage();
        var text = Synod + "propose c1 -> p1 X\n";
        var moment = stage.Play(text);
        // Whatever can be done is done, one thing after the other, until X is chosen.
        for (var i = 0; i < 100 && moment.Messages.Count > 0; i++)
        {
            var before = moment.Messages[0];
            text += before.Hands[0].Line + "\n";
            moment = stage.Play(text);
            Assert.Null(moment.Lines[^1].Problem);
            Assert.DoesNotContain(moment.Messages, m => m.Id == before.Id);
        }
        var chosen = Assert.Single(moment.Chosen);
        Assert.Equal(("X", "1.1"), (chosen.Value, chosen.Ballot));
        foreach (var hand in moment.Nodes.SelectMany(n => n.Hands.Concat(n.Roles.SelectMany(r => r.Hands))).Concat(moment.Hands))
            Assert.Null(new Stage().Play($"{text}{hand.Line}{(hand.TakesValue ? "Y" : "")}\n").Lines[^1].Problem);
    }

    [Theory]
    [InlineData("protocol synod\nclients c1 c2\nproposers p1 p2\nacceptors a1 a2 a3\nlearners l1\nset resend-interval 50ms\n"
        + "propose c1 -> p1 X\nrun until quiet\npropose c2 -> p2 Y\ncrash a1\nadvance 1s\nrun until quiet\nrestart a1")]
    [InlineData("protocol multipaxos\nclients c\nnodes n1 n2 n3\nelect l1\nrun until quiet\npropose c -> r1 V\nrun until quiet\ncrash n1\n"
        + "elect l2\nrun until quiet\npropose c -> r2 W\nrun until quiet\nadvance 300ms\nrun until quiet")]
    public void A_run_that_goes_on_is_the_same_as_one_that_runs_anew(string text)
    {
        var stage = new Stage();
        var lines = text.Split('\n');
        Moment? last = null;
        for (var i = 3; i <= lines.Length; i++)
            if (!lines[i - 1].StartsWith("acceptors") && !lines[i - 1].StartsWith("proposers"))
                last = stage.Play(string.Join('\n', lines[..i]));
        var anew = new Stage().Play(text);

        Assert.Equal(anew.File, last!.File);
        Assert.Equal(anew.Drawing, last.Drawing);
        Assert.Equal(States(anew), States(last));
        Assert.All(anew.Invariants, i => Assert.Null(i.Problem));
        Assert.Empty(ScenarioRun.Of(ScenarioFile.Parse("saved", anew.File)).Problems);
    }

    [Fact]
    public void Two_values_are_chosen_by_the_two_lines_that_chose_them()
    {
        var moment = new Stage().Play(Two("accept-everything")
            + "propose c1 -> p1 X\nrun until quiet\nnote between\npropose c2 -> p2 Y\ndeliver Request\ndeliver p2 -> a1 Accept\n"
            + "deliver p2 -> a2 Accept\nnote after");

        var broken = Broken(moment);
        Assert.Equal("one value", broken.Name);
        Assert.Equal("two values are chosen: X under 1.1 and Y under 1.2", broken.Problem);
        Assert.Equal(["run until quiet", "deliver p2 -> a2 Accept"],
            broken.Lines.Select(n => moment.Lines.Single(l => l.Number == n).Text));
    }

    [Fact]
    public void The_two_choosing_lines_are_named_if_the_lower_ballot_is_chosen_last()
    {
        var moment = new Stage().Play(Two("look-first")
            + "propose c1 -> p1 X\npropose c2 -> p2 Y\ndeliver Request\ndeliver Look\ndeliver Seen\ndeliver p1 -> a1 Accept\n"
            + "deliver p2 -> a2 Accept\ndeliver p2 -> a3 Accept\ndeliver p1 -> a2 Accept");

        Assert.Equal(["deliver p2 -> a3 Accept", "deliver p1 -> a2 Accept"],
            Broken(moment).Lines.Select(n => moment.Lines.Single(l => l.Number == n).Text));
    }

    [Fact]
    public void A_rejected_accept_is_labeled_as_a_rejection()
    {
        var moment = new Stage().Play("protocol multipaxos\nclients c\nnodes n1 n2 n3\nelect l1\nrun until quiet\npropose c -> r1 V\n"
            + "deliver Request\ndeliver Propose\nelect l2\ndeliver l2 -> a3 Prepare\ndeliver l1 -> a1 a3 Accept");

        Assert.Equal(["Accepted(1.1, 1)", "Rejection: Accepted(2.2, 1)"],
            moment.Messages.Select(m => m.Text).Where(text => text.Contains("Accepted")));
    }

    [Fact]
    public void Scouts_and_commanders_are_shown_while_they_run_or_have_messages_in_flight()
    {
        var (stage, text) = (new Stage(), "protocol multipaxos\nclients c\nnodes n1 n2 n3\nhide heartbeats\n");
        string[] After(string commands) =>
        [
            .. from role in stage.Play(text += $"{commands}\n").Nodes.SelectMany(n => n.Roles)
               from child in role.Children
               select $"{role.Name} {child.Kind} {string.Join(' ', child.State.Select(v => v.Value))} {child.Outcome ?? "runs"}",
        ];

        Assert.Equal(["l1 scout 1.1 [] runs"], After("elect l1"));
        Assert.Equal(["l1 scout 1.1 [a2] runs"], After("deliver Prepare\ndeliver a2 -> l1 Promise"));
        Assert.Equal(["l1 scout 1.1 [a1; a2] adopted"], After("deliver a1 -> l1 Promise"));
        Assert.Empty(After("run until quiet"));
        Assert.Equal(["l1 commander 1.1 1 V [] runs"], After("propose c -> r1 V\ndeliver Request\ndeliver Propose\ndrop all"));
        Assert.Equal(["l1 commander 1.1 1 V [] runs", "l2 scout 2.2 [] runs"], After("advance 200ms\nelect l2"));
        Assert.Equal(["l1 commander 1.1 1 V [] stopped"], After("deliver Prepare\ndeliver Promise"));
        Assert.Equal(["l3 scout 3.3 [] crashed"], After("run until quiet\nelect l3\ncrash n3"));
    }

    [Fact]
    public void An_acceptor_that_lost_its_disk_breaks_its_promise()
    {
        var moment = new Stage().Play(Synod
            + "elect p2\ndeliver p2 -> a1 Prepare\ncrash a1\nlose-disk a1\nrestart a1\nelect p1\ndeliver p1 -> a1 Prepare");

        var broken = Broken(moment);
        Assert.Equal(("A1", "a1 promised 1.2, then reported 1.1"), (broken.Name, broken.Problem));
        Assert.Equal(["deliver p2 -> a1 Prepare", "deliver p1 -> a1 Prepare"],
            broken.Lines.Select(n => moment.Lines.Single(l => l.Number == n).Text));
    }

    [Theory]
    [InlineData("decides-on-minority", "M1",
        "elect l1\nrun until quiet\npropose c -> r1 V\ndeliver Request\ndeliver Propose\ndeliver l1 -> a1 Accept\ndeliver Accepted")]
    [InlineData("accepts-lower-ballot", "A1",
        "elect l1\nrun until quiet\npropose c -> r1 V\ndeliver Request\ndeliver Propose\nelect l2\ndeliver l2 -> a3 Prepare\n"
        + "deliver l1 -> a3 Accept")]
    public void A_mutant_of_multi_paxos_is_noticed(string mutant, string invariant, string commands)
    {
        var moment = new Stage().Play($"protocol multipaxos\nclients c\nnodes n1 n2 n3\nmutant {mutant}\n{commands}");

        Assert.All(moment.Lines, l => Assert.Null(l.Problem));
        Assert.Contains(moment.Invariants, i => i.Name == invariant && i.Problem is not null && i.Lines[^1] == moment.Lines[^1].Number);
    }

    [Fact]
    public void Logs_distinguish_accepted_decided_and_executed_slots()
    {
        const string Run = """
            protocol multipaxos
            clients c
            nodes n1 n2 n3
            elect l1
            run until quiet
            propose c -> r1 X
            deliver Request
            deliver Propose
            deliver l1 -> a1 a2 Accept
            deliver Accepted
            deliver Learned
            deliver l1 -> r1 Decision
            drop all
            propose c -> r1 Y
            deliver Request
            deliver Propose
            deliver Accept
            deliver Accepted
            deliver Learned
            deliver l1 -> r3 Decision
            crash n2
            """;

        var logs = new Stage().Play(Run).Logs;

        Assert.Equal([new(1, "X", "1.1", SlotState.Executed), new LogEntry(2, "Y", "1.1", SlotState.Accepted)], logs[0].Entries);
        Assert.Equal([new(1, "X", "1.1", SlotState.Accepted), new LogEntry(2, "Y", "1.1", SlotState.Accepted)], logs[1].Entries);
        Assert.Equal([new LogEntry(2, "Y", "1.1", SlotState.Decided)], logs[2].Entries);
        Assert.Empty(new Stage().Play(Synod).Logs);
    }

    [Fact]
    public void A_task_says_what_is_missing()
    {
        var stage = new Stage();
        string[] task = ["expect chosen X", "expect a1 accepted=none"];

        Assert.Equal(["expected X to be chosen, but there is no decision", null], stage.Play(Synod, task).Task.Select(t => t.Missing));
        Assert.Null(stage.Play(Synod + "propose c1 -> p1 X\nrun until quiet", task).Task[0].Missing);
        Assert.Throws<ScenarioException>(() => stage.Play(Synod, ["heal"]));
    }

    [Fact]
    public void A_line_that_cannot_be_done_says_so_and_the_run_goes_on_without_it()
    {
        var stage = new Stage();

        Assert.Contains("no pending message matches Prepare", stage.Play(Synod + "deliver Prepare").Lines[^1].Problem);
        Assert.Single(stage.Play(Synod + "propose c1 -> p1 X").Messages);
        Assert.Throws<ScenarioException>(() => stage.Play(Synod + "propose c1 -> p1 X\ncrash a9"));
        Assert.Single(stage.Play(Synod + "propose c1 -> p1 X").Messages);
    }
}
