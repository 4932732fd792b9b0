using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.WrongDesigns;

namespace AkkaPaxos.Cli;

/// <summary>Something to begin with.</summary>
/// <param name="Title">What the page calls it.</param>
/// <param name="Text">The scenario.</param>
internal sealed record Beginning(string Title, string Text);

/// <summary>The runs in which nothing has been done yet.</summary>
internal static class Beginnings
{
    /// <summary>All that the page offers.</summary>
    public static IReadOnlyList<Beginning> All { get; } =
    [
        new("Single-decree Paxos", Synod("synod")),
        new("Multi-Paxos on three nodes", MultiPaxos(3)),
        new("Multi-Paxos that decides on a minority", MultiPaxos(3) + "mutant decides-on-minority\n"),
        .. WrongDesign.All.Select(d => new Beginning($"Incorrect design: {d.Name}", Synod(d.Name))),
    ];

    /// <summary>Single-decree Paxos, or a wrong design.</summary>
    public static string Synod(string protocol) =>
        $"protocol {protocol}\nclients c1 c2\nproposers p1 p2\n"
        + $"acceptors {(protocol == WrongDesign.SingleAcceptor.Name ? "a1" : "a1 a2 a3")}\nlearners l1\n";

    /// <summary>A cluster of Multi-Paxos.</summary>
    public static string MultiPaxos(int nodes) =>
        $"protocol multipaxos\nclients c\nnodes {string.Join(' ', Enumerable.Range(1, nodes).Select(i => $"n{i}"))}\n";
}

/// <summary>
/// A lesson: a scenario file whose first comment has its title and text, the last paragraph of which is the task. Behind the comment
/// <c># One way:</c> stand commands that solve it, and behind <c># Solved when:</c> what must hold then.
/// </summary>
/// <param name="Title">Its title.</param>
/// <param name="Text">What there is to know, a paragraph each.</param>
/// <param name="Task">What there is to do.</param>
/// <param name="Start">The scenario with which it begins.</param>
/// <param name="Way">Commands that solve the task.</param>
/// <param name="Goal">What must hold for it to be solved, as lines with <c>expect</c>.</param>
internal sealed partial record Lesson(
    string Title, IReadOnlyList<string> Text, string Task, string Start, IReadOnlyList<string> Way, IReadOnlyList<string> Goal)
{
    private const string Folder = "play/lessons/";

    /// <summary>The course, in its order.</summary>
    public static IReadOnlyList<Lesson> All { get; } =
        [.. typeof(Lesson).Assembly.GetManifestResourceNames().Where(n => n.StartsWith(Folder, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal).Select(n => Parse(PlayServer.Resource(n)))];

    /// <summary>Reads a lesson's file.</summary>
    public static Lesson Parse(string file)
    {
        var parts = Marks().Split(file.ReplaceLineEndings("\n"));
        var end = parts[0].IndexOf("\n\n", StringComparison.Ordinal);
        var comment = string.Join('\n', parts[0][..end].Split('\n').Select(l => l.TrimStart('#').Trim()));
        List<string> paragraphs = [.. comment.Split("\n\n").Select(p => p.Replace('\n', ' '))];
        return new Lesson(paragraphs[0], paragraphs[1..^1], paragraphs[^1], parts[0][(end + 2)..].TrimEnd() + "\n", Commands(parts[1]),
            Commands(parts[2]));
    }

    private static IReadOnlyList<string> Commands(string part) =>
        [.. part.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Where(l => l[0] != '#')];

    [GeneratedRegex("^# (?:One way|Solved when):$", RegexOptions.Multiline)]
    private static partial Regex Marks();
}
