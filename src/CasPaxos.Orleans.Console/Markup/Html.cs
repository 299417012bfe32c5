using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;

namespace CasPaxos.Orleans.Web;

/// <summary>
/// Markup from an interpolated string. Every inserted value is encoded, unless it is markup itself. There is no way to
/// turn a text into markup, so keys, values and error messages cannot become part of a page's code.
/// </summary>
[InterpolatedStringHandler]
internal sealed class Html(int literalLength, int formattedCount)
{
    /// <summary>Stands for a carriage return.</summary>
    public const string ShownReturn = "<CR>";

    private readonly StringBuilder _markup = new(literalLength + (8 * formattedCount));

    /// <summary>Makes markup where the compiler would otherwise make a string.</summary>
    public static Html H(Html markup) => markup;

    /// <summary>Encodes the text of a field. Its form sends it back, so hidden characters must stay.</summary>
    public static Html Verbatim(string text)
    {
        var encoded = new Html(text.Length, formattedCount: 0);
        encoded._markup.Append(WebUtility.HtmlEncode(text));
        return encoded;
    }

    public void AppendLiteral([System.Diagnostics.CodeAnalysis.ConstantExpected] string literal) =>
        _markup.Append(literal);

    public void AppendFormatted(object? value, string? format = null) => _ = value switch
    {
        Html markup => _markup.Append(markup._markup),
        IEnumerable<Html?> parts => _markup.AppendJoin("", parts),
        IFormattable number => AppendText(number.ToString(format, CultureInfo.InvariantCulture)),
        _ => AppendText($"{value}"),
    };

    public override string ToString() => _markup.ToString();

    /// <summary>
    /// True for characters that are invisible or reverse the text. Pages show them as escapes. The two joiners do not
    /// count, because ordinary emoji and Persian words have them.
    /// </summary>
    private static bool IsHidden(char letter) => letter is not ('\n' or '\t' or '\u200C' or '\u200D')
        && char.GetUnicodeCategory(letter) is UnicodeCategory.Control or UnicodeCategory.Format;

    private StringBuilder AppendText(string text) => _markup.Append(WebUtility.HtmlEncode(!text.Any(IsHidden) ? text
        : string.Concat(text.Select(static letter =>
            letter == '\r' ? ShownReturn : IsHidden(letter) ? $"\\u{(int)letter:x4}" : $"{letter}"))));
}
