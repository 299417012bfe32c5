using System.Globalization;
using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.PointInTime;

/// <summary>Reads a time zone in the form of POSIX, such as JST-9 or CET-1CEST,M3.5.0,M10.5.0/3.</summary>
internal static partial class PosixZone
{
    private const string Name = "([A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)";
    private const string Time = "[+-]?[0-9]{1,3}(:[0-5]?[0-9]){0,2}";
    private const string Day = @"(J?[0-9]{1,3}|M[0-9]{1,2}\.[1-5]\.[0-6])";

    /// <summary>The C library, and so <c>date</c>, takes these for a summer time that has no rules.</summary>
    private static readonly string[] UsualChanges = ["M3.2.0", "M11.1.0"];

    /// <returns>Null if the text is no such zone, or one that .NET cannot represent.</returns>
    public static TimeZoneInfo? Read(string text)
    {
        if (Zone().Match(text) is not { Success: true, Groups: var parts })
        {
            return null;
        }

        // POSIX counts the hours to the west.
        var offset = -ReadTime(parts["offset"].Value);
        var shift = parts["shifted"].Success ? -ReadTime(parts["shifted"].Value) - offset : TimeSpan.FromHours(1);
        var changes = parts["change"].Success ? [.. parts["change"].Captures.Select(one => one.Value)] : UsualChanges;
        try
        {
            // A change may lie days beside the day that names it, which a rule for all years cannot express.
            var rules = Enumerable.Range(1970, parts["summer"].Success ? 130 : 0).Select(
                year => TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
                    new(year, 1, 1), new(year, 12, 31), shift, ChangeIn(year, changes[0]), ChangeIn(year, changes[1])));
            return TimeZoneInfo.CreateCustomTimeZone(text, offset, text, text, text, [.. rules]);
        }
        catch (Exception wrong) when (wrong is ArgumentException or InvalidTimeZoneException)
        {
            return null;
        }
    }

    private static TimeZoneInfo.TransitionTime ChangeIn(int year, string change)
    {
        var parts = change.Split('/');
        var time = DayIn(year, parts[0]) + ReadTime(parts.ElementAtOrDefault(1) ?? "2");
        ArgumentOutOfRangeException.ThrowIfNotEqual(time.Year, year, nameof(change));
        return TimeZoneInfo.TransitionTime.CreateFixedDateRule(new(time.TimeOfDay.Ticks), time.Month, time.Day);
    }

    private static DateTime DayIn(int year, string day)
    {
        if (day[0] != 'M')
        {
            // J counts from 1, and leaves out February 29. A plain number counts from 0.
            var number = Number(day.TrimStart('J'));
            var isLate = number >= 60 && DateTime.IsLeapYear(year);
            return new DateTime(year, 1, 1).AddDays(day[0] == 'J' && !isLate ? number - 1 : number);
        }

        var numbers = Array.ConvertAll(day[1..].Split('.'), Number);
        var (first, week, weekday) = (new DateTime(year, numbers[0], 1), numbers[1], numbers[2]);
        var found = first.AddDays(((weekday - (int)first.DayOfWeek + 7) % 7) + (7 * (week - 1)));
        return found.Month == first.Month ? found : found.AddDays(-7); // Week 5 is the last one.
    }

    private static TimeSpan ReadTime(string text)
    {
        int[] numbers = [.. text.TrimStart('+', '-').Split(':').Select(Number), 0, 0];
        var time = new TimeSpan(numbers[0], numbers[1], numbers[2]);
        return text[0] == '-' ? -time : time;
    }

    private static int Number(string digits) => int.Parse(digits, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        "^" + Name + "(?<offset>" + Time + ")((?<summer>" + Name + ")(?<shifted>" + Time + ")?"
        + "((,(?<change>" + Day + "(/" + Time + @")?)){2})?)?\z")]
    private static partial Regex Zone();
}
