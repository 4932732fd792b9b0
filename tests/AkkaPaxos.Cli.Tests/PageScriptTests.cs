using Acornima;
using Acornima.Ast;

namespace AkkaPaxos.Cli.Tests;

/// <summary>No compiler reads the scripts of the playground and the dashboard, and the fast suite has no browser.</summary>
public sealed class PageScriptTests
{
    [Theory]
    [InlineData("src/AkkaPaxos.Cli/Lab/Play/page")]
    [InlineData("src/AkkaPaxos.Gateway/Monitoring")]
    public void Every_script_parses_and_imports_only_files_that_exist(string folder)
    {
        var directory = Path.GetFullPath(folder, Repository.Folder);
        var scripts = Directory.GetFiles(directory, "*.js");

        Assert.NotEmpty(scripts);
        foreach (var script in scripts)
        {
            var imports = new Parser().ParseModule(File.ReadAllText(script), script).Body.OfType<ImportDeclaration>();
            Assert.All(imports, import => Assert.Contains(Path.GetFullPath(import.Source.Value, directory), scripts));
        }
    }
}
