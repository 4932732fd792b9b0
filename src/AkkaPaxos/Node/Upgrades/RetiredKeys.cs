using System.Globalization;
using Akka.Configuration;

namespace AkkaPaxos.Hocon;

/// <summary>
/// Release b0876f8: what its configuration files say otherwise than today's. Such a file is good, and is read in today's words.
/// </summary>
internal static class RetiredKeys
{
    // The largest value of a key. Today's limit is on the whole request, and leaves so much room around a value by default.
    private const string MaxValueSize = "akkapaxos.gateway.max-value-size";
    private const string MaxRequestBytes = "akkapaxos.max-request-bytes";
    private const long AroundValue = 512 << 10;
    // These were parts of the replica, and the default was acceptor, leader and replica.
    private static readonly string[] RolesOfReplica = ["snapshotter", "fetcher"];

    /// <summary>Whether a key was there in that release alone.</summary>
    public static bool Contains(string key) => key == MaxValueSize;

    /// <summary>What a user's file says by such keys, in today's, to stand behind the file.</summary>
    /// <exception cref="ConfigurationException">A value is of the wrong kind; one line that names the key.</exception>
    public static Config InTodays(Config user)
    {
        if (!user.HasPath(MaxValueSize)) return ConfigurationFactory.Empty;
        var bytes = Section.Of(user, "akkapaxos.gateway").Size("max-value-size") + AroundValue;
        return ConfigurationFactory.ParseString(string.Create(CultureInfo.InvariantCulture, $"{MaxRequestBytes} = {bytes}"));
    }

    /// <summary>The roles of a node with those that were parts of others.</summary>
    public static IReadOnlyList<string> RolesInTodays(IReadOnlyList<string> roles) =>
        roles.Contains("replica") && RolesOfReplica.Except(roles).Any() ? [.. roles.Union([.. RolesOfReplica, "admission"])] : roles;

    /// <summary>What to write in the place of such keys, in one line; null where there is none.</summary>
    public static string? Advice(Config user) =>
        user.HasPath(MaxValueSize)
            ? $"{MaxValueSize} is deprecated: replace it with {MaxRequestBytes}, which limits the whole request" : null;
}
