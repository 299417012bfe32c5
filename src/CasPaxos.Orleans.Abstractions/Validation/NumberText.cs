using System.Globalization;
using System.Text.RegularExpressions;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Validation;

/// <summary>Reads a whole number, such as 10000, 10_000, "10,000", or 1e+06 as Helm writes it.</summary>
internal static partial class NumberText
{
    /// <returns>Null if the text is no whole number. 1.000 is none, since it may mean one or a thousand.</returns>
    public static long? Read(string text)
    {
        text = TypedText.Plain(text);
        var digits = Grouped().IsMatch(text) ? string.Concat(text.Where(char.IsAsciiDigit)) : text;
        var style = text.Contains('e', StringComparison.OrdinalIgnoreCase) ? NumberStyles.Float : NumberStyles.Integer;
        return long.TryParse(digits, style, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    [GeneratedRegex(@"^[1-9][0-9]{0,2}([,_'\p{Zs}])[0-9]{3}(\1[0-9]{3})*\z")]
    private static partial Regex Grouped();
}

/// <summary>Reads a number of bytes, such as 4194304, 4MiB, 4Mi or "1.5 GB". A GB has 1,000 MB.</summary>
internal static partial class SizeText
{
    /// <returns>Null if the text is no size. 4M is none, because programs disagree on its meaning.</returns>
    public static long? Read(string text)
    {
        if (Size().Match(TypedText.Plain(text)) is not { Success: true, Groups: [_, var digits, var unit, var binary] })
        {
            return NumberText.Read(text);
        }

        var power = unit.Success ? "KMGT".IndexOf(unit.Value, StringComparison.OrdinalIgnoreCase) + 1 : 0;
        var bytes = decimal.Parse(digits.Value.Replace(',', '.'), CultureInfo.InvariantCulture)
            * (long)Math.Pow(binary.Success ? 1024 : 1000, power);
        return bytes <= long.MaxValue ? (long)bytes : null;
    }

    [GeneratedRegex(@"^([0-9]{1,15}(?:[.,][0-9]{1,2})?)\s*(?:([KMGTkmgt])(?:([iI])[bB]?|[bB])|[bB](?:ytes?)?)\z")]
    private static partial Regex Size();
}
