using AkkaPaxos.TestKit.Linearizability;

namespace AkkaPaxos.TestKit.Tests.Linearizability;

/// <summary>A verdict follows the meaning of the file's format, and states what it assumes.</summary>
public class HistoryMeaningTests
{
    private static HistoryReport Check(string text, string model = "cas-register", HistoryOptions? options = null) =>
        HistoryCheck.CheckWith(new StringReader(text), model, options ?? new());

    private static string Call(int process, string function, int value, object start, object end) => string.Concat(
        from e in new[] { (Type: "invoke", Time: start), (Type: "ok", Time: end) }
        select $"{{:process {process}, :type :{e.Type}, :f :{function}, :value {value}, :time {e.Time}}}\n");

    [Theory]
    [InlineData("{:process 1, :type :fail, :f :cas, :value [7 8]}", Verdict.Ok)]
    [InlineData("[1 :fail :cas [7 8]]", Verdict.Ok)]
    [InlineData("1\t:fail\t:cas\t[7 8]", Verdict.Ok)]
    [InlineData("INFO [2020-01-01 10:00:00,000] jepsen worker 1 - jepsen.util 1\t:fail\t:cas\t[7 8]", Verdict.Ok)]
    [InlineData("INFO  jepsen.util - 1\t:fail\t:cas\t[7 8]", Verdict.Violation)]
    [InlineData("""{"process": 1, "type": "fail", "f": "cas", "value": [7, 8]}""", Verdict.Violation)]
    [InlineData("""{"process": 1, "type": "fail", "f": "cas", "value": [7, 8], "error": ""}""", Verdict.Violation)]
    public void A_failed_cas_has_the_meaning_of_its_format_unless_one_is_given(string failure, Verdict verdict)
    {
        var text = $"[0 :invoke :write 7]\n[0 :ok :write 7]\n[1 :invoke :cas [7 8]]\n{failure}";
        Assert.Equal(verdict, Check(text).Verdict);
        Assert.Contains("--failed-cas", Assert.Single(Check(text).Notes));
        Assert.True(Check(text, options: new() { FailedCas = FailedCas.Ignore }) is { Verdict: Verdict.Ok, Notes: [] });
        Assert.True(Check(text, options: new() { FailedCas = FailedCas.Mismatch }) is { Verdict: Verdict.Violation, Notes: [] });
    }

    [Theory]
    [InlineData("0", Verdict.Ok)]
    [InlineData("\"0\"", Verdict.Violation)]
    [InlineData("nil", Verdict.Violation)]
    public void A_register_starts_at_the_given_value(string initial, Verdict verdict) =>
        Assert.Equal(verdict, Check(Call(1, "read", 0, 1, 2), options: new() { Initial = initial }).Verdict);

    [Theory, InlineData("register", "[1"), InlineData("register", ""), InlineData("queue", "1")]
    public void An_impossible_initial_value_is_refused(string model, string initial) =>
        Assert.Throws<ArgumentException>(() => Check(Call(1, "read", 0, 1, 2), model, new() { Initial = initial }));

    [Theory]
    [InlineData("{:process 0 :type :invoke :f :read :time \"noon\"}", "the :time on line 1")]
    [InlineData("{:process 0 :type :invoke :f :read :key 1}\n[1 :invoke :read]", "without a :key, as on line 2")]
    [InlineData("[0 :invoke :write 1] [0 :ok :write 1] [0 :invoke :read] {:process 0 :type :ok :f :read :result 1}", "has no :value")]
    [InlineData("[0 :invoke :read] [0 :ok :read 0]", "--initial")]
    public void A_likely_logging_mistake_gets_a_note(string text, string note) => Assert.Contains(note, Assert.Single(Check(text).Notes));

    [Fact]
    public void A_response_may_omit_its_key_but_not_name_another()
    {
        const string Invoked = "{:process 0 :type :invoke :f :get :key \"a\"}\n";
        Assert.Equal(Verdict.Ok, Check(Invoked + "{:process 0 :type :ok :f :get}", "kv").Verdict);
        Assert.Equal(2, Assert.Throws<HistoryFormatException>(() => Check(Invoked + "{:process 0 :type :ok :f :get :key 7}", "kv")).Line);
    }

    [Fact]
    public void Any_process_releases_a_mutex_but_only_its_owner_a_lock()
    {
        const string Held = "[0 :invoke :acquire]\n[0 :ok :acquire]\n", Released = Held + "[5 :invoke :release]\n[5 :ok :release]\n";
        Assert.Equal(Verdict.Ok, Check(Released + Held, "mutex").Verdict);
        Assert.Equal(Verdict.Violation, Check(Held + Held, "mutex").Verdict);
        Assert.Contains("--model mutex", Assert.Single(Check(Released, "lock").Notes));
    }

    [Theory]
    [InlineData("{0}")]
    [InlineData("170000000000000000{0}")]
    [InlineData("0.{0}")]
    [InlineData("\"2026-01-01T10:00:00.00000009{0}Z\"")]
    [InlineData("\"2026-01-01T10:00:0{0}Z\"")]
    [InlineData("\"2026-01-01 10:00:0{0}.123456789 +0100 CET m=+0.5\"")]
    public void Joined_logs_get_no_verdict_that_depends_on_their_order(string format)
    {
        string At(int time) => string.Format(format, time);
        var text = Call(1, "write", 1, At(1), At(2)) + Call(1, "read", 1, At(8), At(9)) + Call(2, "write", 2, At(3), At(4));
        Assert.Equal(5, Assert.Throws<HistoryFormatException>(() => Check(text)).Line);
        Assert.Equal(Verdict.Ok, Check(text, options: new() { Order = EventOrder.File }).Verdict);
        Assert.Equal(3, Check(text, options: new() { Order = EventOrder.Time }).Unexplainable.Count);
    }

    [Fact]
    public void Equal_times_overlap_and_unusable_times_only_qualify_the_verdict()
    {
        var text = Call(1, "write", 1, 1, 2) + Call(1, "read", 1, 4, 9);
        Assert.Empty(Check(text).Notes);
        Assert.Matches("^ok: .*\nnote: .* line 5, .* is the same", HistoryWords.Of(Check(text + Call(2, "write", 2, 3, 4))));
        foreach (var rest in new[] { Call(2, "write", 2, 3, "nil"), Call(2, "write", 2, 3, 2) })
        {
            Assert.Contains("only for the order of the file", Assert.Single(Check(text + rest).Notes));
            Assert.Equal(6,
                Assert.Throws<HistoryFormatException>(() => Check(text + rest, options: new() { Order = EventOrder.Time })).Line);
        }
    }

    [Theory, InlineData(0), InlineData(500)]
    public void A_stale_read_after_a_long_history_is_shrunk_or_reported_as_not_minimal(int stale)
    {
        var text = string.Concat(Enumerable.Range(0, 1000).Select(i => Call(i % 8, i % 2 == 0 ? "write" : "read", i - i % 2, i, i + 5)))
            + Call(9, "read", stale, 2000, 2001);
        var options = new HistoryOptions { Order = EventOrder.Time };
        Assert.True(Check(text, options: options) is { Unexplainable.Count: 3, Notes: [] });
        var limited = Check(text, options: options with { Limit = new() { ExplanationSteps = 100 } });
        Assert.All([HistoryWords.Of(limited), HistoryPage.Draw(limited, "")], report => Assert.Contains("may not be minimal", report));
    }

    [Fact]
    public void Equal_times_keep_the_order_within_a_process_but_not_between_processes()
    {
        var options = new HistoryOptions { Order = EventOrder.Time, Initial = "0" };
        var write = Call(1, "write", 1, 1, 2);
        Assert.Equal(Verdict.Violation, Check(write + Call(1, "read", 0, 2, 3), options: options).Verdict);
        var overlapping = write + Call(1, "write", 2, 2, 3) + Call(2, "read", 0, 2, 3) + Call(3, "read", 2, 1, 2);
        Assert.True(Check(overlapping, options: options) is { Verdict: Verdict.Ok, Notes: [] });
        Assert.Contains("line 9", Assert.Single(Check(overlapping + Call(3, "read", 2, 2, 3), options: options).Notes));
    }

    private static HistoryReport CheckTransaction(string call, string result = "") =>
        Check($"[0 :invoke :put [a 9]]\n[0 :ok :put]\n[0 :invoke :txn {{{call}}}]\n[0 :ok :txn {{:succeeded true {result}}}]", "kv");

    [Theory]
    [InlineData(":then [{:f :put :key a :value 1}]", "", ":then")]
    [InlineData(":compare [{:key a :operator > :value 9}]", "", ":operator")]
    [InlineData(":success [{:f :get :key b}]", ":responses [5]", ":responses")]
    public void A_misnamed_field_of_a_transaction_is_refused(string call, string result, string field) =>
        Assert.Contains($"unknown field {field};", Assert.Throws<HistoryFormatException>(() => CheckTransaction(call, result)).Message);

    [Fact]
    public void Extra_fields_of_a_transaction_are_ignored() => Assert.True(
        CheckTransaction(":id 7 :keys [a] :compare [{:key a :op = :value 9 :id 1}]", ":revision 3") is { Verdict: Verdict.Ok, Notes: [] });

    [Fact]
    public void A_passing_verdict_notes_missing_values_and_numbers_that_were_ordered_as_strings()
    {
        Assert.Contains("as strings", Assert.Single(CheckTransaction(":compare [{:key a :op > :value 10}]").Notes));
        Assert.Contains("read as nil", Assert.Single(Check("[0 :invoke :read]\n{:process 0 :type :ok :f :read :result 5}").Notes));
    }
}
