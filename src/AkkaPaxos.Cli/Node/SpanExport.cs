using System.Runtime.CompilerServices;
using AkkaPaxos.Node;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace AkkaPaxos.Cli;

/// <summary>Sends a node's spans by OTLP, where OpenTelemetry's standard environment variables name a receiver.</summary>
internal static class SpanExport
{
    private const string General = "OTEL_EXPORTER_OTLP_", ForTraces = $"{General}TRACES_";

    private static readonly string[] Receivers = [$"{General}ENDPOINT", $"{ForTraces}ENDPOINT"];

    /// <summary>Begins to send; null where nobody is to receive anything.</summary>
    /// <param name="settings">The node's.</param>
    /// <returns>Sends what is left, and ends.</returns>
    /// <exception cref="CliException">A variable does not have a URL.</exception>
    public static IDisposable? Begin(PaxosSettings settings)
    {
        var exporters = Variable("OTEL_TRACES_EXPORTER")?.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries);
        if (exporters?.Contains("otlp") == false) return null;
        var isWanted = exporters is not null;
        foreach (var name in Receivers)
        {
            if (Variable(name) is not { } value) continue;
            if (!Uri.TryCreate(value, UriKind.Absolute, out var url) || url.Scheme is not ("http" or "https"))
                throw new CliException($"environment variable {name}: \"{value}\" is not a URL like http://127.0.0.1:4317",
                    NodeCommand.CannotStart);
            isWanted = true;
        }
        return isWanted ? Export(settings) : null;
    }

    // This is a method of its own so that a node which sends nothing does not even load OpenTelemetry.
    // The exporter is a node's only HTTP client. Replacing its factory instead of the default proxy would disable
    // OTEL_EXPORTER_OTLP_CERTIFICATE.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static TracerProvider Export(PaxosSettings settings) => Sdk.CreateTracerProviderBuilder()
        .AddSource(Spans.Name)
        .ConfigureResource(node => node
            .AddService("akkapaxos", settings.Group, Paxos.Version, false, $"{settings.Group}-{settings.NodeId}")
            .AddEnvironmentVariableDetector()) // OTEL_SERVICE_NAME counts more
        .AddOtlpExporter(Configure)
        .Build();

    // AddOtlpExporter reads only the variables for all signals.
    private static void Configure(OtlpExporterOptions otlp)
    {
        if (Variable($"{ForTraces}PROTOCOL") is { } protocol)
            otlp.Protocol = protocol == "grpc" ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;
        if (Variable($"{ForTraces}ENDPOINT") is { } endpoint) otlp.Endpoint = new Uri(endpoint);
        if (Variable($"{ForTraces}HEADERS") is { } headers) otlp.Headers = headers;
        if (int.TryParse(Variable($"{ForTraces}TIMEOUT"), out var milliseconds)) otlp.TimeoutMilliseconds = milliseconds;
        HttpClient.DefaultProxy = otlp.Protocol == OtlpExportProtocol.Grpc ? ProxyRules.Grpc : ProxyRules.Http;
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
