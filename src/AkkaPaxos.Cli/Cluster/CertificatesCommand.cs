using System.CommandLine;
using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos certificates</c>: makes certificates to try TLS with.</summary>
internal static partial class CertificatesCommand
{
    private const string ThisMachine = "localhost,127.0.0.1,::1";

    public static Command Create(Terminal terminal)
    {
        var folder = new Argument<string>("folder")
        {
            Description = "The output directory, created if missing. Each certificate is written as NAME.crt and NAME.key.",
            HelpName = "FOLDER"
        };
        var nodes = CliOption.Of<string[]>("--node", "NAME=host,...",
            "Create a node certificate for these host names and IP addresses. May be repeated. "
            + $"Default without --client: node={ThisMachine}, and a client certificate for root.");
        var users = CliOption.Of<string[]>("--client", "USER", "Create a certificate that identifies this user to nodes. May be repeated.");
        var days = CliOption.Of<int>("--days", "N", "How many days the certificates are valid.", defaultValue: 365);
        days.Validators.Add(r =>
        {
            if (r.Tokens is [var given] && !(int.TryParse(given.Value, out var n) && n is >= 1 and <= 3650))
                r.AddError($"--days: {given.Value} is not a whole number from 1 to 3650");
        });
        var overwrite = new Option<bool>("--overwrite")
        {
            Description = "Replace existing certificates, but not the CA. Running nodes reload them."
        };
        var command = new Command("certificates", """
            Creates node and user certificates for testing TLS.

            They are signed by the certificate authority (CA) in the directory (ca.crt,
            ca.key), which is created if missing. Anyone who has ca.key can issue more
            certificates, so use your own CA in production.
            """)
        {
            folder, nodes, users, days, overwrite,
        };
        command.SetAction(parsed =>
        {
            var (forNodes, forUsers) = (parsed.GetValue(nodes) ?? [], parsed.GetValue(users) ?? []);
            if (forNodes.Length + forUsers.Length == 0) (forNodes, forUsers) = ([$"node={ThisMachine}"], ["root"]);
            Make(terminal, parsed.GetRequiredValue(folder), [.. forNodes.Select(Node)], forUsers,
                TimeSpan.FromDays(parsed.GetValue(days)), parsed.GetValue(overwrite));
            return 0;
        });
        return command;
    }

    private static void Make(Terminal terminal, string folder, IReadOnlyList<(string Name, string[] Hosts)> nodes,
        IReadOnlyList<string> users, TimeSpan time, bool overwrite)
    {
        List<string> names = [.. nodes.Select(n => n.Name), .. users];
        if (names.Find(n => !FileName().IsMatch(n)) is { } wrong)
            throw new CliException($"\"{wrong}\" is not a valid name: use only letters, digits, dots, hyphens, underscores and @", 2);
        if (names.Find(n => n == CertificateAuthority.Name || names.Count(other => other == n) > 1) is { } twice)
            throw new CliException($"{twice}: each certificate needs a unique name; {CertificateAuthority.Name} is reserved for the CA", 2);
        if (!overwrite
            && names.SelectMany(n => new[] { CertificateAuthority.CertificateIn(folder, n), CertificateAuthority.KeyIn(folder, n) })
            .FirstOrDefault(File.Exists) is { } there)
            throw new CliException($"{there} already exists, so nothing was written: use --overwrite to replace it", 2);
        try
        {
            var (authority, isNew) = CertificateAuthority.In(folder);
            using (authority)
            {
                Say(CertificateAuthority.Name, isNew ? "certificate authority" : "certificate authority (unchanged)", authority.End);
                var end = DateTimeOffset.UtcNow + time;
                if (end > authority.End) end = authority.End;
                foreach (var (name, hosts) in nodes)
                {
                    authority.IssueNode(name, hosts, end);
                    Say(name, $"node at {string.Join(", ", hosts)}", end);
                }
                foreach (var user in users)
                {
                    authority.IssueUser(user, end);
                    Say(user, $"user {user}", end);
                }
            }
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw new CliException($"{folder}: {e.Message}", 2);
        }

        void Say(string name, string whose, DateTimeOffset end) =>
            terminal.Text.WriteLine($"{CertificateAuthority.CertificateIn(folder, name)}, "
                + $"{Path.GetFileName(CertificateAuthority.KeyIn(folder, name))}: {whose}, valid until {end.UtcDateTime:yyyy-MM-dd}");
    }

    private static (string Name, string[] Hosts) Node(string text)
    {
        var parts = text.Split('=', 2);
        string[] hosts = parts.Length == 2
            ? parts[1].Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) : [];
        if (hosts.Length == 0 || hosts.Any(host => Uri.CheckHostName(host) == UriHostNameType.Unknown))
            throw new CliException($"--node: \"{text}\" must have the form node1=db1.example.com,10.0.0.1", 2);
        return (parts[0], hosts);
    }

    [GeneratedRegex(@"^[\w@][\w.@-]*$")]
    private static partial Regex FileName();
}
