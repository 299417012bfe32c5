using System.Text.Json.Serialization;
using CasPaxos.Locks;
using CasPaxos.Reconfiguration;

namespace CasPaxos;

/// <summary>The JSON code of this library. It is generated, so it works in trimmed programs too.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ConfigurationCodec.FormatDocument))]
[JsonSerializable(typeof(ConfigurationCodec.Document))]
[JsonSerializable(typeof(LockQueue.Stored))]
[JsonSerializable(typeof(Guid[]))]
[JsonSerializable(typeof(HashSet<Guid>))]
internal sealed partial class GeneratedJson : JsonSerializerContext;
