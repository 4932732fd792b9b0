using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Experiments;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>Reads the lines before a scenario's first command into its <see cref="Declarations"/>.</summary>
internal sealed class DeclarationReader(ScenarioFile file, Declarations declared)
{
    private const int MaxParticipants = 50;

    public bool HidesHeartbeats { get; private set; }

    /// <summary>Reads a line, unless it is a command.</summary>
    public bool TryRead(ScenarioLine line)
    {
        switch (line.Statement)
        {
            case Heartbeats s: HidesHeartbeats = s.AreHidden; break;
            case not Declaration: return false;
            case ProtocolDeclaration s: declared.Protocol = s.Name; break;
            case RolesDeclaration s:
                if (declared.Names.Values.Sum(names => names.Count) + s.Names.Count > MaxParticipants)
                    throw file.ErrorAt(line, s.Kind, $"a scenario may declare {MaxParticipants} names");
                foreach (var name in s.Names)
                    if (declared.Names.Values.Any(n => n.Contains(name))) throw file.ErrorAt(line, name, "is declared twice");
                    else if (declared.Names.TryGetValue(s.Kind, out var names)) names.Add(name);
                    else declared.Names.Add(s.Kind, [name]);
                break;
            case SetDeclaration s:
                declared.Settings.Add($"{s.Key} = {HoconText.Quote(s.Value is ['"', .. var quoted, '"'] ? quoted : s.Value)}");
                break;
            case ExperimentDeclaration s: declared.Experiment = ReadExperiment(line, s.File); break;
            case SyncDeclaration s: declared.Sync = s.After; break;
            case MutantDeclaration s: declared.Mutant = s.Name; break;
            case PastDeclaration s:
                if (!declared.Of("proposers").Contains(s.Name))
                    throw file.ErrorAt(line, s.Name, $"expected one of the proposers: {string.Join(", ", declared.Of("proposers"))}");
                declared.Past.Add(s);
                break;
        }
        return true;
    }

    private Experiment ReadExperiment(ScenarioLine line, string name)
    {
        try
        {
            return Variant.FindExperiment(name, Path.GetDirectoryName(file.Name) ?? "");
        }
        catch (Exception e) when (e is HoconFileException or Akka.Configuration.ConfigurationException)
        {
            throw file.ErrorAt(line, name, e.Message);
        }
    }

    public Protocol CreateProtocol(ScenarioLine line)
    {
        try
        {
            return Protocol.Of(declared);
        }
        catch (Exception e) when (e is FormatException or Akka.Configuration.ConfigurationException)
        {
            throw Invalid(line, e.Message);
        }
    }

    public ScenarioException Invalid(ScenarioLine line, string problem) =>
        new(file.Name, line.Number, 1, $"invalid declarations: {problem}");
}
