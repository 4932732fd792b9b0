namespace AkkaPaxos.Cli;

/// <summary>A sample answer to a lesson's task.</summary>
/// <param name="Title">What it does.</param>
/// <param name="IsRight">Whether it solves the task.</param>
/// <param name="Steps">The commands that follow the lesson's start.</param>
internal sealed record Answer(string Title, bool IsRight, IReadOnlyList<string> Steps);

/// <summary>A lesson, as the page receives it. Lab/Play/README.md describes its file.</summary>
internal sealed record Lesson
{
    private const string Folder = "play/lessons/";

    /// <summary>The built-in course, by number.</summary>
    public static IReadOnlyList<Lesson> All => field ??= [.. BuiltIn().Select((file, i) => file.Lesson with { Number = i + 1 })];

    /// <summary>The file's name without its extension, after its directory's unless it is built in. Progress is stored by it.</summary>
    public required string Id { get; init; }

    /// <summary>Its position among all lessons, from 1. Links use it, so new lessons are appended.</summary>
    public int Number { get; init; }

    /// <summary>The heading under which it is listed.</summary>
    public required string Part { get; init; }

    /// <summary>Its position in teaching order.</summary>
    public required int Place { get; init; }

    public required string Title { get; init; }

    /// <summary>One line for the list of lessons.</summary>
    public required string Summary { get; init; }

    /// <summary>The paragraphs of the explanation.</summary>
    public required IReadOnlyList<string> Text { get; init; }

    public required string Task { get; init; }

    /// <summary>The scenario with which it begins.</summary>
    public required string Start { get; init; }

    /// <summary>The properties of a run that solves the task.</summary>
    public required IReadOnlyList<string> Goal { get; init; }

    /// <summary>A sentence for each property in <see cref="Goal"/>.</summary>
    public required IReadOnlyList<string> Checklist { get; init; }

    public required IReadOnlyList<Answer> Answers { get; init; }

    /// <summary>The steps of the first right answer; empty if there is none.</summary>
    public IReadOnlyList<string> Way => Answers.FirstOrDefault(a => a.IsRight)?.Steps ?? [];

    /// <summary>The class to write; null if the task is solved on the page.</summary>
    public Exercise? Exercise { get; init; }

    /// <summary>The files of the built-in course.</summary>
    public static IEnumerable<LessonFile> BuiltIn() =>
        typeof(Lesson).Assembly.GetManifestResourceNames().Where(n => n.StartsWith(Folder, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal).Select(n => new LessonFile(n[Folder.Length..], PlayServer.Resource(n)));
}
