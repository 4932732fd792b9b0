using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos experiment --new NAME</c>: runs <c>dotnet new akkapaxos-experiment</c> in the current directory.</summary>
internal static partial class NewExperiment
{
    private const int TemplateNotFound = 103; // an exit code of dotnet new

    /// <summary>Creates the project <c>MyIdea</c> for the name <c>my-idea</c> or <c>MyIdea</c>.</summary>
    public static async Task<int> CreateAsync(string name, string role, TextWriter text, CancellationToken cancel)
    {
        if (!NamePattern().IsMatch(name))
            throw new CliException($"--new {name}: expected a name of letters, digits and hyphens, such as my-idea", 2);
        if (role is not ("replica" or "leader" or "acceptor" or "new" or "all"))
            throw new CliException($"--role {role}: expected replica, leader, acceptor, new or all", 2);
        var project = string.Concat(name.Split('-').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
        if (Path.Exists(project)) throw new CliException($"--new {name}: {project} already exists; choose another name", 2);
        using var dotnet = Start(["new", "akkapaxos-experiment", "--name", project, "--role", role]);
        var error = await dotnet.StandardError.ReadToEndAsync(cancel);
        await dotnet.WaitForExitAsync(cancel);
        if (dotnet.ExitCode == TemplateNotFound)
            throw new CliException("--new: the template is not installed; run dotnet new install AkkaPaxos.Templates", 2);
        if (dotnet.ExitCode != 0) throw new CliException($"--new: dotnet new failed: {error}");
        text.WriteLine($"{Path.Combine(project, "README.md")} lists the commands to try.");
        return 0;
    }

    private static Process Start(string[] arguments)
    {
        try
        {
            return Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardError = true })!;
        }
        catch (Win32Exception)
        {
            throw new CliException("--new: dotnet was not found; install the .NET 11 SDK (https://dot.net/download)", 2);
        }
    }

    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9]*(-[A-Za-z][A-Za-z0-9]*)*\z")]
    private static partial Regex NamePattern();
}
