using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Fits a group's messages into the frames of Akka.Remote, which drops larger ones. One such value would block the log.</summary>
/// <remarks>This also applies with direct links, because messages use remoting while a link is down.</remarks>
internal static class FrameLimits
{
    public const string Key = "akka.remote.dot-netty.tcp.maximum-frame-size";

    private const long BytesAroundBatch = 64 << 10;
    private const long BytesAroundRequest = 8 << 10;
    private const long BytesAroundCommand = 128;

    /// <summary>Why the configured sizes do not fit; null if they do, or if remoting is not configured.</summary>
    public static string? Problem(ProtocolSettings configured, Config config)
    {
        (string Key, long Bytes)[] sizes =
        [
            ("max-request-bytes", configured.MaxRequestBytes), ("batch.bytes", configured.BatchBytes), ("page-bytes", configured.PageBytes),
        ];
        var largest = sizes.MaxBy(size => size.Bytes);
        return FrameOf(config) < largest.Bytes + BytesAroundBatch
            ? $"{Key} = {config.GetString(Key)}: too small for messages of akkapaxos.{largest.Key} = {largest.Bytes} bytes; "
                + $"set it to {largest.Bytes + BytesAroundBatch} or more"
            : null;
    }

    /// <summary>The configured sizes if they fit, and otherwise smaller ones.</summary>
    public static ProtocolSettings Fit(ProtocolSettings configured, Config config)
    {
        if (Problem(configured, config) is null || FrameOf(config) is not (> BytesAroundRequest and var frame)) return configured;
        return configured with
        {
            MaxRequestBytes = (int)Math.Min(configured.MaxRequestBytes, frame - BytesAroundRequest),
            BatchBytes = Math.Min(configured.BatchBytes, frame / 2),
            BatchCommands = (int)Math.Min(configured.BatchCommands, frame / 4 / BytesAroundCommand),
            PageBytes = Math.Min(configured.PageBytes, frame / 2),
        };
    }

    private static long? FrameOf(Config config) => config.HasPath(Key) ? HoconText.Size(config.GetString(Key)) : null;
}
