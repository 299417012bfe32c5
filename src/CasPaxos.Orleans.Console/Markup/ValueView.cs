using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using CasPaxos.Orleans.Storage;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>Shows a value as text, as JSON, as hex, or as the state of a grain.</summary>
internal static class ValueView
{
    private const int CharactersMax = 64 * 1024;
    private const int HexBytesMax = 8 * 1024;

    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, // The page encodes the whole text.
    };

    /// <summary>Returns the views that fit a value, the most helpful one first.</summary>
    public static List<(string Name, Html Content)> Of(ReadOnlyMemory<byte> value, RegisterKey? grainState)
    {
        var isText = Utf8.IsValid(value.Span);
        var isSmall = value.Length <= CharactersMax; // Indentation multiplies the size of a deep value.
        (string Name, Html? Content)[] views =
        [
            ("Grain state", grainState is { } key ? TryState(key, value) : null),
            ("JSON", isText && isSmall && TryIndent(value) is { } json ? Block(Cut(json)) : null),
            ("Text", isText ? Block(Cut(EditedValue.HideCrlf(Encoding.UTF8.GetString(value.Span))[0])) : null),
            ("Hex", Block(Hex(value.Span), "hex")),
        ];
        return [.. from view in views where view.Content is not null select (view.Name, view.Content!)];
    }

    public static Html Block(object content, string style = "text", string label = "Value") =>
        H($"""<pre class="{style}" role="region" aria-label="{label}" tabindex="0"><code>{content}</code></pre>""");

    public static string Cut(string text, int charactersMax = CharactersMax) => text.Length <= charactersMax ? text
        : $"{text[..charactersMax]}\n… and {text.Length - charactersMax:N0} more characters";

    private static string Hex(ReadOnlySpan<byte> value) =>
        string.Concat(value[..Math.Min(value.Length, HexBytesMax)].ToArray().Chunk(16).Select(static (line, i) =>
            $"{16 * i:x6}  {string.Join(' ', line.Select(static one => $"{one:x2}")),-47}  " +
            $"{string.Concat(line.Select(static one => one is >= 32 and < 127 ? (char)one : '.'))}\n"))
        + (value.Length > HexBytesMax ? $"… and {value.Length - HexBytesMax:N0} more bytes" : "");

    /// <summary>Shows the output of the serializer. It creates no objects, so a stored state can run no code.</summary>
    private static Html? TryState(RegisterKey key, ReadOnlyMemory<byte> value)
    {
        try
        {
            var state = GrainStateRecord.Parse(key, value);
            var content = state.Cleared ? Block("The state was cleared.") : Of(state.ToReadable(), null)[0].Content;
            return H($"{(state.FullName is null ? null : Parts.Facts(("Full name", state.FullName)))}{content}");
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    private static string? TryIndent(ReadOnlyMemory<byte> value)
    {
        try
        {
            using var json = JsonDocument.Parse(value);
            return JsonSerializer.Serialize(json, Indented);
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
