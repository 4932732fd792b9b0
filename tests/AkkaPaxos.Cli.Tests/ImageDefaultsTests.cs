using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The variables of deploy/Dockerfile, and the manifest that runs the image.</summary>
public sealed class ImageDefaultsTests : NodeTestBase
{
    private string ImageData => Path.Combine(Folder, "image", "data");

    private Dictionary<string, string> Image =>
        Regex.Matches(File.ReadAllText(Repository.PathOf("deploy/Dockerfile")), @"(?m)^ENV (AKKAPAXOS\w+)=(\S*)").ToDictionary(
            line => line.Groups[1].Value, line => line.Groups[2].Value.Replace("/var/lib/akkapaxos/data", ImageData));

    [Fact]
    public void They_apply_only_to_keys_that_the_user_has_not_set()
    {
        var user = HoconFile.Load(Config("akkapaxos.gateway.host = 127.0.0.2"), Image, []);
        Assert.Equal([Data, "127.0.0.2", "json"], Values(user));
        Assert.Empty(user.Warnings);
        Assert.Equal([ImageData, "0.0.0.0", "json"], Values(HoconFile.Load(null, Image, [])));

        static string[] Values(HoconFile user) =>
            [.. ((string[])["data-directory", "gateway.host", "log.format"])
                .Select(key => NodeConfig.Of(user).GetString($"akkapaxos.{key}"))];
    }

    [Fact]
    public void A_file_does_not_move_a_node_away_from_the_data_in_the_images_directory()
    {
        Check(Config());
        Directory.CreateDirectory(ImageData);
        File.WriteAllText(Path.Combine(ImageData, "node.lock"), "node 1 of group default\n");
        Assert.Contains($"{ImageData}, has a node's data", Assert.ThrowsAny<ConfigurationException>(() => Check(Config())).Message);
        Check(Config($"akkapaxos.data-directory = {Hocon.HoconText.Quote($"{ImageData}/")}"));
        Check(Config(), $"akkapaxos.data-directory={Data}");
        Check(null);

        void Check(string? file, params string[] set)
        {
            var user = HoconFile.Load(file, Image, set);
            NodeConfig.RequireNoDataLeftBehind(user, new PaxosSettings(NodeConfig.Of(user)), Image);
        }
    }

    [Fact]
    public void The_manifest_admits_only_nodes_to_the_peer_ports() => Assert.Contains(
        "- ports: [{ port: nodes }, { port: links }] from: - podSelector: matchLabels: { app: akkapaxos } ---",
        Regex.Replace(File.ReadAllText(Repository.PathOf("deploy/kubernetes.yaml")), @"\s+", " "));
}
