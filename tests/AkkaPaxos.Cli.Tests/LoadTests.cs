using System.Diagnostics;
using System.Text.RegularExpressions;
using AkkaPaxos.Node;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>--load</c> and <c>akkapaxos.load</c>, with assemblies that the program has never seen.</summary>
public sealed class LoadTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    // Each node greets the others until they reply, journals the replies, and logs them. Note is from another assembly.
    private const string Greeter = """
        using System; using System.Linq; using System.Collections.Generic; using System.Collections.Immutable;
        using Akka.Actor; using Akka.Event; using Akka.Persistence; using AkkaPaxos.Consensus; using AkkaPaxos.MultiPaxos;
        record Greeting<T>((NodeId Node, T Word) From, ImmutableDictionary<NodeId, Ballot> Ballots, ReadOnlyMemory<byte> Bytes, Note Note);
        record Reply(NodeId From, string Text, Value Value);
        record Checked(Reply Reply) : ICustomRecord;
        class Greeter(RoleContext context) : UntypedPersistentActor, IWithTimers
        {
            readonly HashSet<NodeId> _replied = [context.Self];
            public ITimerScheduler Timers { get; set; }
            public override string PersistenceId => context.PersistenceId("greeter");
            protected override void PreStart() => Timers.StartPeriodicTimer("tick", "tick", TimeSpan.FromMilliseconds(200));
            protected override void OnRecover(object e) { Keep("recovered", e); }
            protected override void OnCommand(object message)
            {
                var word = Context.System.Settings.Config.GetString("akkapaxos.phrases.word");
                if (message is "tick")
                    foreach (var node in context.Membership.Latest.Ids.Except(_replied))
                        context.Peers.Find(node, "greeter").Tell(new Greeting<string>((context.Self, word),
                            ImmutableDictionary<NodeId, Ballot>.Empty.Add(node, new Ballot(7, node)), new byte[] { 42 }, new("noted")));
                if (message is Greeting<string> g)
                    Sender.Tell(new Reply(context.Self,
                        $"{g.From.Word} {g.Ballots[context.Self]} {g.Bytes.Span[0]} {g.Note.Text}", Value.NoOp));
                if (message is Reply reply) Persist<object>(_replied.Count == 1 ? reply : new Checked(reply), e => Keep("stored", e));
            }
            void Keep(string how, object e)
            {
                if ((e is Checked record ? record.Reply : e) is not Reply reply) return;
                if (_replied.Add(reply.From) && reply.Value.Equals(Value.NoOp)) Context.GetLogger().Info("{0} {1}", how, reply.Text);
            }
        }
        """;

    private const string Leader = "class Mine(AkkaPaxos.MultiPaxos.RoleContext c) : AkkaPaxos.MultiPaxos.Leader(c);";

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-load-").FullName;

    public void Dispose() => TestLogs.KeepAndDelete(_folder);

    private string Write(string file, string text)
    {
        var path = Path.Combine(_folder, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }

    private string Compile(string file, string source, params string[] references)
    {
        var known = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(dll => Path.GetFileName(dll) is var name && (name.StartsWith("System.", StringComparison.Ordinal)
                || name is "netstandard.dll" or "Akka.dll" or "Akka.Persistence.dll" or "AkkaPaxos.dll" or "AkkaPaxos.TestKit.dll"));
        var path = Write(file, "");
        var compilation = CSharpCompilation.Create(Path.GetFileNameWithoutExtension(file),
            [CSharpSyntaxTree.ParseText(source, path: "Source.cs", encoding: System.Text.Encoding.UTF8)],
            references.Concat(known).DistinctBy(Path.GetFileName).Where(dll => Path.GetFileName(dll) != Path.GetFileName(file))
                .Select(dll => MetadataReference.CreateFromFile(dll)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary));
        using FileStream code = File.Create(path), symbols = File.Create(Path.ChangeExtension(path, ".pdb"));
        var result = compilation.Emit(code, symbols, options: new(debugInformationFormat: DebugInformationFormat.PortablePdb));
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error)));
        return path;
    }

    private Task<(int Code, string Output)> Run(string[] arguments, params (string, string)[] environment) =>
        Programs.Run(_folder, [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), .. arguments], environment);

    private string[] Scenario(params string[] files) =>
    [
        "scenario", "run", Write("my.scenario", "protocol multipaxos\nclients c\nnodes n1 n2 n3\nset role.leader Mine, Mine\n\nelect l1\n"),
        "--rewrite", .. files.SelectMany(file => (string[])["--load", file]),
    ];

    [Fact]
    [Trait("Cost", "process")]
    public async Task A_scenario_finds_the_assembly_in_its_directory()
    {
        Compile("Mine.dll", Leader);
        var (code, output) = await Run(Scenario());
        Assert.True(code == 0, output);
        Assert.Contains("my.scenario: ok", output);
    }

    [Theory, InlineData(true, "Source.cs:7, Source.cs:8 (in part), Source.cs:12"), FullData(false, "Probed.Unused")]
    [Trait("Cost", "slow"), Trait("Guards", "protocol")]
    public async Task A_search_names_the_code_that_never_ran(bool hasSymbols, string places)
    {
        var name = $"Probed{hasSymbols}";
        var dll = Compile($"{name}.dll", """
            class Probed(AkkaPaxos.MultiPaxos.RoleContext c) : AkkaPaxos.MultiPaxos.Leader(c)
            {
                protected override void OnCommand(object message)
                {
                    lock (this)
                        if (message is System.Uri)
                            Unused();
                    if (message is System.Version) Unused();
                    base.OnCommand(message);
                }
                record Note(int Number);
                void Unused() => System.Console.WriteLine(new Note(1));
            }
            class Mutant { void Run() { } }
            class Checker : AkkaPaxos.TestKit.Simulation.ProtocolChecker
            {
                public override void OnConverged() => Check("R1", true, () => "never described");
            }
            """);
        if (!hasSymbols) File.Delete(Path.ChangeExtension(dll, ".pdb"));

        var outcome = await CommandLine.Run("simulate", "--search", "--seed", "2", "--profile", "light", "--time", "1s", "--load", dll,
            "--role", $"leader=Probed,{name}", "--checker", $"Checker,{name}");

        Assert.True(outcome.Code == 0, outcome.Output + outcome.Error);
        Assert.Contains($"never ran: {places}\n", outcome.Error);
    }

    [Fact]
    public void A_path_is_relative_to_the_file_that_names_it()
    {
        Write("shared/base.conf", """akkapaxos.load = ["a.dll"]""");
        var file = Write("node.conf", "include \"shared/base.conf\"\nname = c.dll\nakkapaxos { load += b.dll, load += ${name} }");

        string[] expected = [Path.Combine("shared", "a.dll"), "b.dll", "c.dll"];
        Assert.Equal(expected.Select(name => Path.Combine(_folder, name)), HoconFile.Load(file, []).Config.GetStringList("akkapaxos.load"));
    }

    [Fact]
    public async Task A_file_that_is_not_an_assembly_is_reported_with_the_line_that_names_it()
    {
        var (dll, file) = (Write("text.dll", "text"), Write("node.conf", "\nakkapaxos.load = [text.dll]"));

        var outcome = await CommandLine.Run("node", "--config", file);

        Assert.Equal(2, outcome.Code);
        Assert.Contains($"node.conf:2:1: akkapaxos.load: {dll}: is not a .NET assembly", Assert.Single(outcome.ErrorLines));
    }

    [Fact]
    public void Custom_roles_may_have_sections_of_their_own_but_typos_are_still_refused()
    {
        const string role = "akkapaxos.role.leader=AkkaPaxos.MultiPaxos.Leader, AkkaPaxos";
        Assert.Equal(3, NodeConfig.Of(NodeConfig.Load(null, [role, "akkapaxos.mine.count=3"])).GetInt("akkapaxos.mine.count"));
        string[][] wrong = [["akkapaxos.mine.count=3"], [role, "akkapaxos.laeder.timeout=1s"], [role, "akkapaxos.leader.timeut=1s"]];
        Assert.All(wrong, set => Assert.Throws<HoconFileException>(() => NodeConfig.Of(NodeConfig.Load(null, set))));
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task An_assembly_that_cannot_run_here_is_refused_in_one_line()
    {
        var newer = Compile("minor/AkkaPaxos.dll", "namespace AkkaPaxos.Node { public class Paxos { public static void Fly() { } } }");
        var major = Compile("major/AkkaPaxos.dll", """[assembly: System.Reflection.AssemblyVersion("99.0")] public class Future;""");
        (string[] Files, string Error)[] cases =
        [
            ([], "load its assembly with --load"),
            ([Compile("a/Mine.dll", Leader), Compile("b/Mine.dll", Leader + "class More;")], "a different assembly named Mine"),
            ([Compile("c/Mine.dll", "class Mine { void M() => AkkaPaxos.Node.Paxos.Fly(); }", newer)], "uses Paxos.Fly, which AkkaPaxos"),
            ([Compile("d/Mine.dll", "class Mine : Future;", major)], "was built against AkkaPaxos 99"),
            ([Compile("e/Mine.dll", "class Mine : Base;", Compile("Lost.dll", "public class Base;"))], "'Lost, "),
        ];
        foreach (var (files, error) in cases)
        {
            var (code, output) = await Run(Scenario(files));
            Assert.Contains(error, Assert.Single(output.TrimEnd().Split('\n')));
            Assert.Equal(2, code);
        }
    }

    [Trait("Cost", "full")]
    [Fact]
    public async Task A_package_that_a_class_library_did_not_copy_is_found_in_the_package_cache()
    {
        var package = Compile("cache/helper/1.0.0/lib/Helper.dll", "public interface IHelper;");
        var mine = Compile("out/Mine.dll", Leader.Replace(";", ", IHelper;"), package);
        Write("out/Mine.deps.json", """
            { "runtimeTarget": { "name": "net" }, "targets": { "net": { "Helper/1.0.0": { "runtime": { "lib/Helper.dll": {} } } } },
              "libraries": { "Helper/1.0.0": { "type": "package", "sha512": "", "path": "helper/1.0.0" } } }
            """);

        var (code, output) = await Run(Scenario(mine, mine), ("NUGET_PACKAGES", Path.Combine(_folder, "cache")));

        Assert.True(code == 0, output);
    }

    [Trait("Cost", "full")]
    [Theory]
    [InlineData("direct", "log")]
    [InlineData("akka", "sql")]
    public async Task A_loaded_role_exchanges_and_journals_its_own_messages_on_three_nodes(string links, string journal)
    {
        var mine = Compile("out/Mine.dll", Greeter, Compile("out/Notes.dll", "public record Note(string Text);"));
        string[] settings = [$"akkapaxos.links={links}", $"akkapaxos.journal={journal}", "akkapaxos.phrases.word=hello"];
        string[] options = ["--load", mine, "--role", "greeter=Greeter,Mine", .. settings.SelectMany(s => (string[])["--set", s])];
        string[] line = [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), "cluster", "--directory", _folder, "--timeout", "3m"];
        var nodes = Enumerable.Range(1, 3).Select(id => Path.Combine(_folder, $"node{id}")).ToList();
        using (var cluster = Programs.Start(_folder, [.. line, .. options]))
        {
            cluster.Timeout = Timeout;
            Assert.StartsWith("node 1: ", await cluster.ReadLineAsync());
            await WaitForReplies("stored");
        }

        // The cluster's claims on its ports have ended with it, so another test could take them: see LocalPorts.
        var ports = nodes.SelectMany(node => Regex.Matches(File.ReadAllText(Path.Combine(node, "node.conf")), @"\b[23]\d{4}\b"));
        foreach (var port in ports.Select(match => int.Parse(match.Value)).Distinct()) Ports.Claim(port);
        var restarted = nodes.ConvertAll(node => Programs.StartLogged(Path.Combine(node, "node.log"), _folder,
            [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), "node", "--config", Path.Combine(node, "node.conf"), .. options]));
        try
        {
            await WaitForReplies("recovered");
            await Task.WhenAll(restarted.Select(node => node.StopAsync()));
        }
        finally
        {
            restarted.ForEach(node => node.Dispose());
        }
        var (code, output) = await Run(["journal", "verify", "--data-directory", Path.Combine(nodes[0], "data"), "--load", mine]);
        Assert.True(code == 0, output);
        (_, output) = await Run(["journal", "verify", "--data-directory", Path.Combine(nodes[0], "data")]);
        Assert.True(output.Contains("Load it with --load") && !output.Contains("corrupt"), output);

        async Task WaitForReplies(string how)
        {
            var waited = Stopwatch.StartNew();
            for (var id = 1; id <= 3; id++)
                foreach (var other in Enumerable.Range(1, 3).Except([id]))
                    while (Log(id) is var log && !log.Contains($"{how} hello 7.{other} 42 noted"))
                    {
                        Assert.True(waited.Elapsed < Timeout, log);
                        await Task.Delay(100);
                    }
        }

        string Log(int id)
        {
            using var log = new StreamReader(File.Open(Path.Combine(nodes[id - 1], "node.log"), FileMode.Open, FileAccess.Read,
                FileShare.ReadWrite));
            return log.ReadToEnd();
        }
    }
}
