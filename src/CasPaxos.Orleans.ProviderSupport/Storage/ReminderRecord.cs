using System.Text.Json;
using System.Text.Json.Serialization;

namespace CasPaxos.Orleans;

/// <summary>A stored reminder, as JSON, which any tool can show.</summary>
/// <param name="Format">The version of the encoding; <see cref="FormatNow"/>.</param>
/// <param name="Grain">The grain that it belongs to.</param>
/// <param name="Name">Its name, unique for the grain.</param>
/// <param name="StartAt">The time when it is first due.</param>
/// <param name="Period">The time between two ticks.</param>
/// <param name="ETag">
/// A random id. Every write creates a new one, and none is used again, not even after a removal.
/// </param>
internal sealed record ReminderRecord(
    int Format, string Grain, string Name, DateTime StartAt, TimeSpan Period, string ETag)
{
    /// <summary>The encoding that this code writes, and the only one that it reads.</summary>
    public const int FormatNow = 2;

    private static readonly JsonSerializerOptions Json =
        new(JsonSerializerDefaults.Web) { TypeInfoResolver = FormattedJson.Resolver };

    /// <summary>
    /// True from the registration until the call of a tick has ended. A silo that does not know the property ignores
    /// it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool OwesFirstTick { get; init; }

    /// <summary>
    /// The time of a tick that waits for the class of its grain (rule F15); null for none. A silo that does not know
    /// the property ignores it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public DateTime? MissedTick { get; init; }

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, Json);

    /// <summary>Decodes the value of a register.</summary>
    /// <exception cref="InvalidDataException">The value is not a reminder, or has an unknown format.</exception>
    public static ReminderRecord Read(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        var record = FormattedJson.Decode<ReminderRecord>(key, "reminder", FormatNow, Json, () => value);
        return GrainId.TryParse(record.Grain, out _) && record.ETag is not null && !string.IsNullOrEmpty(record.Name)
            ? record
            : throw new InvalidDataException(
                $"Register '{key}' contains a reminder without a grain, a name or an ETag.");
    }
}
