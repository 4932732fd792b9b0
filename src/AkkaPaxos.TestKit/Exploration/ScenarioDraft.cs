using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>An immutable scenario to which a search adds declarations and commands. It may have no command yet.</summary>
internal sealed class ScenarioDraft
{
    private readonly List<string> _lines;
    private readonly ScenarioFile _parsed;
    private readonly ScenarioFile? _written; // with its output, so that errors have the user's line numbers

    public ScenarioDraft(ScenarioFile file) : this(file.Name, file.With([.. file.Lines.Select(_ => (IReadOnlyList<string>)[])])) =>
        _written = File == _parsed ? file : null;

    private ScenarioDraft(string name, string text) =>
        (_parsed, _lines, Text) = (ScenarioFile.Parse(name, text), [.. text.TrimEnd('\n').Split('\n')], text);

    /// <summary>The text, without the output of commands.</summary>
    public string Text { get; }

    public IReadOnlyList<ScenarioLine> Lines => _parsed.Lines;

    /// <summary>The scenario, ready to run.</summary>
    public ScenarioFile File => Lines.All(l => l.Statement is Declaration or Heartbeats) ? Then(["waiting"])._parsed : _parsed;

    /// <exception cref="ScenarioException">The declarations are invalid.</exception>
    public Protocol Protocol => ScenarioRun.Declared(File, new Dictionary<SynodRole, Type>()).Protocol;

    /// <summary>Runs the scenario, and ignores what it expects.</summary>
    /// <exception cref="ScenarioException">It is invalid, or one of its commands fails.</exception>
    public ScenarioRun Run()
    {
        var run = ScenarioRun.Of(_written ?? File);
        return run.FailedCommand is not { } failed ? run
            : throw new ScenarioException(File.Name, failed.Line, 1, failed.Text.Split('\n', 2)[^1].Trim());
    }

    public IEnumerable<T> All<T>() => Lines.Select(l => l.Statement).OfType<T>();

    public ScenarioDraft Then(IEnumerable<string> commands) => Of([.. _lines, .. commands]);

    /// <summary>The scenario up to a line, without that line.</summary>
    public ScenarioDraft Before(ScenarioLine line) => Of(_lines[..(line.Number - 1)]);

    public ScenarioDraft Declare(string declaration)
    {
        var end = Lines.LastOrDefault(l => l.Statement is Declaration)?.Number ?? 0;
        return Of([.. _lines[..end], declaration, .. _lines[end..]]);
    }

    /// <summary>The scenario with this value for a setting, in place of any other.</summary>
    public ScenarioDraft Set(string key, string value)
    {
        var old = Lines.Where(l => l.Statement is SetDeclaration set && set.Key == key).ToList();
        if (old is [{ Statement: SetDeclaration only }] && only.Value == value) return this;
        return Of(_lines.Where((_, i) => old.All(l => l.Number != i + 1))).Declare($"set {key} {value}");
    }

    private ScenarioDraft Of(IEnumerable<string> lines) => new(_parsed.Name, string.Concat(lines.Select(l => $"{l}\n")));
}
