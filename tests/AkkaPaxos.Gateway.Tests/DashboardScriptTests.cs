using System.Text.RegularExpressions;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The dashboard's files become one script. Only the full suite opens it in a browser.</summary>
public sealed class DashboardScriptTests
{
    [Fact]
    public void No_two_files_declare_the_same_name()
    {
        var names = Directory.GetFiles(Repository.PathOf("src", "AkkaPaxos.Gateway", "Monitoring"), "dashboard*.js")
            .SelectMany(file => Regex.Matches(File.ReadAllText(file), @"(?m)^(?:const|let|class|(?:async )?function) (\w+)"))
            .Select(declared => declared.Groups[1].Value).ToList();

        Assert.Contains("showVerdict", names);
        Assert.Distinct(names);
    }
}
