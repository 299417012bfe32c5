using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using CasPaxos.Partitions;
using CasPaxos.Records;

namespace CasPaxos.Reconfiguration;

/// <summary>
/// Writes and reads <see cref="ConfigurationRecord"/> as JSON in UTF-8: for the configuration register, and for all who
/// pass a configuration on.
/// </summary>
internal static class ConfigurationCodec
{
    /// <summary>The greatest size in bytes, for a cluster with one team.</summary>
    public const int BytesMax = 32 * 1024;

    /// <summary>The greatest size in bytes with a map.</summary>
    internal const int MapBytesMax = 512 * 1024;

    private const int Format = 1;

    /// <summary>Only a cluster with a map has it. A process that knows no teams must not count its slots.</summary>
    private const int MapFormat = 2;

    /// <summary>Only a cluster with weights has it, with or without a map. The same holds here (rule W4).</summary>
    private const int WeightsFormat = 3;

    /// <summary>Room for the progress of a change. A character of a key takes up to six bytes in JSON.</summary>
    private const int ProgressMax = (6 * RegisterKey.BytesMax) + 1024;

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, // The text is not for web pages.
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        TypeInfoResolver = GeneratedJson.Default,
    };

    /// <summary>Writes a record. The oldest events of its history are left out if there is no room.</summary>
    /// <exception cref="ArgumentException">
    /// A change that begins makes the record too large. Later steps of a change always have room.
    /// </exception>
    public static byte[] Encode(ConfigurationRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        var bytes = JsonSerializer.SerializeToUtf8Bytes(ToDocument(record), Options);
        var room = record.Configuration.Map is null ? BytesMax : MapBytesMax;
        var most = record.Change is { Rewritten: 0 } ? room - ProgressMax : room;
        if (bytes.Length > most && !record.History.IsEmpty)
        {
            return Encode(record with { History = record.History.RemoveAt(0) });
        }

        return bytes.Length <= most ? bytes : throw new ArgumentException(
            $"The configuration has {bytes.Length} bytes. At most {most} are possible: use shorter addresses.");
    }

    /// <summary>Reads a record.</summary>
    /// <exception cref="RecordFormatException">A newer version wrote the bytes, or they are damaged.</exception>
    public static ConfigurationRecord Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            // The format comes first, because another format may have other fields.
            var format = JsonSerializer.Deserialize<FormatDocument>(bytes, Options).Format;
            return format is Format or MapFormat or WeightsFormat
                ? ToRecord(JsonSerializer.Deserialize<Document>(bytes, Options)!)
                : throw new RecordFormatException(
                    $"The configuration of the cluster has format {format}, but this version knows only formats " +
                    $"{Format} to {WeightsFormat}. Upgrade this process.");
        }
        catch (Exception exception) when (exception is JsonException or ArgumentException)
        {
            throw new RecordFormatException($"The configuration of the cluster is damaged: {exception.Message}");
        }
    }

    private static Document ToDocument(ConfigurationRecord record)
    {
        var (configuration, change) = (record.Configuration.Whole, record.Change);
        return new Document(
            configuration.IsWeighted ? WeightsFormat : configuration.Map is null ? Format : MapFormat,
            configuration.ClusterId,
            configuration.Epoch,
            [.. configuration.Members.Select(static member => member == default ? (Member?)null : member)],
            ToDocument(configuration.Halves),
            ToDocument(configuration.Floors),
            change is null ? null : new ChangeDocument(
                change.Id,
                change.By,
                change.Rewritten,
                ToDocument(change.Floors),
                change.Through?.Text,
                change.Total,
                change.RegistersPerSecond))
        {
            History = record.History.IsEmpty ? null : [.. record.History.Select(ToDocument)],
            Map = configuration.Map is { } map ? MapDocument.Of(map) : null,
        };
    }

    internal static HalfDocument[] ToDocument(IEnumerable<Half> halves) => [.. halves.Select(
        static half => new HalfDocument(
            [.. half.Slots], half.PrepareQuorum, half.AcceptQuorum, half.IsWeighted ? half.Weights : null))];

    internal static ImmutableArray<Half> ToHalves(HalfDocument[] halves) =>
        [.. halves.Select(static half => Half.Of(ToSet(half.Slots), half.Weights, half.Prepare, half.Accept))];

    private static EventDocument ToDocument(ConfigurationEvent one) =>
        new(one.Epoch, one.At, one.By, one.What, one.Reason, one.Fenced.Count == 0 ? null : [.. one.Fenced]);

    private static ConfigurationEvent ToEvent(EventDocument one) =>
        new(one.Epoch, one.At, one.By, one.What, one.Reason) { Fenced = ToSet(one.Fenced ?? []) };

    private static FloorsDocument ToDocument(Floors floors) =>
        new(floors.Ballot.Counter, floors.Ballot.Proposer.Value, floors.Version);

    private static ConfigurationRecord ToRecord(Document document)
    {
        ImmutableArray<Member> members = [.. document.Members.Select(static member => member.GetValueOrDefault())];
        var (id, epoch, floors) = (document.Cluster, document.Epoch, ToFloors(document.Floors));
        var configuration = document is { Format: Format } or { Format: WeightsFormat, Map: null }
            ? new Configuration(id, epoch, members, ToHalves(document.Halves), floors)
            : new Configuration(
                id, epoch, members, (document.Map ?? throw new JsonException("It lacks its map.")).ToMap(), floors);
        var progress = document.Change is not { } change ? null : new ChangeProgress(
            change.Id,
            change.By,
            change.Through is { } through ? new RegisterKey(through) : null,
            change.Rewritten,
            ToFloors(change.Floors))
        {
            Total = change.Total,
            RegistersPerSecond = change.Rate,
        };
        return new ConfigurationRecord(configuration, progress)
        {
            History = [.. (document.History ?? []).Select(ToEvent)],
        };
    }

    private static Floors ToFloors(FloorsDocument floors) =>
        new(new Ballot(floors.Counter, new ProposerId(floors.Proposer)), floors.Version);

    private static SlotSet ToSet(int[] slots) => slots.Aggregate(
        default(SlotSet),
        static (set, slot) => slot is >= 0 and < SlotSet.NumbersMax
            ? set.With(slot)
            : throw new JsonException($"No replica has the number {slot}."));

    internal readonly record struct FormatDocument(int Format);

    internal sealed record Document(
        int Format,
        Guid Cluster,
        long Epoch,
        Member?[] Members, // By the number of their slots; null for a number that no slot has.
        HalfDocument[] Halves,
        FloorsDocument Floors,
        ChangeDocument? Change = null)
    {
        public EventDocument[]? History { get; init; }

        public MapDocument? Map { get; init; }
    }

    internal readonly record struct HalfDocument(int[] Slots, int Prepare, int Accept, int[]? Weights = null);

    internal sealed record EventDocument(
        long Epoch, DateTimeOffset At, string By, string What, string? Reason = null, int[]? Fenced = null);

    internal sealed record FloorsDocument(long Counter, Guid Proposer, long Version);

    internal sealed record ChangeDocument(
        Guid Id,
        string By,
        long Rewritten,
        FloorsDocument Floors,
        string? Through = null,
        long? Total = null,
        int? Rate = null);
}
