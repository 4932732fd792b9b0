using System.CommandLine;
using System.Text.Json;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos import</c>: copies what an etcd serves, and follows its changes until clients can switch.</summary>
internal static class ImportCommand
{
    public static Command Create(Terminal terminal)
    {
        var (source, own) = (new SourceOptions(), new EndpointOptions());
        var untilEqual = new Option<bool>("--until-equal")
        {
            Description = "Finish as soon as both stores match and etcd receives no writes, without waiting for Enter. For scripts that "
                + "have already stopped all writes to etcd."
        };
        var restart = new Option<bool>("--restart-revisions")
        {
            Description = "Do not continue above the source's revisions. Restart all clients at the switch, and reset whatever stores "
                + "revisions, such as fencing tokens. For a source with revisions of more than 14 digits, which Lua clients round."
        };
        var command = new Command("import", """
            Copies the data of a running etcd cluster.

            Copies keys, leases, roles and users, reports when both stores match, and
            then follows etcd's changes. To switch over, stop all writes to etcd and
            press Enter: the command exits once everything is copied. After Ctrl-C, run
            the same command again to resume.

            If etcd has access control or requires certificates, protect the store first.
            """);
        source.AddTo(command);
        command.Add(untilEqual);
        command.Add(restart);
        own.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var from = source.Open(parsed, own);
            using var to = own.Open(parsed);
            var members = (await to.Read<MemberListResponse>("/v3/cluster/member/list", new MemberListRequest(), cancel)).Members;
            // Clients may know the nodes by other names than the nodes themselves do.
            using var nodes = to.All.Count >= members.Count
                ? own.Open(parsed) : own.Open(parsed, string.Join(',', members.SelectMany(member => member.ClientURLs)));
            await RequireOneRelease(nodes, members.Count, cancel);

            var import = new Import(from, to, terminal.Text.WriteLine) { RestartsRevisions = parsed.GetValue(restart) };
            try
            {
                await import.Run(parsed.GetValue(untilEqual) ? Task.CompletedTask : terminal.Line(cancel), cancel);
                return 0;
            }
            catch (CliException e) when (import.Progress is { } progress)
            {
                throw new CliException($"{e.Message}; {progress}", e.ExitCode);
            }
            catch (OperationCanceledException) when (import.Progress is { } progress)
            {
                terminal.Error.WriteLine($"akkapaxos: {progress}");
                throw;
            }
        });
        return command;
    }

    /// <summary>
    /// Refuses a cluster with a node of another release: a node that does not know an import's commands would execute them otherwise than
    /// the others, and stop.
    /// </summary>
    private static async Task RequireOneRelease(Endpoints nodes, int members, CancellationToken cancel)
    {
        if (nodes.All.Count < members)
            throw new CliException($"{members - nodes.All.Count} of {members} nodes have not published a client URL: an import "
                + "must check that all nodes run the same release; start them, or list all nodes in --endpoints");
        foreach (var (endpoint, answer, failure) in await nodes.GetAll<JsonElement>("/version", cancel))
        {
            if (failure is not null)
                throw new CliException($"{endpoint}: {failure}; an import must check that all nodes run the same release");
            if (!answer.TryGetProperty("akkapaxos", out var version))
                throw new CliException($"--endpoints: {endpoint} is not an AkkaPaxos node; this option names the import's destination", 2);
            if (version.GetString() != Paxos.Version)
                throw new CliException($"{endpoint} runs AkkaPaxos {version}, but this program is {Paxos.Version}: all nodes and this "
                    + "program must be the same release", 2);
        }
    }

    /// <summary>The options that lead to etcd: those of the other commands, with <c>from</c> before them.</summary>
    private sealed class SourceOptions
    {
        private readonly Option<string> _from = new("--from")
        {
            Description = "Comma-separated endpoints of the source etcd. Prefix them with https:// if they use TLS.",
            HelpName = "http://host:port,...",
            Required = true,
        };

        private readonly Option<string?> _user = new("--from-user")
        {
            Description = "An etcd user with the root role, if etcd's access control is enabled. Default: the common name of "
                + "--from-cert. Environment: AKKAPAXOS_FROM_USER.",
            HelpName = "name:password",
            DefaultValueFactory = _ => Environment.GetEnvironmentVariable("AKKAPAXOS_FROM_USER") is { Length: > 0 } set ? set : null,
        };

        private readonly Option<string?> _authority = File("--from-cacert", "Verify etcd with the CA certificates in this file (PEM).");
        private readonly Option<string?> _certificate = File("--from-cert", "The client certificate for etcd (PEM).");
        private readonly Option<string?> _key = File("--from-key", "The private key of that certificate (PEM).");

        private static Option<string?> File(string name, string description) => CliOption.Text(name, "FILE", description);

        public void AddTo(Command command)
        {
            foreach (var option in (Option[])[_from, _user, _authority, _certificate, _key]) command.Add(option);
        }

        public EtcdSource Open(ParseResult parsed, EndpointOptions timeouts)
        {
            var certificates = new ClientCertificates(parsed.GetValue(_authority), parsed.GetValue(_certificate), parsed.GetValue(_key));
            var endpoints = EndpointText.ParseList(parsed.GetRequiredValue(_from), certificates, _from.Name);
            var user = EndpointText.ParseUser(parsed.GetValue(_user), _user.Name);
            try
            {
                return new EtcdSource(endpoints, user, certificates, timeouts.Timeout(parsed), timeouts.DialTimeout(parsed));
            }
            catch (CliException e)
            {
                throw new CliException($"--from: {e.Message}", e.ExitCode);
            }
        }
    }
}
