using System.Globalization;
using System.Text.Json;

namespace CasPaxos.Orleans.Storage;

/// <summary>Compares JSON values by their meaning, so that a wider type or another notation is no loss.</summary>
internal static class JsonScalars
{
    /// <param name="stored">The stored value.</param>
    /// <param name="written">The value that this build writes for it.</param>
    /// <param name="type">The type of the member in this build.</param>
    public static bool AreSame(JsonElement stored, JsonElement written, Type type)
    {
        if (JsonElement.DeepEquals(stored, written))
        {
            return true;
        }

        if (TextOf(stored) is not { } before || TextOf(written) is not { } after)
        {
            return false;
        }

        if (type.IsEnum)
        {
            return Enum.TryParse(type, before, ignoreCase: true, out var one)
                && Enum.TryParse(type, after, ignoreCase: true, out var other) && one.Equals(other);
        }

        if (stored.ValueKind != written.ValueKind || type == typeof(Guid))
        {
            return before.Equals(after, StringComparison.OrdinalIgnoreCase);
        }

        return (type == typeof(DateTime) || type == typeof(DateTimeOffset)) && stored.ValueKind == JsonValueKind.String
            && stored.TryGetDateTimeOffset(out var time) && written.TryGetDateTimeOffset(out var rewritten)
            && time.EqualsExact(rewritten);
    }

    /// <summary>True for what a member has when nothing has set it.</summary>
    public static bool IsDefault(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null or JsonValueKind.False => true,
        JsonValueKind.Number => value.TryGetDouble(out var number) && number == 0,
        JsonValueKind.String => value.GetString() is "" or "00:00:00" or "0001-01-01" or "0001-01-01T00:00:00"
            or "0001-01-01T00:00:00+00:00" or "00000000-0000-0000-0000-000000000000",
        _ => false,
    };

    /// <summary>Returns the same text for 1 and 1.0.</summary>
    public static string SortKey(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetDecimal(out var number) && number != 0
            ? number.ToString("G29", CultureInfo.InvariantCulture)
            : IsDefault(value) && value.ValueKind == JsonValueKind.Number ? "0" : value.ToString();

    private static string? TextOf(JsonElement value) =>
        value.ValueKind is JsonValueKind.Object or JsonValueKind.Array or JsonValueKind.Null ? null : value.ToString();
}
