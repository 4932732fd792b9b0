using System.Reflection;
using System.Text;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Experiments;

/// <summary>A scenario of an experiment.</summary>
/// <param name="Name">The path of its file, or its resource name if it is embedded.</param>
/// <param name="Text">The file's content.</param>
public sealed record ExperimentScenario(string Name, string Text)
{
    /// <summary>Parses it.</summary>
    /// <exception cref="ScenarioException">It is not a valid scenario.</exception>
    public ScenarioFile Parse() => ScenarioFile.Parse(Name, Text);
}

/// <summary>The files of an experiment, read from a directory or from the resources of an assembly.</summary>
internal sealed record ExperimentFiles(string Conf, Config Config, ExperimentScenario[] Scenarios, ExperimentScenario[] Explorations)
{
    private const string ExplorationsFolder = "explorations";

    public static ExperimentFiles OnDisk(string conf)
    {
        var loaded = HoconFile.Load(conf, []);
        // Without the included settings, plain Paxos would be checked under the variant's name.
        if (loaded.Warnings.FirstOrDefault() is { } skipped)
            throw new HoconFileException($"{skipped}; an experiment requires every file that it includes");
        var folder = Path.GetDirectoryName(conf) ?? "";
        var confs = FilesIn(folder, ".conf").ToList();
        return new(conf, loaded.Config, Read(folder), Read(Path.Combine(folder, ExplorationsFolder)));

        ExperimentScenario[] Read(string from) =>
            [.. Own(conf, confs, FilesIn(from, ".scenario")).Select(file => new ExperimentScenario(file, File.ReadAllText(file)))];
    }

    public static ExperimentFiles Embedded(Assembly assembly, string name)
    {
        var (conf, all) = ($"{name}.conf", assembly.GetManifestResourceNames());
        var plain = new StringBuilder();
        try
        {
            HoconResolver.Resolve(HoconReader.Read(Source.OfSetting(conf, Text(conf)))).Render(plain, 0);
        }
        catch (HoconException e)
        {
            throw new HoconFileException(e.Message, e);
        }
        return new(conf, ConfigurationFactory.ParseString(plain.ToString()), Read(""), Read(ExplorationsFolder));

        ExperimentScenario[] Read(string from) =>
        [
            .. Own(conf, [.. all.Where(file => Path.GetExtension(file) == ".conf")],
                    all.Where(file => Path.GetExtension(file) == ".scenario" && Path.GetDirectoryName(file) == from))
                .Select(file => new ExperimentScenario(file, Text(file))),
        ];

        string Text(string file)
        {
            using var reader = new StreamReader(assembly.GetManifestResourceStream(file)
                ?? throw new HoconFileException($"{file}: no such resource in {assembly.GetName().Name}"));
            return reader.ReadToEnd();
        }
    }

    private static IEnumerable<string> FilesIn(string folder, string extension) =>
        new DirectoryInfo(Path.Combine(folder, ".")) is not { Exists: true } directory ? []
            : directory.EnumerateFiles().Where(file => file.Extension.Equals(extension, StringComparison.OrdinalIgnoreCase))
                .Select(file => Path.Combine(folder, file.Name));

    // NAME.scenario comes first. NAME-more.scenario belongs to the experiment with the longest matching name.
    private static IEnumerable<string> Own(string conf, IReadOnlyList<string> confs, IEnumerable<string> scenarios) =>
        scenarios.Where(scenario => confs.Append(conf).Select(Stem)
                .Where(name => $"{Stem(scenario)}-".StartsWith($"{name}-", StringComparison.Ordinal))
                .MaxBy(name => name.Length) == Stem(conf))
            .OrderBy(Stem, StringComparer.Ordinal);

    private static string Stem(string file) => Path.GetFileNameWithoutExtension(file);
}
