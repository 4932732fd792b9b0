using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Runs command lines as the program does, with streams of its own.</summary>
internal static class CommandLine
{
    public sealed record Outcome(int Code, string Output, string Error)
    {
        public string[] ErrorLines => Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Splits a printed command as a shell does, for single quotes only.</summary>
    public static string[] Words(string line) =>
        [.. Regex.Matches(line, "(?:'[^']*'|[^ '])+").Select(word => word.Value.Replace("'", ""))];

    public static Task<Outcome> Run(params string[] arguments) => RunWith("", arguments);

    public static Task<Outcome> RunWith(string input, params string[] arguments) => RunWith(Encoding.UTF8.GetBytes(input), arguments);

    public static Task<Outcome> RunWith(byte[] input, params string[] arguments) => Execute(input, "", arguments);

    /// <summary>Runs with variables of etcd or etcdctl, written as <c>A=1 B=2</c>.</summary>
    public static Task<Outcome> RunIn(string variables, params string[] arguments) => Execute([], variables, arguments);

    public static Dictionary<string, string> Variables(string line) =>
        Words(line).Select(word => word.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);

    private static async Task<Outcome> Execute(byte[] input, string variables, string[] arguments)
    {
        var output = new MemoryStream();
        var error = new StringWriter();
        var text = new StreamWriter(output) { AutoFlush = true };
        var code = await Program.Run(arguments,
            new Terminal(new MemoryStream(input), output, text, error) { Variables = Variables(variables) });
        text.Flush();
        return new Outcome(code, Encoding.UTF8.GetString(output.ToArray()).ReplaceLineEndings("\n"),
            WithoutProgress(error.ToString().ReplaceLineEndings("\n")));
    }

    // How many of these lines a search prints depends on the machine's speed.
    private static string WithoutProgress(string error) => Regex.Replace(error, @"(?m)^[\d,]+ of [\d,]+ runs\n", "");
}

/// <summary>Keeps lines that one thread writes while another reads, and also in a file of <see cref="TestLogs"/> if it has one.</summary>
internal sealed class LineWriter(string? file = null) : TextWriter
{
    public ConcurrentQueue<string> Lines { get; } = new();

    public override Encoding Encoding => Encoding.UTF8;

    public override void WriteLine(string? value)
    {
        Lines.Enqueue(value ?? "");
        if (file is not null) TestLogs.Append(file, value ?? "");
    }
}
