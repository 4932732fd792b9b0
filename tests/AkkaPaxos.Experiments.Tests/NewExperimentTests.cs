namespace AkkaPaxos.Experiments.Tests;

/// <summary>
/// <c>scripts/experiment --new NAME</c>. A copy differs by its name alone from an experiment that counts, which is
/// tested as every experiment is.
/// </summary>
[Trait("Cost", "process")]
public sealed class NewExperimentTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("akkapaxos-new-").FullName;

    // A checkout in which nothing is built, nor can be.
    public NewExperimentTests()
    {
        foreach (var folder in (string[])["src/AkkaPaxos.Experiments", "hocon/experiments", "tests/AkkaPaxos.Experiments.Tests"])
            foreach (var path in Directory.EnumerateFiles(Path.Combine(Checkout.Home, folder), "*", SearchOption.AllDirectories))
            {
                var file = Path.GetRelativePath(Checkout.Home, path);
                var isSource = Path.GetExtension(file) is ".cs" or ".conf" or ".scenario"
                    && !file.Contains("/obj/") && !file.Contains("/bin/");
                // This file has the names below.
                if (isSource && Path.GetFileNameWithoutExtension(file) != nameof(NewExperimentTests)) Copy(file);
            }
        Copy("scripts/experiment");
    }

    public void Dispose() => Directory.Delete(_home, recursive: true);

    private void Copy(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(_home, file))!);
        File.Copy(Path.Combine(Checkout.Home, file), Path.Combine(_home, file));
    }

    private Task<(int Code, string Output, string Error)> Run(params string[] arguments) =>
        Programs.Capture(".", ["bash", Path.Combine(_home, "scripts", "experiment"), .. arguments]);

    [Theory]
    [InlineData("replica", "", "every hundredth decision")]
    [InlineData("leader", "Leader", "every hundredth slot that it gets chosen")]
    [InlineData("acceptor", "Acceptor", "every hundredth value that it is asked to accept")]
    public async Task It_has_all_that_an_experiment_has(string role, string ofRole, string prints)
    {
        var type = $"{char.ToUpperInvariant(role[0])}{role[1..]}";
        // What an experiment is to be called may have parts of the names that it is made from.
        var (code, output, error) = await Run(role == "replica" ? ["--new", "my-counting"] : ["--role", role, "--new=my-counting"]);
        Assert.Equal((0, ""), (code, error));
        string[] files =
        [
            $"src/AkkaPaxos.Experiments/MyCounting/MyCounting{type}.cs", "hocon/experiments/my-counting.conf",
            "hocon/experiments/my-counting.scenario",
            $"src/AkkaPaxos.Experiments/Mutants/MyCounting{ofRole}Mutants.cs",
        ];
        Assert.Equal(files, output.Split('\n').Take(4));
        Assert.Contains($"It prints {prints}, until you change it", output);
        var texts = files.Select(f => File.ReadAllText(Path.Combine(_home, f))).ToList();
        Assert.All(texts, text => Assert.DoesNotMatch("(?<!My)Counting|(?<!my-)counting|-leader|-acceptor", text));
        Assert.Contains($"class MyCounting{type}(RoleContext context) : {type}(context)", texts[0]);
        Assert.Contains($"role.{role} = \"AkkaPaxos.Experiments.MyCounting.MyCounting{type}, AkkaPaxos.Experiments\"", texts[1]);
    }

    [Theory]
    [InlineData("--new My-Idea", "expected a name of lowercase letters")]
    [InlineData("--new ../idea", "expected a name of lowercase letters")]
    [InlineData("--new idea-", "expected a name of lowercase letters")]
    [InlineData("--new", "--new: a value is missing")]
    [InlineData("--new idea --role fetcher", "--role fetcher: expected leader, acceptor or replica")]
    [InlineData("--new idea --draw", "--draw cannot be combined with --new")]
    [InlineData("--new counting", "is taken: src/AkkaPaxos.Experiments/Counting/CountingReplica.cs already exists")]
    [InlineData("--new thrifty", "is taken: hocon/experiments/thrifty.conf already exists")]
    [InlineData("--new leader", "Leader is already an identifier")]
    [InlineData("--new list", "List is already an identifier")]
    [InlineData("--new tests", "Tests is already an identifier")]
    public async Task What_cannot_be_is_refused_in_a_line(string arguments, string why)
    {
        var before = Directory.EnumerateFiles(_home, "*", SearchOption.AllDirectories).Count();
        var (code, output, error) = await Run(arguments.Split(' '));
        Assert.Equal((2, ""), (code, output));
        Assert.Contains(why, error);
        Assert.Single(error.Trim().Split('\n'));
        Assert.Equal(before, Directory.EnumerateFiles(_home, "*", SearchOption.AllDirectories).Count());
    }
}
