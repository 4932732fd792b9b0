using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaPaxos.Cli;

/// <summary>What commands read and print as JSON, beside the gateway's types. The native build cannot serialize any others.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Dictionary<string, long>))]
[JsonSerializable(typeof(Endpoints.VersionPage))]
[JsonSerializable(typeof(StatusCommand.JsonLine))]
[JsonSerializable(typeof(FinalizeCommand.Finalized))]
[JsonSerializable(typeof(BenchCommand.Figures))]
internal sealed partial class CliJson : JsonSerializerContext;
