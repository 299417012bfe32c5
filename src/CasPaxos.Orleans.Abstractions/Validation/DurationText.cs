using System.Globalization;
using System.Text.RegularExpressions;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Validation;

/// <summary>Reads a length of time as people type it, such as 90s, 1h30m, "2 hours" or 02:00:00.</summary>
internal static partial class DurationText
{
    /// <returns>Null if the text is no length of time, or if <see cref="FindDoubt"/> has a doubt.</returns>
    public static TimeSpan? Read(string text)
    {
        if (FindDoubt(text) is not null)
        {
            return null;
        }

        text = TypedText.Plain(text);
        if (Clock().Match(text) is { Success: true, Groups: [_, var days, var hours, var minutes, var seconds] })
        {
            return FromSeconds(
                (Number(days) * 86_400) + (Number(hours) * 3_600) + (Number(minutes) * 60) + Number(seconds));
        }

        return Parts().Match(text) is { Success: true, Groups: [_, var numbers, var units] }
            ? FromSeconds(
                numbers.Captures.Zip(units.Captures, static (number, unit) => Number(number) * SecondsOf(unit)).Sum())
            : null;
    }

    /// <summary>Reads the time to live of a register from the option or the parameter with a name.</summary>
    /// <exception cref="ArgumentException">The text is no such time.</exception>
    public static TimeSpan ReadTimeToLive(string name, string text) =>
        Read(text) is { Ticks: > 0 } time && time <= Records.LifetimeRules.Longest ? time : throw new ArgumentException(
            $"{name} is '{text}', but must be a time above 0 and at most 10,000 days, such as 10m.{FindDoubt(text)}");

    /// <summary>
    /// Finds the forms on which people and programs disagree. .NET takes 60 and 48:00:00 for days, and 00:30 for half
    /// an hour. Other programs take 6M for six months.
    /// </summary>
    /// <returns>A blank and a sentence to append to a refusal; null if the text has no such form.</returns>
    public static string? FindDoubt(string text)
    {
        text = TypedText.Plain(text);
        if (Months().IsMatch(text))
        {
            return " M could mean minutes or months. Write minutes with a small m, and months as days, such as 30d.";
        }

        return !Fields().IsMatch(text) || !text.AsSpan().ContainsAnyInRange('1', '9') ? null
            : text.Split(':') switch
            {
                [var number] => $" It could mean {number}s or {number}d.",
                [var first, var second] => $" It could mean {first}m{second}s or {first}h{second}m.",
                [var hours, ..] when int.Parse(hours, CultureInfo.InvariantCulture) >= 24 =>
                    $" It could begin with {hours}h or with {hours}d.",
                _ => null,
            };
    }

    /// <summary>Reads a value whose name has its unit, so that a plain number is clear too.</summary>
    /// <returns>The number of those units; null if the text is neither a number nor a length of time.</returns>
    public static double? ReadIn(TimeSpan unit, string text) =>
        double.TryParse(TypedText.Plain(text), NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : NumberText.Read(text) ?? Read(text) / unit;

    /// <summary>Writes a time in words that <see cref="Read"/> takes, such as "2 days 30 minutes".</summary>
    public static string Describe(TimeSpan time)
    {
        (int Count, string Unit)[] parts =
        [
            (time.Days, "day"), (time.Hours, "hour"), (time.Minutes, "minute"), (time.Seconds, "second"),
            (time.Milliseconds, "millisecond"),
        ];
        return string.Join(' ', parts.Where(static part => part.Count != 0)
            .Select(static part => $"{part.Count} {part.Unit}{(part.Count == 1 ? "" : "s")}")
            .DefaultIfEmpty("0 seconds"));
    }

    private static TimeSpan? FromSeconds(decimal seconds) =>
        seconds * TimeSpan.TicksPerSecond is var ticks and <= long.MaxValue ? new TimeSpan((long)ticks) : null;

    private static decimal SecondsOf(Capture unit) => unit.Value.ToUpperInvariant() switch
    {
        ['W', ..] => 604_800,
        ['D', ..] => 86_400,
        ['H', ..] => 3_600,
        "MS" or ['M', 'I', 'L', ..] => 0.001m,
        ['M', ..] => 60,
        _ => 1,
    };

    private static decimal Number(Capture digits) =>
        digits.Length == 0 ? 0 : decimal.Parse(digits.Value.Replace(',', '.'), CultureInfo.InvariantCulture);

    /// <summary>In 1H30M and 1M30S, the other unit shows that minutes are meant.</summary>
    [GeneratedRegex(@"^[0-9.,]+\s*M(?![A-Za-z]|\s*[0-9.,]+\s*[Ss])")]
    private static partial Regex Months();

    [GeneratedRegex(@"^\+?[0-9]{1,8}(:[0-9]{1,2}(:[0-9.]{1,10})?)?\z")]
    private static partial Regex Fields();

    [GeneratedRegex(@"^(?:([0-9]{1,8})\.)?([0-9]{1,6}):([0-5][0-9]):([0-5][0-9](?:\.[0-9]{1,7})?)\z")]
    private static partial Regex Clock();

    /// <summary>Three digits after a comma or a point could be thousands, so they must follow a zero.</summary>
    [GeneratedRegex(
        @"^(?:([0-9]{1,10}(?:[.,][0-9]{1,2})?|0[.,][0-9]{3,7})\s*"
        + @"(w|weeks?|d|days?|h|hrs?|hours?|m|mins?|minutes?|s|secs?|seconds?|ms|milliseconds?)\s*){1,5}\z",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Parts();
}
