using System.CommandLine;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>The options that name the node whose data a command works on. They are read as <c>akkapaxos node</c> reads them.</summary>
internal sealed class NodeOptions
{
    private readonly Option<string?> _file = CliOption.Text("--config", "FILE",
        "The node's configuration file. AKKAPAXOS__* environment variables override it, or can be used instead.");

    private readonly Option<string[]> _set = CliOption.Of<string[]>("--set", "key=value", "Override a setting. May be repeated.");

    private readonly Option<string?> _folder = CliOption.Text("--data-directory", "FOLDER",
        "The node's data directory. Default: its akkapaxos.data-directory setting.");

    private readonly LoadOption _load = new();

    private readonly RoleOption _roles = new();

    /// <summary>Gives a command these options.</summary>
    public void AddTo(Command command)
    {
        foreach (var option in (Option[])[_file, _set, _folder, _load, _roles]) command.Add(option);
    }

    /// <summary>Loads the assemblies of <c>--load</c>.</summary>
    /// <exception cref="CliException">A file cannot be loaded.</exception>
    public void LoadAssemblies(ParseResult parsed) => _load.Load(parsed);

    /// <summary>The value of <c>--data-directory</c> if there is no <c>--config</c>; otherwise null.</summary>
    public string? FolderWithoutFile(ParseResult parsed) => parsed.GetValue(_file) is null ? parsed.GetValue(_folder) : null;

    /// <summary>Reads the node's configuration.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="read">Gets the configuration, and whether it is a cluster of one because no setting identifies the node.</param>
    /// <exception cref="CliException">The settings cannot be used.</exception>
    public T Read<T>(ParseResult parsed, Func<Config, bool, T> read)
    {
        LoadAssemblies(parsed);
        var (file, set) = (parsed.GetValue(_file), parsed.GetValue(_set) ?? []);
        if (parsed.GetValue(_folder) is { } folder) set = [.. set, $"akkapaxos.data-directory={HoconText.Quote(folder)}"];
        set = [.. set, .. _roles.Settings(parsed, () => NodeConfig.Load(file, set))];
        // These commands also serve a service whose classes this program lacks.
        return NodeConfig.Read(file, [.. set, .. MissingStateMachine.Replacements(NodeConfig.Load(file, set).Config)], read);
    }
}
