using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Rejoining;

namespace CasPaxos.AdoNet;

/// <summary>The stored form of a <see cref="HeadState"/>: JSON, as docs/internals/formats.md describes it.</summary>
internal static partial class HeadCodec
{
    /// <summary>The format of the head, and with it of all three tables.</summary>
    public const int Format = 1;

    public static byte[] Encode(HeadState state)
    {
        var (incarnation, configuration, floors) = state.Store;
        var document = new Document(
            Format,
            state.ClusterId,
            incarnation,
            configuration is null ? null : JsonElement.Parse(ConfigurationCodec.Encode(new(configuration))),
            floors.Ballot.Counter,
            floors.Ballot.Proposer.Value,
            floors.Version,
            state.IsDraft,
            state.IsComplete,
            state.Lineage,
            state.Start,
            state.Opening,
            [.. state.EarlierOpenings],
            state.PutBack,
            state.Hold?.TotalMilliseconds,
            state.Claim,
            state.ProvedStart);
        return JsonSerializer.SerializeToUtf8Bytes(document, Json.Default.Document);
    }

    /// <exception cref="InvalidDataException">It is damaged, or of another format.</exception>
    public static HeadState Decode(byte[] bytes)
    {
        try
        {
            var format = JsonSerializer.Deserialize(bytes, Json.Default.Envelope)?.Format;
            return format == Format
                ? ToState(JsonSerializer.Deserialize(bytes, Json.Default.Document)!)
                : throw new InvalidDataException(
                    $"its tables have format {format}, and this release reads format {Format}. Use a later release.");
        }
        catch (Exception damage) when (damage is JsonException or FormatException or ArgumentException)
        {
            throw new InvalidDataException(
                $"the row in caspaxos_head cannot be read: {damage.Message} Replace the replica.", damage);
        }
    }

    private static HeadState ToState(Document stored)
    {
        var configuration = stored.Configuration is { } json
            ? ConfigurationCodec.Decode(Encoding.UTF8.GetBytes(json.GetRawText())).Configuration
            : null;
        var floors = new Floors(new(stored.FloorCounter, new(stored.FloorProposer)), stored.VersionFloor);
        return new(stored.Cluster, new(stored.Incarnation, configuration, floors))
        {
            IsDraft = stored.Draft,
            IsComplete = stored.Complete,
            Lineage = stored.Lineage,
            Start = stored.Start,
            Opening = stored.Opening,
            EarlierOpenings = [.. stored.EarlierOpenings],
            PutBack = stored.PutBack,
            Claim = stored.Claim,
            ProvedStart = stored.ProvedStart,
            Hold = stored.HoldMilliseconds is { } hold ? TimeSpan.FromMilliseconds(hold) : null,
        };
    }

    private sealed record Envelope(int Format);

    private sealed record Document(
        int Format,
        Guid Cluster,
        Guid Incarnation,
        JsonElement? Configuration,
        long FloorCounter,
        Guid FloorProposer,
        long VersionFloor,
        bool Draft,
        bool Complete,
        string Lineage,
        string? Start,
        Guid? Opening,
        OpeningMark[] EarlierOpenings,
        string? PutBack,
        double? HoldMilliseconds,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] RejoinClaim? Claim = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? ProvedStart = null);

    // A missing floor must not be read as zero.
    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true)]
    [JsonSerializable(typeof(Envelope))]
    [JsonSerializable(typeof(Document))]
    private sealed partial class Json : JsonSerializerContext;
}
