using System.Text.Json;
using System.Text.Json.Serialization;
using AkkaPaxos.Gateway;

namespace AkkaPaxos.Cli;

/// <summary>The types that commands read and print as JSON. The native build cannot serialize any others.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Dictionary<string, long>))]
[JsonSerializable(typeof(NodeReport))]
[JsonSerializable(typeof(PlacementStatus))]
[JsonSerializable(typeof(DrainRecorded))]
[JsonSerializable(typeof(PlacementChanged))]
[JsonSerializable(typeof(GroupRecoveryPlan))]
[JsonSerializable(typeof(RegroupingPlan))]
[JsonSerializable(typeof(RegroupingStatus))]
[JsonSerializable(typeof(ErasureResult))]
[JsonSerializable(typeof(OutboxReport))]
[JsonSerializable(typeof(EffectsReport))]
[JsonSerializable(typeof(RunningReport))]
[JsonSerializable(typeof(ParkedReport))]
[JsonSerializable(typeof(OutboxChanged))]
[JsonSerializable(typeof(TraceReport))]
[JsonSerializable(typeof(TracedCommand[]))]
[JsonSerializable(typeof(ElectionReport))]
[JsonSerializable(typeof(ResourceReport))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(Endpoints.VersionPage))]
[JsonSerializable(typeof(StatusCommand.JsonLine))]
[JsonSerializable(typeof(FinalizeCommand.Finalized))]
[JsonSerializable(typeof(BenchCommand.Figures))]
internal sealed partial class CliJson : JsonSerializerContext;
