namespace AkkaPaxos.TestKit.Simulation;

/// <summary>What injected faults do to one message.</summary>
/// <param name="IsDropped">Whether it is lost.</param>
/// <param name="Delay">Its extra delay.</param>
/// <param name="Copy">The extra delay of a duplicate, if there is one.</param>
internal readonly record struct MessageFate(bool IsDropped, TimeSpan Delay, TimeSpan? Copy);

/// <summary>The injected faults of the network. A channel carries one class of message from one node to another.</summary>
internal sealed class MessageFaults(int seed, SimulationSettings settings, string clientNode)
{
    private readonly List<(FaultStep Step, List<string> Nodes, TimeSpan From)> _active = [];

    private readonly Dictionary<(string From, string To, Type Class), List<(Frame Frame, TimeSpan At)>>? _channels =
        settings.Injections.Any(injection => injection.Steps.Any(step => step.Action == FaultAction.Replay)) ? [] : null;

    public void Begin(FaultStep step, List<string> nodes, TimeSpan now)
    {
        _active.RemoveAll(fault => now > fault.From + fault.Step.For);
        _active.Add((step, nodes, now));
    }

    public void End() => _active.Clear();

    /// <summary>Records a message for later replays, and applies the active faults to it.</summary>
    public MessageFate Apply(Frame frame, TimeSpan now)
    {
        var channel = (frame.From.Name, frame.To, frame.Message.GetType());
        if (_channels is not null) (_channels.GetValueOrDefault(channel) ?? (_channels[channel] = [])).Add((frame, now));
        MessageFate fate = default;
        foreach (var (step, nodes, from) in _active)
        {
            if (now > from + step.For || !Matches(step, nodes, frame)) continue;
            if (step.Action == FaultAction.Pass) return default;
            var (kind, delay) = step.Action == FaultAction.Scramble ? Scramble(frame, step, from, now)
                : (step.Action == FaultAction.Drop ? "drop" : step.Kind, step.By > TimeSpan.Zero ? step.By : from + step.For - now);
            if (kind is null) continue;
            settings.Coverage?.Faulted.Add((kind, frame.Message.GetType().Name));
            fate = new(fate.IsDropped || kind == "drop", kind == "delay" ? delay : fate.Delay, kind == "duplicate" ? delay : fate.Copy);
        }
        return fate;
    }

    /// <summary>Some of the last, first and other messages of each channel that a step affects, also lost ones, with delays.</summary>
    public IEnumerable<(Frame Frame, TimeSpan Delay)> Replay(FaultStep step, List<string> nodes, TimeSpan now)
    {
        var chance = new SeededChance(seed, "replay", now.Ticks);
        foreach (var sent in _channels!.Values.Where(sent => sent[0].At <= now - step.By && Matches(step, nodes, sent[0].Frame)))
        {
            var last = sent.FindLastIndex(message => message.At <= now - step.By);
            foreach (var at in new[] { last, last - 1, chance.Next(last + 1), 0 })
                if (at >= 0 && chance.Next(3) > 0) yield return (sent[at].Frame, step.For * chance.NextDouble());
        }
    }

    // A channel keeps its fault for a period, because retries would mask independent faults of single messages.
    private (string? Kind, TimeSpan Delay) Scramble(Frame frame, FaultStep step, TimeSpan from, TimeSpan now)
    {
        var period = step.By > TimeSpan.Zero ? step.By : step.For;
        var share = 0.2 + (0.5 * new SeededChance(seed, "scramble", from.Ticks).NextDouble());
        var periodStart = now.Ticks - ((now - from).Ticks % Math.Max(1, period.Ticks));
        var chance = new SeededChance(seed, $"{frame.From.Name} {frame.To} {frame.Message.GetType().Name}", periodStart);
        var kind = chance.Next(6) switch { < 3 => "drop", < 5 => "delay", _ => "duplicate" };
        return chance.NextDouble() < share && !settings.Without.Contains(kind)
            ? (kind, 2 * period * Math.Pow(chance.NextDouble(), 2)) : default;
    }

    private bool Matches(FaultStep step, List<string> nodes, Frame frame)
    {
        if (step.Only is { } type ? frame.Message.GetType().Name != type : frame.From.Name == clientNode || frame.To == clientNode)
            return false;
        var (hasSender, hasReceiver) = (nodes.Contains(frame.From.Name), nodes.Contains(frame.To));
        var (crosses, isOut) = step.Target == FaultTarget.Link
            ? (hasSender && hasReceiver, frame.From.Name == nodes[0]) : (hasSender != hasReceiver, hasSender);
        return step.Target == FaultTarget.All || (crosses && step.Way != (isOut ? FaultDirection.In : FaultDirection.Out));
    }
}
