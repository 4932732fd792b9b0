using System.CommandLine;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Ranges as JSON.</summary>
public sealed class AnswerFormTests
{
    [Theory]
    [InlineData("--json", 0), InlineData("--json", 1), InlineData("--json", 500)]
    [InlineData("-w json", 0), InlineData("-w json", 1), InlineData("-w json", 500)]
    [InlineData("-w simple", 1)]
    public void A_range_is_printed_in_pieces_that_equal_its_whole_JSON(string options, int keys)
    {
        var (form, command) = (new AnswerForm(), new Command("get"));
        form.AddTo(command);
        var parsed = command.Parse(options);
        var range = new RangeResponse { Header = new() { ClusterId = ulong.MaxValue }, More = keys > 1, Count = keys };
        var bytes = ByteString.CopyFrom([.. Enumerable.Range(0, 256).Select(i => (byte)i)]);
        range.Kvs.Add(Enumerable.Range(0, keys).Select(i => new KeyValue { Key = bytes, Version = i, Lease = long.MaxValue }));

        using var output = new Pieces();
        var whole = form.Json(parsed, range);
        Assert.Equal(whole is not null, form.TryPrintJson(parsed, range, output));
        Assert.Equal(whole is null ? "" : whole + output.NewLine, output.ToString());
        Assert.InRange(output.Longest, 0, 20_000);
    }

    private sealed class Pieces : StringWriter
    {
        public int Longest { get; private set; }

        public override void Write(string? value)
        {
            Longest = Math.Max(Longest, value!.Length);
            base.Write(value);
        }

        public override void WriteLine(string? value) => Write(value + NewLine);
    }
}
