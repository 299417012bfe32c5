using System.Globalization;
using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Validation;

/// <summary>Reads a length of time as people type it, such as 90s, 1h30m, "2 hours" or 02:00:00.</summary>
internal static partial class DurationText
{
    /// <returns>Null if the text is no length of time. A number without a unit is none.</returns>
    public static TimeSpan? Read(string text)
    {
        if (text.Count(static one => one == ':') == 2)
        {
            // .NET takes 48:00:00 for 48 days.
            return Clock().Match(text) is { Success: true, Groups: [_, var hours, var minutes, var seconds] }
                ? new TimeSpan((int)Number(hours), (int)Number(minutes), (int)Number(seconds))
                : null;
        }

        if (Parts().Match(text) is not { Success: true, Groups: [_, var numbers, var units] })
        {
            return null;
        }

        return TimeSpan.FromSeconds(
            numbers.Captures.Zip(units.Captures, static (number, unit) => Number(number) * SecondsOf(unit)).Sum());
    }

    private static int SecondsOf(Capture unit) =>
        char.ToLowerInvariant(unit.Value[0]) switch { 'd' => 86_400, 'h' => 3_600, 'm' => 60, _ => 1 };

    private static double Number(Capture digits) =>
        double.Parse(digits.Value.Replace(',', '.'), CultureInfo.InvariantCulture);

    [GeneratedRegex(@"^\s*([0-9]{1,6}):([0-5][0-9]):([0-5][0-9])\s*\z")]
    private static partial Regex Clock();

    /// <summary>Three digits after a comma could be thousands, so only two are allowed.</summary>
    [GeneratedRegex(
        @"^\s*(?:([0-9]{1,6}(?:[.,][0-9]{1,2})?)\s*"
        + @"(d|days?|h|hrs?|hours?|m|mins?|minutes?|s|secs?|seconds?)\s*){1,4}\z",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Parts();
}
