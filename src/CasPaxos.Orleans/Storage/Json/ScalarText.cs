using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Newtonsoft.Json.Linq;

namespace CasPaxos.Orleans.Storage;

/// <summary>Writes and reads numbers, texts and times, in the notation of Newtonsoft, without any loss.</summary>
internal static class ScalarText
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly HashSet<Type> Types =
    [
        typeof(string), typeof(decimal), typeof(DateTime), typeof(DateTimeOffset), typeof(TimeSpan), typeof(Guid),
        typeof(DateOnly), typeof(TimeOnly), typeof(Uri), typeof(BigInteger), typeof(byte[]),
    ];

    private static readonly SearchValues<char> Special = SearchValues.Create(
    [
        .. Enumerable.Range(0, ' ').Concat(Enumerable.Range(0xD800, 0x800)).Select(static one => (char)one),
        .. "\"\\\u0085\u2028\u2029",
    ]);

    public static bool Has(Type type) =>
        Types.Contains(type) || type.IsEnum || (type.IsPrimitive && type != typeof(nint) && type != typeof(nuint));

    /// <summary>True if a read that is told no type gives a value of this type.</summary>
    public static bool NeedsNoType(object value) => value switch
    {
        string text => !LooksLikeTime(text),
        double number => double.IsFinite(number),
        _ => value is bool or long or DateTime,
    };

    public static void Write(StringBuilder json, object value)
    {
        _ = value switch
        {
            string text => WriteText(json, text),
            bool flag => json.Append(flag ? "true" : "false"),
            int number => json.Append(Invariant, $"{number}"),
            long number => json.Append(Invariant, $"{number}"),

            // Newtonsoft writes 5m as 5.0, which is another decimal. With an exponent, it is still no integer to SQL.
            decimal number => json.Append(Invariant, $"{number}").Append(number.Scale == 0 ? "e0" : ""),
            double number => WriteFraction(json, number),
            float number => WriteFraction(json, number),
            Enum constant => json.Append(Invariant, $"{constant:D}"),
            DateTime time => json.Append(Invariant, $"\"{time:yyyy-MM-ddTHH:mm:ss.FFFFFFFK}\""),
            DateTimeOffset time => json.Append(Invariant, $"\"{time:yyyy-MM-ddTHH:mm:ss.FFFFFFFzzz}\""),
            DateOnly date => json.Append(Invariant, $"\"{date:yyyy-MM-dd}\""),
            TimeOnly time => json.Append(Invariant, $"\"{time:HH:mm:ss.FFFFFFF}\""),
            Guid or TimeSpan => json.Append(Invariant, $"\"{value}\""),
            byte[] bytes => json.Append('"').Append(Convert.ToBase64String(bytes)).Append('"'),
            char one => WriteText(json, one.ToString()),
            Uri address => WriteText(json, address.OriginalString),
            _ => json.Append(Invariant, $"{value}"),
        };
    }

    /// <summary>Reads the usual notation of a type. Newtonsoft knows the conversions of all others.</summary>
    /// <returns>Null if the value has another notation.</returns>
    public static object? TryRead(JsonElement json, Type type) => json.ValueKind switch
    {
        JsonValueKind.String => TryReadText(json, type),
        JsonValueKind.Number => TryReadNumber(json, type),
        JsonValueKind.True or JsonValueKind.False when type == typeof(bool) || type == typeof(object) =>
            json.GetBoolean(),
        _ => null,
    };

    /// <summary>Reads untyped JSON. Newtonsoft would change long fractions, and texts that look like times.</summary>
    public static JToken ReadToken(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object => new JObject(json.EnumerateObject().GroupBy(NameOf)
            .Select(static one => new JProperty(one.Key, ReadToken(one.Last().Value)))),
        JsonValueKind.Array => new JArray(json.EnumerateArray().Select(ReadToken)),
        JsonValueKind.String when ReadText(json) is var text && !LooksLikeTime(text) => new JValue(text),
        _ when JToken.Parse(json.GetRawText()) is var usual
            && usual.ToString(Newtonsoft.Json.Formatting.None, []) == json.GetRawText() => usual,
        JsonValueKind.String => new JValue(ReadText(json)),
        _ => json.TryGetDecimal(out var exact) && exact != 0 ? new JValue(exact) : new JValue(json.GetDouble()),
    };

    public static string NameOf(JsonProperty property) =>
        Unescape(JsonMarshal.GetRawUtf8PropertyName(property));

    private static string ReadText(JsonElement json) => Unescape(JsonMarshal.GetRawUtf8Value(json)[1..^1]);

    /// <summary>The parsers of JSON refuse or replace half a surrogate pair, as is left of a cut emoji.</summary>
    private static string Unescape(ReadOnlySpan<byte> raw) => Regex.Unescape(Encoding.UTF8.GetString(raw));

    private static bool LooksLikeTime(string text) =>
        text is [>= '0' and <= '9', _, _, _, _, _, _, _, _, _, 'T', ..] and { Length: >= 19 and <= 40 }
        || text.StartsWith("/Date(", StringComparison.Ordinal);

    private static StringBuilder WriteText(StringBuilder json, ReadOnlySpan<char> text)
    {
        json.Append('"');
        while (text.IndexOfAny(Special) is >= 0 and var at)
        {
            var isPair = at + 1 < text.Length && char.IsSurrogatePair(text[at], text[at + 1]);
            json.Append(text[..at]);
            _ = isPair ? json.Append(text.Slice(at, 2))
                : "\"\\\b\f\n\r\t".IndexOf(text[at], StringComparison.Ordinal) is >= 0 and var known
                    ? json.Append('\\').Append("\"\\bfnrt"[known])
                : json.Append(Invariant, $"\\u{(int)text[at]:x4}");
            text = text[(at + (isPair ? 2 : 1))..];
        }

        return json.Append(text).Append('"');
    }

    private static StringBuilder WriteFraction<T>(StringBuilder json, T number)
        where T : IFloatingPointIeee754<T>
    {
        Span<char> buffer = stackalloc char[32];
        number.TryFormat(buffer, out var length, "R", Invariant);
        var text = buffer[..length];
        return T.IsFinite(number)
            ? json.Append(text).Append(text.ContainsAny('.', 'E') ? "" : ".0")
            : json.Append('"').Append(text).Append('"');
    }

    private static object? TryReadText(JsonElement json, Type type) =>
        type == typeof(string) ? ReadText(json)
        : type == typeof(Guid) && json.TryGetGuid(out var id) ? id
        : type == typeof(DateTime) && json.TryGetDateTime(out var time) ? time
        : type == typeof(DateTimeOffset) && json.TryGetDateTimeOffset(out var moment) ? moment
        : type == typeof(byte[]) && json.TryGetBytesFromBase64(out var bytes) ? bytes
        : type == typeof(TimeSpan) && TimeSpan.TryParse(ReadText(json), Invariant, out var span) ? span
        : type == typeof(char) && ReadText(json) is [var one] ? one
        : type == typeof(object) && ReadText(json) is var text && !LooksLikeTime(text) ? text
        : null;

    private static object? TryReadNumber(JsonElement json, Type type) =>
        type == typeof(int) && json.TryGetInt32(out var small) ? small
        : (type == typeof(long) || type == typeof(object)) && json.TryGetInt64(out var large) ? large
        : type == typeof(decimal) && json.TryGetDecimal(out var exact) ? exact
        : type == typeof(double) && json.TryGetDouble(out var wide) ? wide
        : type == typeof(float) && json.TryGetSingle(out var narrow) ? narrow
        : type.IsEnum && json.TryGetInt64(out var constant) ? Enum.ToObject(type, constant)
        : null;
}
