using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli;

/// <summary>
/// Reads and checks a lesson's file (Lab/Play/README.md). Errors are a <see cref="CliException"/> with file and line.
/// </summary>
internal sealed partial class LessonFile
{
    private const string Extension = ".lesson", Right = "Right answer", Wrong = "Wrong answer";

    private static readonly string[] Headings = ["Task", "Start", "Goal", Right, Wrong, "Exercise"];
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private readonly List<Section> _sections = [];
    private readonly List<(string Sentence, Line Property)> _goals = [];

    public LessonFile(string name, string text)
    {
        Name = name;
        Split(text);
        var head = _sections[0].Lines;
        var fields = head.TakeWhile(l => Field().IsMatch(l.Text)).ToList();
        var task = string.Join(' ', Paragraphs(Single("Task").Lines));
        var exercise = _sections.Exists(s => s.Heading == "Exercise") ? Single("Exercise") : null;
        if (exercise is null) ReadGoals(Single("Goal"));
        else if (_sections.Find(s => s.Heading is "Goal" or Right or Wrong) is { } extra)
            throw Invalid(extra.Number, "an exercise is graded by the explorer, so it has no goal and no answers");
        Lesson = new Lesson
        {
            Id = Path.GetFileNameWithoutExtension(name),
            Title = _sections[0].Argument,
            Part = FieldOf("part")?.Text ?? "Your lessons",
            Place = FieldOf("place") is not { } place ? 0
                : int.TryParse(place.Text, CultureInfo.InvariantCulture, out var number) ? number
                : throw Invalid(place.Number, $"\"{place.Text}\", expected a whole number"),
            Summary = FieldOf("summary")?.Text ?? task,
            Text = Paragraphs(head.Skip(fields.Count)),
            Task = task,
            Start = ScenarioText.WithFullPaths(TextOf(Single("Start")), name),
            Goal = [.. _goals.Select(g => g.Property.Text)],
            Checklist = [.. _goals.Select(g => g.Sentence)],
            Answers = [.. AnswerSections.Select(s => new Answer(
                s.Argument.Length > 0 ? s.Argument : s.Heading, s.Heading == Right, [.. Steps(s).Select(l => l.Text.Trim())]))],
            Exercise = exercise is null ? null
                : Identifier().IsMatch(exercise.Argument) ? new Exercise(exercise.Argument, TextOf(exercise))
                : throw Invalid(exercise.Number, "expected the name of the student's class, as in \"## Exercise: MyAcceptor\""),
        };

        Line? FieldOf(string key) => fields.Where(l => l.Text.StartsWith($"{key}:", StringComparison.Ordinal))
            .Select(l => l with { Text = l.Text[(key.Length + 1)..].Trim() }).LastOrDefault();
    }

    private sealed record Line(int Number, string Text);

    private sealed record Section(int Number, string Heading, string Argument, List<Line> Lines);

    /// <summary>The file's path.</summary>
    public string Name { get; }

    public Lesson Lesson { get; }

    private IEnumerable<Section> AnswerSections => _sections.Where(s => s.Heading is Right or Wrong);

    /// <summary>Reads a file, or the lesson files of a directory in the order of their names.</summary>
    public static IReadOnlyList<LessonFile> Read(string path)
    {
        var current = path;
        try
        {
            string[] files = !Directory.Exists(path) ? [path]
                : [.. Directory.GetFiles(path).Where(file => file.EndsWith(Extension, StringComparison.OrdinalIgnoreCase))];
            if (files.Length == 0) throw new CliException($"{path}: the directory has no {Extension} files", 2);
            Array.Sort(files, StringComparer.Ordinal);
            return [.. files.Select(file => new LessonFile(file, File.ReadAllText(current = file, StrictUtf8)))];
        }
        catch (DecoderFallbackException)
        {
            throw new CliException($"{current}:1: the file is not UTF-8", 2);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CliException($"{current}: {(Path.Exists(current) ? e.Message : "no such file or directory")}", 2);
        }
    }

    /// <summary>Plays the start, and checks the syntax of the goals and answers.</summary>
    public void Validate()
    {
        var start = Play(new Stage(), []);
        if (start.Lines.FirstOrDefault(l => l.Problem is not null) is { } failed) throw Invalid(failed.Number, failed.Problem!);
        if (Lesson.Exercise is not null && !start.Lines.Any(l => l.Text == "protocol synod"))
            throw Invalid(Single("Start").Number, "an exercise requires protocol synod");
        foreach (var answer in AnswerSections) Located(() => ScenarioFile.Parse(Name, AtTheirLines(Steps(answer))));
    }

    /// <summary>Plays the sample answers. Returns what is wrong with them, each problem on one line.</summary>
    public IEnumerable<string> Check()
    {
        if (Lesson.Exercise is not null) yield break;
        var stage = new Stage();
        if (Play(stage, []).Task.All(t => t.Missing is null)) yield return $"{Name}:{Single("Goal").Number}: the start meets the goal";
        if (Lesson.Way.Count == 0) yield return $"{Name}:{Single("Goal").Number}: there is no right answer to check the goal with";
        foreach (var answer in AnswerSections)
        {
            var end = Play(stage, Steps(answer));
            var unmet = Lesson.Checklist.Where((_, i) => end.Task[i].Missing is not null).ToList();
            if (end.Lines.FirstOrDefault(l => l.Problem is not null) is { } failed)
                yield return $"{Name}:{failed.Number}: {Program.OneLine(failed.Problem!)}";
            else if (answer.Heading == Right && unmet.Count > 0)
                yield return $"{Name}:{answer.Number}: this right answer does not meet: {string.Join(' ', unmet)}";
            else if (answer.Heading == Wrong && unmet.Count == 0) yield return $"{Name}:{answer.Number}: this wrong answer meets the goal";
        }
    }

    private Moment Play(Stage stage, IEnumerable<Line> steps)
    {
        var start = Single("Start").Lines;
        var text = ScenarioText.WithFullPaths(AtTheirLines([.. start, .. steps]), Name);
        var moment = Located(() => stage.Play(text));
        var goals = _goals.Select(g => g.Property); // one at a time, so that an error has its line
        return moment with { Task = [.. goals.Select(goal => Located(() => stage.Play(text, [goal.Text]), goal.Number).Task[0])] };
    }

    // Blank lines fill the gaps, so that the scenario's line numbers are those of this file.
    private static string AtTheirLines(IEnumerable<Line> lines)
    {
        var (text, number) = (new StringBuilder(), 1);
        foreach (var line in lines)
        {
            text.Append('\n', line.Number - number).Append(line.Text);
            number = line.Number;
        }
        return text.Append('\n').ToString();
    }

    private T Located<T>(Func<T> action, int? line = null)
    {
        try
        {
            return action();
        }
        catch (ScenarioException e)
        {
            throw Invalid(line ?? e.Line, e.Message.Split($":{e.Line}:{e.Column}: ", 2)[^1]);
        }
    }

    private void Split(string text)
    {
        foreach (var line in text.ReplaceLineEndings("\n").Split('\n').Select((l, i) => new Line(i + 1, l.TrimEnd())))
            if (_sections.Count == 0)
            {
                if (line.Text is ['#', var space, ..] && char.IsWhiteSpace(space))
                    _sections.Add(new Section(line.Number, "", line.Text[2..].Trim(), []));
                else if (line.Text.Length > 0) throw Invalid(line.Number, "expected a title, as in \"# Split votes\"");
            }
            else if (HeadingMark().Match(line.Text) is { Success: true } mark)
            {
                var parts = Spaces().Replace(line.Text[mark.Length..], " ").Split(':', 2, StringSplitOptions.TrimEntries);
                var heading = Headings.FirstOrDefault(h => h.Equals(parts[0], StringComparison.OrdinalIgnoreCase))
                    ?? throw Invalid(line.Number, $"\"{parts[0]}\", expected one of {string.Join(", ", Headings)}");
                if (heading is Right or Wrong && !_sections.Exists(s => s.Heading == "Start"))
                    throw Invalid(line.Number, "answers must follow the section \"## Start\"");
                _sections.Add(new Section(line.Number, heading, parts.ElementAtOrDefault(1) ?? "", []));
            }
            else if (line.Text.Length > 0 || _sections[^1].Lines.Count > 0) _sections[^1].Lines.Add(line);
        if (_sections.Count == 0) throw Invalid(1, "the file is empty");
    }

    // A sentence starts in the first column, and its property is indented below it. Both may have several lines.
    private void ReadGoals(Section section)
    {
        for (var rest = Steps(section).ToList(); rest.Count > 0;)
        {
            var sentence = rest.TakeWhile(l => !char.IsWhiteSpace(l.Text[0])).ToList();
            var property = rest.Skip(sentence.Count).TakeWhile(l => char.IsWhiteSpace(l.Text[0])).ToList();
            if (sentence.Count == 0 || property.Count == 0)
                throw Invalid(rest[0].Number, "expected a sentence, and its property indented on the next line");
            _goals.Add((Paragraphs(sentence)[0], new Line(property[0].Number, Paragraphs(property)[0])));
            rest.RemoveRange(0, sentence.Count + property.Count);
        }
    }

    private Section Single(string heading) => _sections.FindAll(s => s.Heading == heading) switch
    {
        [] => throw Invalid(1, $"the section \"## {heading}\" is missing"),
        [var only] => Steps(only).Any() ? only : throw Invalid(only.Number, $"the section \"## {heading}\" is empty"),
        [_, var second, ..] => throw Invalid(second.Number, $"the section \"## {heading}\" appears twice"),
    };

    private static IEnumerable<Line> Steps(Section section) => section.Lines.Where(l => l.Text.TrimStart() is [not '#', ..]);

    private static string TextOf(Section section) => string.Join('\n', section.Lines.Select(l => l.Text)).TrimEnd() + "\n";

    private static List<string> Paragraphs(IEnumerable<Line> lines) =>
        [.. string.Join('\n', lines.Select(l => l.Text.Trim()))
            .Split("\n\n", StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(p => p.Replace('\n', ' '))];

    private CliException Invalid(int line, string problem) => new($"{Name}:{line}: {Program.OneLine(problem)}", 2);

    // A mistyped heading of an answer would be read as a comment, and merge two answers.
    [GeneratedRegex(@"^(##(?=\s)|[\s\p{Cf}]*##+(?=[\s\p{Cf}]*(Right|Wrong)\s+answer\s*(:|$)))", RegexOptions.IgnoreCase)]
    private static partial Regex HeadingMark();

    [GeneratedRegex(@"[\s\p{Cf}]+")]
    private static partial Regex Spaces();

    [GeneratedRegex("^(part|place|summary):")]
    private static partial Regex Field();

    [GeneratedRegex(@"^[A-Za-z_]\w*$")]
    private static partial Regex Identifier();
}
