using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Exchanges the present and the stored name of a class in the <c>$type</c> properties of Orleans' JSON. The classes
/// that are declared inside it follow. All other bytes stay as they are.
/// </summary>
internal sealed class JsonRenaming(string present, string stored)
{
    private readonly Regex _present = PatternOf(present);
    private readonly Regex _stored = PatternOf(stored);

    public static bool IsName(string text) =>
        text.Length > 0 && text.All(static one => char.IsLetterOrDigit(one) || one is '.' or '_' or '+' or '`');

    public ReadOnlyMemory<byte> ToPresent(ReadOnlyMemory<byte> payload) => Replace(payload, _stored, present);

    public ReadOnlyMemory<byte> ToStored(ReadOnlyMemory<byte> payload) => Replace(payload, _present, stored);

    /// <summary>Matches the whole name, also as a type argument or as the element of an array.</summary>
    private static Regex PatternOf(string name) => new($@"(?<=^|\[){Regex.Escape(name)}(?=$|[,+\[\]])");

    private static ReadOnlyMemory<byte> Replace(ReadOnlyMemory<byte> payload, Regex from, string to)
    {
        var reader = new Utf8JsonReader(payload.Span, new JsonReaderOptions { MaxDepth = int.MaxValue });
        var (result, copied) = (new ArrayBufferWriter<byte>(), 0);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueSpan.SequenceEqual("$type"u8)
                    && reader.Read() && reader.TokenType == JsonTokenType.String)
                {
                    var start = (int)reader.TokenStartIndex + 1;
                    result.Write(payload.Span[copied..start]);
                    Encoding.UTF8.GetBytes(from.Replace(Encoding.UTF8.GetString(reader.ValueSpan), to), result);
                    copied = start + reader.ValueSpan.Length;
                }
            }
        }
        catch (JsonException)
        {
            return payload; // The application's serializer writes something else.
        }

        result.Write(payload.Span[copied..]);
        return result.WrittenMemory;
    }
}
