using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Tests.Services;

public sealed class RecordedLogTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public RecordedLogTests() => Record(() => new Till(), 1, 1, 1).Save(_path);

    public void Dispose() => File.Delete(_path);

    // Deposits of 1, 2, ..., each at its version.
    private static RecordedLog Record(Func<Till> create, params int[] versions) =>
        RecordedLog.Record(create, versions.Select((version, i) => new LoggedCommand(
            new AppliedAt(i + 1, 1, DateTimeOffset.UnixEpoch.AddDays(i)) { Version = version }, "", new Deposit(i + 1), EndsSlot: true)));

    private string FailureOf(Func<ReplicatedStateMachine> create) =>
        Assert.Throws<RecordedLogException>(() => RecordedLog.Load(_path).Replay(create)).Message.Replace(_path, "log");

    private void AssertReplaysTo(int balance, Func<Till> create)
    {
        int? found = null;
        RecordedLog.Load(_path).Replay(create, state => found = state.Query(new Balance()));
        Assert.Equal(balance, found);
    }

    [Fact]
    public void The_file_has_a_readable_line_for_each_command() => Assert.Matches("""
        ^{"slot":2,"epoch":1,"time":"1970-01-02T00:00:00.000Z","version":1,"command":"Deposit","content":{"Amount":2},.*"result":3,"check
        """, File.ReadAllLines(_path)[3]);

    [Fact]
    public void A_changed_result_is_reported_with_its_line_and_both_answers() => Assert.StartsWith(
        """log:4: Deposit {"Amount":2} in slot 2 returned 3 when it was recorded, but returned 2 in this release; raise the version""",
        FailureOf(() => new Till((_, deposit, _) => deposit.Amount)));

    [Fact]
    public void A_command_that_now_throws_is_reported() => Assert.Contains("but threw System.InvalidOperationException (closed)",
        FailureOf(() => new Till((_, _, _) => throw new InvalidOperationException("closed"))));

    [Fact]
    public void A_changed_state_is_reported() => Assert.StartsWith(
        """log:3: Deposit {"Amount":1} in slot 1 returned 1 both times, but left a different state""",
        FailureOf(() => new Till((sum, deposit, context) =>
        {
            context.Schedule("more", TimeSpan.Zero, deposit);
            return sum + deposit.Amount;
        })));

    [Fact]
    public void A_changed_contract_is_reported_although_all_answers_are_equal() => Assert.StartsWith(
        "log:2: TillWithAnotherCommand has changed the commands, results or collections of version 1",
        FailureOf(() => new TillWithAnotherCommand()));

    [Fact]
    public void A_missing_handler_is_reported() => Assert.Contains("in slot 1 has no handler", FailureOf(() => new Seats()));

    [Fact]
    public void Upgrade_steps_run_on_the_recorded_state()
    {
        AssertReplaysTo(600, () => new Till(version: 2, upgrade: sum => sum * 100));
        Assert.StartsWith("log: on the recorded state, the upgrade to version 2 threw DivideByZeroException",
            FailureOf(() => new Till(version: 2, upgrade: sum => 1 / (sum - 6))));
    }

    [Fact]
    public void A_recorded_upgrade_is_compared()
    {
        Record(() => new Till(version: 2, upgrade: sum => sum * 100), 1, 2).Save(_path);
        AssertReplaysTo(102, () => new Till(version: 2, upgrade: sum => sum * 100));
        Assert.StartsWith("log:5: the upgrade to version 2 in slot 2", FailureOf(() => new Till(version: 2, upgrade: sum => sum * 10)));
        Assert.StartsWith("log:3: the log reaches version 2", FailureOf(() => new Till()));
    }

    [Fact]
    public void Another_serializer_is_recorded_in_base64()
    {
        Record(() => new Till(serializer: new Inverted()), 1, 1).Save(_path);
        Assert.Contains("contentBase64", File.ReadAllText(_path));
        AssertReplaysTo(3, () => new Till(serializer: new Inverted()));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void Byte_order_marks_line_endings_and_blank_lines_are_accepted(string encoding)
    {
        File.WriteAllText(_path, File.ReadAllText(_path).ReplaceLineEndings(" \r\n") + "\r\n  ", Encoding.GetEncoding(encoding));
        AssertReplaysTo(6, () => new Till());
    }

    [Theory]
    [InlineData("\"akkapaxosLog\":1", "\"other\":1", "log:1: this is not the header of a recorded log")]
    [InlineData("\"akkapaxosLog\":1", "\"akkapaxosLog\":2", "log:1: the file has format 2")]
    [InlineData("\"entries\":3", "\"entries\":4", "log:5: the file has 3 of 4 entries")]
    [InlineData("{\"slot\":2", "<<<<<<< HEAD\n{\"slot\":2", "log:4: invalid JSON at column 1")]
    [InlineData("{\"slot\":2", "[]\n{\"slot\":2", "log:4: the line is not a JSON object")]
    [InlineData("\"slot\":3", "\"slot\":1", "log:5: \"slot\" must be a whole number from 2")]
    [InlineData("\"command\":\"Deposit\"", "\"command\":5", "log:3: \"command\" must be a string")]
    [InlineData("\"checksum\"", "\"sum\"", "log:3: \"checksum\" is missing")]
    [InlineData("1970-01-02", "1970-13-02", "log:4: \"time\" must be a time")]
    public void A_damaged_file_is_reported_with_its_line(string text, string replacement, string message)
    {
        File.WriteAllText(_path, File.ReadAllText(_path).Replace(text, replacement));
        Assert.StartsWith(message, FailureOf(() => new Till()));
    }

    [Fact]
    public void An_empty_or_missing_file_does_not_pass()
    {
        File.WriteAllText(_path, "\n");
        Assert.StartsWith("log:1: the file is empty", FailureOf(() => new Till()));
        File.Delete(_path);
        Assert.StartsWith("log does not exist", FailureOf(() => new Till()));
    }

    private sealed class Inverted : IStateSerializer
    {
        private readonly JsonStateSerializer _json = new();

        public byte[] Serialize<T>(T value, int version) => Invert(_json.Serialize(value, version));

        public T Deserialize<T>(ReadOnlySpan<byte> bytes, int version) => _json.Deserialize<T>(Invert(bytes.ToArray()), version);

        private static byte[] Invert(byte[] bytes) => Array.ConvertAll(bytes, b => (byte)~b);
    }
}
