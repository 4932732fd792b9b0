using AkkaPaxos.Gateway;

namespace AkkaPaxos.Cli;

/// <summary>What <c>akkapaxos cluster</c> and <c>akkapaxos demo</c> print about their cluster.</summary>
internal static class ClusterOutput
{
    /// <summary>Prints the transport and journal that a node reports, because files, variables and options all affect them.</summary>
    public static async Task PrintStack(LocalCluster cluster, LocalNode node, TimeSpan timeout, CancellationToken cancel)
    {
        using var endpoints = cluster.Connect(timeout);
        if ((await endpoints.Only([node.Endpoint]).Status(cancel))[0].Answer is { } status) Console.WriteLine(DescribeStack(status));
    }

    public static string DescribeStack(NodeReport status)
    {
        var found = status.Durability?.Detail.Split("; snapshots ")[0] ?? "unknown";
        var journal = found.Contains(": segments of ") ? "AkkaPaxos's append-only plugin for Akka.Persistence"
            : found.Contains(": SQLite ") ? "Akka.Persistence.Sql on SQLite"
            : found.Contains(": PostgreSQL ") ? "Akka.Persistence.Sql on PostgreSQL"
            : found.Replace("journal in ", "in ");
        return $"transport: {(status.Links == "direct" ? "direct links" : "Akka remoting")}; journal: {journal}";
    }

    public static void PrintNodes(LocalCluster cluster, LocalNode leader)
    {
        foreach (var node in cluster.Nodes)
            Console.WriteLine($"node {node.Id}: {node.Endpoint}  {node.Address}  log {node.LogFile}{(node == leader ? "  (leader)" : "")}");
    }

    public static async Task PrintCommands(LocalCluster cluster, TimeSpan timeout, CancellationToken cancel)
    {
        List<string> options = ["--endpoints", cluster.Endpoints];
        PrintVariables(("AKKAPAXOS_ENDPOINTS", cluster.Endpoints));
        if (cluster.ClientCertificates is { AreGiven: true } files)
        {
            PrintVariables(("AKKAPAXOS_CACERT", files.Authority), ("AKKAPAXOS_CERT", files.Certificate), ("AKKAPAXOS_KEY", files.Key));
            options.AddRange(["--cacert", files.Authority!, "--cert", files.Certificate!, "--key", files.Key!]);
        }
        using var endpoints = cluster.Connect(timeout);
        // Only the standard leader records its elections.
        var hasElection = (await endpoints.GetAll<ElectionReport>("/trace/election", cancel)).Any(node => node.Answer is { Round: > 0 });
        Console.WriteLine(hasElection
            ? "to draw the latest election with its scout, and the latest slot with its commander:" : "to draw the latest slot:");
        if (hasElection) Console.WriteLine($"  {PastableCommand(["trace", "--election", .. options])}");
        Console.WriteLine($"  {PastableCommand(["trace", .. options])}");
    }

    // A line to paste into PowerShell on Windows, and into a POSIX shell elsewhere.
    private static void PrintVariables(params (string Name, string? Value)[] variables) => Console.WriteLine(OperatingSystem.IsWindows()
        ? string.Join("; ", variables.Select(v => $"$env:{v.Name} = \"{v.Value}\""))
        : $"export {string.Join(' ', variables.Select(v => $"{v.Name}={v.Value}"))}");

    /// <summary>A command that runs this program, to paste into a shell. In a checkout it is not installed as <c>akkapaxos</c>.</summary>
    public static string PastableCommand(IEnumerable<string> arguments)
    {
        var path = Environment.ProcessPath!;
        string[] program = Path.GetFileNameWithoutExtension(path) switch
        {
            "akkapaxos" => ["akkapaxos"],
            "dotnet" => ["dotnet", Path.Combine(AppContext.BaseDirectory, "AkkaPaxos.Cli.dll")],
            _ => [path],
        };
        var line = string.Join(' ', program.Concat(arguments).Select(Quoted));
        return OperatingSystem.IsWindows() && line[0] == '\'' ? $"& {line}" : line;

        // For a POSIX shell, or for PowerShell on Windows.
        static string Quoted(string word) => word.All(c => char.IsAsciiLetterOrDigit(c) || "-_./=:,".Contains(c)) ? word
            : $"'{word.Replace("'", OperatingSystem.IsWindows() ? "''" : @"'\''")}'";
    }

    /// <summary>Adds advice to the error if a wait for the cluster times out.</summary>
    public static async Task<T> WithTimeoutAdvice<T>(Task<T> waiting)
    {
        try
        {
            return await waiting;
        }
        catch (TimeoutException e)
        {
            throw new CliException($"{e.Message}; use --timeout to wait longer");
        }
    }
}
