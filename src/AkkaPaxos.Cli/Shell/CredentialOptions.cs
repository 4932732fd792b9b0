using System.CommandLine;

namespace AkkaPaxos.Cli;

/// <summary>
/// The credentials for a web service or a proxy. They come from files or the environment, because other users can read a command line.
/// </summary>
internal sealed class CredentialOptions
{
    private readonly Option<string?> _token = CliOption.Text("--token-file", "FILE",
        "Send the bearer token in this file: one that a web service's authorization policy accepts, or its admin.token. "
        + "Default: the token in the environment variable AKKAPAXOS_TOKEN.");

    private readonly Option<string?> _headers = CliOption.Text("--header-file", "FILE",
        "Send the HTTP headers in this file, one \"Name: value\" per line. Default: those in the environment variable "
        + "AKKAPAXOS_HEADER.");

    public void AddTo(Command command)
    {
        command.Add(_token);
        command.Add(_headers);
    }

    /// <summary>The headers to send with every request.</summary>
    /// <exception cref="CliException">A file is unreadable or malformed. The message never quotes its contents.</exception>
    public IReadOnlyList<(string Name, string Value)> Headers(ParseResult parsed)
    {
        List<(string, string)> headers = [];
        if (Read(parsed, _token, "AKKAPAXOS_TOKEN") is var (tokenSource, token))
            headers.Add(token.Length > 0 && IsPrintable(token)
                ? ("Authorization", token.StartsWith("Bearer ", StringComparison.OrdinalIgnoreCase) ? token : $"Bearer {token}")
                : throw new CliException($"{tokenSource}: expected a token on one line", 2));
        if (Read(parsed, _headers, "AKKAPAXOS_HEADER") is var (source, lines))
            foreach (var line in lines.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
                headers.Add(IsPrintable(line) && line.Split(':', 2, StringSplitOptions.TrimEntries) is [not "" and var name, var value]
                    ? (name, value) : throw new CliException($"{source}: expected one \"Name: value\" per line, in ASCII", 2));
        return headers;
    }

    private static bool IsPrintable(string text) => text.All(c => c is >= ' ' and <= '~');

    private static (string Source, string Text)? Read(ParseResult parsed, Option<string?> option, string variable)
    {
        if (parsed.GetValue(option) is not { } file)
            return Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? (variable, text.Trim()) : null;
        try
        {
            return ($"{option.Name} {file}", File.ReadAllText(file).Trim());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CliException($"{option.Name}: {e.Message}", 2);
        }
    }
}
