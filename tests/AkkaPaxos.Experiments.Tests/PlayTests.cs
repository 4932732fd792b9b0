using System.Net.Http.Json;
using System.Text.Json.Nodes;
using AkkaPaxos.TestKit.Playground;

namespace AkkaPaxos.Experiments.Tests;

/// <summary><c>akkapaxos play</c> with the scenario files of this repository, some of which name experiments.</summary>
public sealed class PlayTests
{
    /// <summary>Those of earlier releases have the drawings of then; AkkaPaxos.Released.Tests runs them.</summary>
    [Fact, Trait("Cost", "full")]
    public async Task Every_scenario_file_plays_to_its_end_and_draws_what_it_says()
    {
        await using var server = await PlayServer.Start(0, Beginnings.Synod("synod"));
        using var http = new HttpClient { BaseAddress = new Uri(server.Address) };
        var files = ((string[])["src", "tests", "docs", "hocon"])
            .SelectMany(folder => Directory.EnumerateFiles(Repository.PathOf(folder), "*.scenario", SearchOption.AllDirectories))
            .Where(f => !f.Split(Path.DirectorySeparatorChar)
                .Any(part => part is "bin" or "obj" or "AkkaPaxos.Released.Tests" or "AkkaPaxos.Templates")).ToList();
        Assert.True(files.Count > 50);
        foreach (var file in files)
        {
            var text = await File.ReadAllTextAsync(file);
            using var answer = await http.PostAsJsonAsync("run", new { text });
            var moment = (await answer.Content.ReadFromJsonAsync<JsonNode>())!;

            Assert.True(answer.IsSuccessStatusCode, $"{file}: {moment["problem"]}");
            Assert.All(moment["lines"]!.AsArray(), line => Assert.True(line!["problem"] is null, $"{file}: {line}"));
            if (text.Contains("\n----\n")) Assert.Equal(text, $"{moment["file"]}");
        }
    }

    [Theory]
    [InlineData("mencius", "elect l1\nrun until quiet\nadvance 60m\nrun until quiet\npropose c -> r2 V\n")]
    [InlineData("fast-paxos", "elect p1\nrun until quiet\npropose c -> p2 V\n")]
    [Trait("Cost", "slow")]
    public void A_variant_of_Paxos_is_played_by_hand(string variant, string opening)
    {
        var text = File.ReadAllText(Repository.PathOf("hocon", "experiments", $"{variant}.scenario"));
        text = text[..text.IndexOf("elect", StringComparison.Ordinal)] + opening; // its declarations
        var stage = new Stage();
        var moment = stage.Play(text);
        for (; moment.Chosen.Count == 0; moment = stage.Play(text)) text += moment.Messages[0].Hands[0].Line + "\n";

        Assert.Equal("V", Assert.Single(moment.Chosen).Value);
        Assert.All(moment.Invariants, i => Assert.Null(i.Problem));
        Assert.All(moment.Lines, l => Assert.Null(l.Problem));
    }
}
