using System.Net;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>A user's configuration file for one node of a <see cref="LocalCluster"/>, such as <c>hocon/cluster/node1.conf</c>.</summary>
/// <param name="Path">The file's full path.</param>
/// <param name="Id">The node's ID.</param>
/// <param name="Members">The IDs of the members that the file lists.</param>
/// <param name="Address">The actor system's address.</param>
/// <param name="Gateway">The settings of the client port.</param>
internal sealed record NodeFile(string Path, int Id, IReadOnlyList<int> Members, Address Address, GatewaySettings Gateway)
{
    /// <summary>The host at which this machine reaches the client port.</summary>
    public string ClientHost => Gateway.Host switch
    {
        "0.0.0.0" => "127.0.0.1",
        "::" => "localhost",
        var host => IPAddress.TryParse(host, out _) && host.Contains(':') && host[0] != '[' ? $"[{host}]" : host,
    };

    /// <summary>
    /// Reads the files <c>node*.conf</c> of a directory, and returns those of the initial members by ID. These are the members that every
    /// file lists: a node that is added later is listed only by itself and by later nodes.
    /// </summary>
    /// <param name="directory">The directory.</param>
    /// <param name="settings">The overrides with which the nodes will run.</param>
    /// <param name="withTls">Whether the cluster replaces the files' certificates with its own.</param>
    /// <exception cref="CliException">The files are invalid, or are not those of one cluster.</exception>
    public static IReadOnlyList<NodeFile> ReadInitialMembers(string directory, string[] settings, bool withTls)
    {
        if (!Directory.Exists(directory)) throw Invalid("no such directory; pass the directory that has the nodes' files");
        var files = Directory.GetFiles(directory, "node*.conf").Order(StringComparer.Ordinal).Select(file => Read(file, settings))
            .OfType<NodeFile>().ToList();
        if (files.Count == 0) throw Invalid("no file node*.conf in it sets akkapaxos.node-id; hocon/cluster is an example");
        if (files.GroupBy(file => file.Id).FirstOrDefault(same => same.Count() > 1) is { } twice)
            throw Invalid($"{string.Join(" and ", twice.Select(file => file.Name))} have the same akkapaxos.node-id; give each its own");
        var initial = files[0].Members.Where(id => files.All(file => file.Members.Contains(id))).Order()
            .Select(id => files.Find(file => file.Id == id) ?? throw Invalid($"member {id} has no file; add node{id}.conf")).ToList();
        if (initial.Count == 0) throw Invalid("the files have no member in common; list the initial members in each akkapaxos.members");
        foreach (var file in initial)
        {
            if (file.Gateway.Port == 0) throw Invalid($"{file.Name} has akkapaxos.gateway.port = 0; set a fixed port");
            if (file.Gateway.Certificates is not null && !withTls)
                throw Invalid($"{file.Name} enables client TLS, and this command has no certificate for it; add --tls to generate all "
                    + "certificates, or start each node with `akkapaxos node`");
        }
        return initial;

        CliException Invalid(string why) => new($"--config {directory}: {why}", NodeCommand.CannotStart);
    }

    private string Name => System.IO.Path.GetFileName(Path);

    // Null for a template or a fragment.
    private static NodeFile? Read(string path, string[] settings)
    {
        var user = NodeConfig.Load(path, settings);
        if (!user.Config.HasPath("akkapaxos.node-id")) return null;
        try
        {
            var config = NodeConfig.Of(user);
            JitBuild.RequireForStores(config);
            var node = new PaxosSettings(config);
            return new(System.IO.Path.GetFullPath(path), node.NodeId.Value, [.. node.Membership.Members.Select(member => member.Id.Value)],
                Address.Parse(node.Address), new GatewaySettings(config));
        }
        catch (ConfigurationException e)
        {
            throw new CliException(user.Describe(e), NodeCommand.CannotStart);
        }
    }
}
