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
    private readonly StringBuilder _markup = new(literalLength + (8 * formattedCount));

    /// <summary>Makes markup where the compiler would otherwise make a string.</summary>
    public static Html H(Html markup) => markup;

    /// <summary>True for characters that are invisible or reverse the text. Pages show them as escapes.</summary>
    public static bool IsHidden(char letter) => letter is not ('\n' or '\t')
        && char.GetUnicodeCategory(letter) is UnicodeCategory.Control or UnicodeCategory.Format;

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

    private StringBuilder AppendText(string text) => _markup.Append(WebUtility.HtmlEncode(!text.Any(IsHidden) ? text
        : string.Concat(text.Select(static letter => IsHidden(letter) ? $"\\u{(int)letter:x4}" : $"{letter}"))));
}
