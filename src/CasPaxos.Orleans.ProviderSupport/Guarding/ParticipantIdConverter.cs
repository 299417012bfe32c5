using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Orleans.Transactions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// System.Text.Json writes a <see cref="ParticipantId"/> whole, but reads it as empty, because it has no setters. A
/// grain would then lose the coordinator of its prepare record, and a coordinator its participants.
/// </summary>
internal sealed class ParticipantIdConverter : JsonConverter<ParticipantId>
{
    private readonly ConditionalWeakTable<JsonSerializerOptions, JsonTypeInfo> _contracts = [];

    public override ParticipantId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var stored = JsonSerializer.Deserialize(ref reader, ContractIn(options));
        return new(stored.Name, stored.Reference, stored.SupportedRoles);
    }

    public override void Write(Utf8JsonWriter writer, ParticipantId value, JsonSerializerOptions options) =>
        JsonSerializer.Serialize(
            writer, new Stored(value.Name, value.Reference, value.SupportedRoles), ContractIn(options));

    /// <summary>The resolver of an application with generated contracts does not know our private type.</summary>
    private JsonTypeInfo<Stored> ContractIn(JsonSerializerOptions options) => (JsonTypeInfo<Stored>)_contracts.GetValue(
        options, static own => new DefaultJsonTypeInfoResolver().GetTypeInfo(typeof(Stored), own));

    /// <summary>It has the same JSON, so the records that were stored without this converter open too.</summary>
    private readonly record struct Stored(string Name, GrainReference Reference, ParticipantId.Role SupportedRoles);
}
