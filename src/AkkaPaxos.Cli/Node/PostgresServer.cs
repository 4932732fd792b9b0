using AkkaPaxos.Node;
using Npgsql;

namespace AkkaPaxos.Cli;

/// <summary>Verifies the durability of stores in PostgreSQL, on a connection like the plugin's own.</summary>
internal sealed class PostgresServer : IDatabaseServer
{
    /// <summary>Whether a linq2db provider is PostgreSQL's. Its name may end in a server version.</summary>
    public static bool IsProvider(string provider) => provider.StartsWith("PostgreSQL", StringComparison.Ordinal);

    /// <summary>The connection string for <c>akkapaxos.durability = relaxed</c>.</summary>
    public static string WithoutSync(string connectionString)
    {
        var builder = new NpgsqlConnectionStringBuilder(connectionString);
        builder.Options = $"{builder.Options} -c synchronous_commit=off".Trim();
        return builder.ConnectionString;
    }

    public Durability? Verify(string store, string provider, string connectionString, bool isRelaxed)
    {
        if (!IsProvider(provider)) return null;
        using var connection = new NpgsqlConnection(isRelaxed ? WithoutSync(connectionString) : connectionString);
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = "SELECT current_setting('synchronous_commit'), current_setting('fsync'), current_setting('full_page_writes')";
        using var row = command.ExecuteReader();
        row.Read();
        var (commit, fsync, pages) = (row.GetString(0), row.GetString(1), row.GetString(2));
        return StoreFiles.Verified(
            $"{Durability.Words(store)} in {connection.Database} at {connection.Host}:{connection.Port}: PostgreSQL "
                + $"{connection.ServerVersion}, synchronous_commit = {commit}, fsync = {fsync}, full_page_writes = {pages}",
            // With `local` a commit waits for this server's disk and not for its standbys, which is all that Paxos needs.
            commit is "on" or "local" or "remote_write" or "remote_apply" && fsync == "on" && pages == "on",
            "synchronous_commit must not be off, fsync and full_page_writes must be on", isRelaxed);
    }

    // data_corrupted and index_corrupted.
    public bool IsCorrupt(Exception failure) => failure is PostgresException { SqlState: "XX001" or "XX002" };
}
