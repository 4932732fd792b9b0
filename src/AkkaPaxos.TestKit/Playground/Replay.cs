using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Playground;

/// <summary>A finished run with the moment after each step, so that a page can play it without a server.</summary>
internal sealed class Replay
{
    private readonly List<string> _lines = [];
    private readonly List<ReplayFrame> _frames = [];
    private string _drawing = "";

    /// <summary>The declarations, comments and steps, one per line.</summary>
    public string Text => string.Join('\n', _lines) + "\n";

    /// <summary>The moment before the first step, and then the one after each step.</summary>
    public IReadOnlyList<ReplayFrame> Frames => _frames;

    /// <summary>The scenario's commands that failed, with their lines in its file.</summary>
    public IReadOnlyList<ScenarioProblem> Problems { get; private set; } = [];

    /// <summary>Runs a scenario to its end, or to a command that cannot be executed.</summary>
    /// <remarks>Each round of messages in <c>run until quiet</c> becomes a step of its own, so that viewers see every message.</remarks>
    /// <exception cref="ScenarioException">The scenario is invalid.</exception>
    public static Replay Of(ScenarioFile file)
    {
        var (replay, stage) = (new Replay(), new Stage());
        Dictionary<int, int> renumbered = []; // from the file's line to the replay's
        var run = stage.Open(file);
        run.Paused = Capture;
        foreach (var (text, statement) in file.Parts)
        {
            if (statement is null)
            {
                if (text.Length > 0) replay._lines.Add(text);
                continue;
            }
            stage.Step(run);
            if (run.HasBegun) Capture();
            else replay._lines.Add(text);
            if (run.FailedCommand is not null) break;
        }
        run.Begin();
        replay.Problems = [.. run.Problems.Where(p => !p.IsOutput)];
        return replay;

        void Capture()
        {
            List<PlayedLine> steps = [];
            if (replay._frames.Count > 0)
            {
                var command = file.Lines.First(line => line.Number == run.Line).Text.Trim();
                replay._lines.Add(renumbered.ContainsKey(run.Line) ? $"{command} (continued)" : command);
                renumbered[run.Line] = replay._lines.Count;
                steps.Add(new PlayedLine(replay._lines.Count, command, false, [], Stage.ProblemAt(run, run.Line)));
            }
            var moment = stage.Scene(run);
            replay.Add(moment with
            {
                Lines = steps,
                Invariants = [.. moment.Invariants.Select(lamp =>
                    lamp with { Lines = [.. lamp.Lines.Where(renumbered.ContainsKey).Select(line => renumbered[line])] })],
            });
        }
    }

    /// <summary>Plays a recording to its end.</summary>
    public static Replay Of(Recording recording)
    {
        var replay = new Replay();
        foreach (var line in recording.Text.TrimEnd('\n').Split('\n'))
        {
            replay._lines.Add(line);
            var moment = recording.Play(replay.Text);
            replay.Add(moment with { Lines = [.. moment.Lines.TakeLast(1)] });
        }
        return replay;
    }

    // A viewer cannot act, so the actions go. That of an election stays, because it tells a passive leader from a candidate.
    private void Add(Moment moment)
    {
        var kept = moment.Drawing.AsSpan().CommonPrefixLength(_drawing);
        while (kept > 0 && moment.Drawing[kept - 1] != '\n') kept--;
        _drawing = moment.Drawing;
        _frames.Add(new ReplayFrame(_lines.Count, kept, moment with
        {
            Text = "",
            File = "",
            Drawing = moment.Drawing[kept..],
            Hands = [],
            Messages = [.. moment.Messages.Select(message => message with { Hands = [] })],
            Nodes = [.. moment.Nodes.Select(node => node with { Hands = [], Roles = [.. node.Roles.Select(WithElectionOnly)] })],
        }));
    }

    private static PlayedRole WithElectionOnly(PlayedRole role) =>
        role with { Hands = [.. role.Hands.Where(hand => hand.Line.StartsWith("elect ", StringComparison.Ordinal))] };
}

/// <summary>A moment of a replay. It omits the steps and diagram rows of earlier ones, which keeps the replay's size linear.</summary>
/// <param name="Line">The number of lines that have been played.</param>
/// <param name="KeptDrawing">The number of characters of the previous frame's diagram that precede this one's.</param>
/// <param name="Moment">The moment, with only its own step.</param>
internal sealed record ReplayFrame(int Line, int KeptDrawing, Moment Moment);
