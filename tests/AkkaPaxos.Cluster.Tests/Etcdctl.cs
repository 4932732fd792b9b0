namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs <c>etcdctl</c>: Debian's package <c>etcd-client</c>, which .ci/run installs.</summary>
public sealed class FactWithEtcdctlAttribute : FactAttribute
{
    /// <summary>Skips where there is none.</summary>
    public FactWithEtcdctlAttribute()
    {
        if (Etcdctl.Program is null) Skip = "there is no etcdctl: Debian's package etcd-client has it";
    }
}

/// <summary>etcd's own command line.</summary>
/// <param name="endpoints">The nodes that it is told of.</param>
/// <param name="options">What it is told each time beside that.</param>
internal sealed class Etcdctl(string endpoints, params string[] options)
{
    /// <summary>Where the program is; null where it is not installed.</summary>
    public static string? Program { get; } =
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').Append("/usr/bin")
            .Select(folder => Path.Combine(folder, "etcdctl")).FirstOrDefault(File.Exists);

    /// <summary>Starts a command.</summary>
    public ChildProcess Start(params string[] arguments) =>
        Programs.Start(".", [Program!, "--endpoints", endpoints, .. options, .. arguments], ("ETCDCTL_API", "3"));

    /// <summary>Runs a command to its end.</summary>
    /// <returns>What it prints; null where it fails.</returns>
    public async Task<(string? Output, string Error)> Try(string input, params string[] arguments)
    {
        using var process = Start(arguments);
        process.Timeout = Timeout.InfiniteTimeSpan; // etcdctl has its own
        await process.Input.WriteAsync(input);
        process.Input.Close();
        var (code, output, error) = await process.ReadToEndAsync();
        return (code == 0 ? output : null, error);
    }

    /// <summary>Runs a command that succeeds.</summary>
    /// <returns>What it prints.</returns>
    public async Task<string> Run(params string[] arguments) => await RunWith("", arguments);

    /// <summary>Runs a command that reads its input, and succeeds.</summary>
    /// <returns>What it prints.</returns>
    public async Task<string> RunWith(string input, params string[] arguments)
    {
        var (output, error) = await Try(input, arguments);
        Assert.True(output is not null, $"etcdctl {string.Join(' ', arguments)}: {error}");
        return output;
    }
}
