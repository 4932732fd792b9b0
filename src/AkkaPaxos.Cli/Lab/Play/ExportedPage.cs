using System.Buffers.Text;
using System.IO.Compression;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Playground;

namespace AkkaPaxos.Cli;

/// <summary>
/// Packs the playground's page and one run into a single HTML file that needs no server. The scripts are the playground's own, except that
/// <c>offline.js</c> replaces <c>server.js</c> and answers the page's requests from the embedded run.
/// </summary>
/// <remarks>The run is embedded in Base64, so none of its text can be taken for markup.</remarks>
internal static partial class ExportedPage
{
    private const string Policy = "default-src 'none'; script-src 'unsafe-inline' data:; style-src 'unsafe-inline'; img-src data:";

    private sealed record Content(string Title, IReadOnlyList<string> Paragraphs, string Text, IReadOnlyList<ReplayFrame> Frames);

    public static string Of(Replay replay, string title, IReadOnlyList<string> paragraphs) => Head().Replace(
        PlayServer.Resource("play/index.html"), _ => $"""
        <meta http-equiv="Content-Security-Policy" content="{Policy}">
        <title>{WebUtility.HtmlEncode(title)}</title>
        <link rel="icon" href="data:,">
        <style>
        {PlayServer.Resource("play/play.css")}</style>
        <script type="text/plain" id="replay">{Pack(new Content(title, paragraphs, replay.Text, replay.Frames))}</script>
        <script type="importmap">{ImportMap()}</script>
        <script type="module">import 'play.js';</script>
        """);

    // A module in a data: URL cannot import relative paths, so the imports become bare names, which the map resolves.
    private static string ImportMap()
    {
        var imports = PlayServer.Resources.Where(name => name.StartsWith("play/", StringComparison.Ordinal))
            .Select(name => name["play/".Length..]).Where(name => Path.GetExtension(name) == ".js" && name != "server.js")
            .Order(StringComparer.Ordinal).ToDictionary(name => name == "offline.js" ? "server.js" : name, name =>
                "data:text/javascript;charset=utf-8;base64,"
                + Convert.ToBase64String(Encoding.UTF8.GetBytes(PlayServer.Resource($"play/{name}").Replace(" from './", " from '"))));
        return JsonSerializer.Serialize(new { imports });
    }

    // As links.js packs a shared run.
    private static string Pack(Content content)
    {
        using var bytes = new MemoryStream();
        using (var deflate = new DeflateStream(bytes, CompressionLevel.Optimal))
            JsonSerializer.Serialize(deflate, content, PlayServer.Json);
        return Base64Url.EncodeToString(bytes.ToArray());
    }

    [GeneratedRegex("<title>.*?</script>", RegexOptions.Singleline)]
    private static partial Regex Head();
}
