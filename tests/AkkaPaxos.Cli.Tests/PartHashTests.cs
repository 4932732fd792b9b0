using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Which parts of the full suite a change repeats: runs <c>part_hash</c> on a copy of the project files.</summary>
public sealed class PartHashTests : IDisposable
{
    private const string Script = """
        source "$1/scripts/testing/parts.sh"
        git init --quiet . && (cd "$1" && cp --parents tests/parts {src,tests,samples}/*/*.csproj "$OLDPWD") && git add . || exit
        declare -A before
        tree=$(git write-tree)
        for part in $2; do before[$part]=$(part_hash "$tree" "$part"); done
        for file in "${@:3}"; do
          mkdir -p "$(dirname "$file")" && echo changed >"$file" && git add "$file"
          tree=$(git write-tree)
          git rm --quiet --force "$file"
          echo "$file:" $(for part in $2; do [[ ${before[$part]} == $(part_hash "$tree" "$part") ]] || echo "$part"; done)
        done
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("part-hash").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_change_repeats_only_the_parts_that_reach_it()
    {
        string[] expected =
        [
            "src/AkkaPaxos/Journal/Any.cs: disks market simulation install",
            "src/AkkaPaxos.Hosting/Any.cs: market install",
            "src/AkkaPaxos.Cli/Lab/Play/page/any.js: install",
            "src/AkkaPaxos.TestKit/Simulation/Any.cs: simulation install",
            "src/AkkaPaxos.TestKit/Linearizability/Any.cs: disks market simulation install",
            "src/AkkaPaxos.Cli/Cluster/LocalPorts.cs: disks market simulation install", // linked into AkkaPaxos.Testing
            "tests/AkkaPaxos.Cluster.Tests/DiskTests.cs: disks",
            "Directory.Build.props: disks market simulation install",
            "README.md: install",
        ];

        var (code, output) = await Programs.Run(_folder,
            ["bash", "-c", Script, "bash", Repository.Folder, "disks market simulation install", .. expected.Select(l => l.Split(':')[0])]);

        Assert.True(code == 0, output);
        Assert.Equal(expected, output.TrimEnd().Split('\n'));
    }

    // The row "skips lab" of tests/parts relies on this.
    [Fact]
    public void Nodes_and_cluster_tests_do_not_use_the_lab() => Assert.Empty(
        from folder in (string[])["src/AkkaPaxos.Cli", "tests/AkkaPaxos.Cluster.Tests"]
        from file in Directory.EnumerateFiles(Repository.PathOf(folder), "*.cs", SearchOption.AllDirectories)
        let path = Path.GetRelativePath(Repository.PathOf(folder), file).Replace('\\', '/')
        where !Regex.IsMatch(path, "^(Lab|bin|obj)/")
        from use in Regex.Matches(File.ReadAllText(file), @"\bAkkaPaxos\.(Experiments|TestKit(?!\.(Diagrams|Linearizability|Workloads)))\b")
        select $"{folder}/{path} uses {use.Value}");
}
