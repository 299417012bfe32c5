using System.Globalization;
using System.Text.RegularExpressions;

namespace CasPaxos.Registers;

/// <summary>Keeps a message readable when it quotes an overlong name or value.</summary>
internal static partial class MessageText
{
    /// <summary>Above the length of any key and of usual paths, which are thus quoted whole.</summary>
    private const int WordLengthMax = 2000;

    /// <summary>Limits a quotation that has blanks in it. Lists of many mistakes stay below this.</summary>
    private const int LengthMax = 16_000;

    /// <summary>Leaves out the middle of each overlong word, and then that of an overlong message.</summary>
    public static string Shorten(string message)
    {
        if (message.Length <= WordLengthMax)
        {
            return message;
        }

        message = Words().Replace(
            message, static word => word.Length > WordLengthMax ? Cut(word.Value, kept: 60) : word.Value);
        return message.Length > LengthMax ? Cut(message, kept: 400) : message;
    }

    /// <summary>The end stays too, because it has the closing quote, or the limit and the remedy.</summary>
    private static string Cut(string text, int kept)
    {
        var from = char.IsLowSurrogate(text[kept]) ? kept - 1 : kept;
        var to = text.Length - (char.IsLowSurrogate(text[^kept]) ? kept - 1 : kept);
        return string.Create(
            CultureInfo.InvariantCulture, $"{text[..from]}...({to - from:N0} more characters)...{text[to..]}");
    }

    [GeneratedRegex(@"\S+")]
    private static partial Regex Words();
}
