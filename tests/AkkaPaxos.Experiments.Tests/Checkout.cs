using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>The source files of the shipped experiments.</summary>
internal static class Checkout
{
    public static string Home => Repository.Folder;

    public static string FileOf(string name) => Repository.PathOf("hocon", "experiments", name);

    /// <summary>The files of an experiment's roles.</summary>
    public static IReadOnlyList<string> RolesOf(string name) =>
        ((Config)HoconFile.Load(FileOf($"{name}.conf"), [])).GetString("experiment.folder", "") is { Length: > 0 } folder
            ? [.. Directory.EnumerateFiles(Repository.PathOf("src", "AkkaPaxos.Experiments", folder), "*.cs").Order(StringComparer.Ordinal)]
            : [];
}
