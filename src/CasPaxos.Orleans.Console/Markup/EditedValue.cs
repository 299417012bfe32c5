using System.Text;
using System.Text.Unicode;
using static CasPaxos.Orleans.Web.Html;

namespace CasPaxos.Orleans.Web;

/// <summary>
/// A value in a text area. A browser makes all line breaks the same, and the reader of forms drops a byte order mark.
/// So these travel beside the text, and a value that nobody changes keeps its bytes.
/// </summary>
/// <param name="Text">Its lines end with LF.</param>
/// <param name="IsBase64">True if the value is no text.</param>
/// <param name="Breaks">What the text does with carriage returns; empty if the value has none.</param>
/// <param name="HasBom">True if a byte order mark comes before the text.</param>
internal sealed record EditedValue(string Text, bool IsBase64, string Breaks = "", bool HasBom = false)
{
    /// <summary>Each line ends with CRLF, or else the text has a mark for each carriage return.</summary>
    private const string Crlf = "crlf", Shown = "shown";

    private const string Bom = "\uFEFF";

    public static EditedValue Of(ReadOnlyMemory<byte> value)
    {
        var whole = Encoding.UTF8.GetString(value.Span);
        var hasBom = whole.StartsWith(Bom, StringComparison.Ordinal);
        var text = hasBom ? whole[1..] : whole;
        EditedValue[] texts = !IsText(value) || text.StartsWith(Bom, StringComparison.Ordinal) ? [] :
        [
            new(text, false, "", hasBom),
            new(text.Replace("\r\n", "\n", StringComparison.Ordinal), false, Crlf, hasBom),
            new(text.Replace("\r", ShownReturn, StringComparison.Ordinal), false, Shown, hasBom),
        ];
        return Array.Find(texts, one => !one.Text.Contains('\r') && value.Span.SequenceEqual(one.ToBytes()))
            ?? new(Convert.ToBase64String(value.Span), IsBase64: true);
    }

    /// <summary>Returns texts without their carriage returns, if these only end all lines of all of them.</summary>
    public static string[] HideCrlf(params string[] texts)
    {
        var plain = Array.ConvertAll(texts, static text => text.Replace("\r\n", "\n", StringComparison.Ordinal));
        return plain.Select(static text => text.Replace("\n", "\r\n", StringComparison.Ordinal)).SequenceEqual(texts)
            ? plain
            : texts;
    }

    /// <summary>Returns what a form has sent.</summary>
    public static EditedValue In(Visit visit) =>
        new(visit.Field("value"), visit.Field("base64") is not "", visit.Field("breaks"), visit.Field("bom") is not "");

    public static bool IsText(ReadOnlyMemory<byte> value) => Utf8.IsValid(value.Span)
        && !Encoding.UTF8.GetString(value.Span)
            .Any(static letter => char.IsControl(letter) && letter is not ('\t' or '\r' or '\n'));

    /// <exception cref="FormatException">The text is not base64, but should be.</exception>
    public byte[] ToBytes() => IsBase64 ? Convert.FromBase64String(Text) : Encoding.UTF8.GetBytes(
        (HasBom ? Bom : "") + Breaks switch
        {
            Crlf => Text.Replace("\n", "\r\n", StringComparison.Ordinal),
            Shown => Text.Replace(ShownReturn, "\r", StringComparison.Ordinal),
            _ => Text,
        });

    /// <summary>The text begins with a line break of its own, because browsers drop the first one.</summary>
    public Html ToFields()
    {
        var hint = Breaks is Crlf ? " (lines end with CRLF)"
            : Breaks is Shown ? $" ({ShownReturn} is a carriage return)"
            : null;
        return H($"""
            <label class="wide">Value{hint} <textarea name="value" rows="16" spellcheck="false">
            {Verbatim(Text)}</textarea></label>
            {Parts.Hidden("breaks", Breaks)}{Parts.Hidden("bom", HasBom ? "on" : "")}
            {Parts.Checkbox("This is base64", "base64", IsBase64)}
            """);
    }
}
