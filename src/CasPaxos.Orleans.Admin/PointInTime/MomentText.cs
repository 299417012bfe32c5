using System.Globalization;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Validation;

namespace CasPaxos.Orleans.PointInTime;

/// <summary>Reads a time as people type it, such as 2026-12-21T14:05Z, "yesterday 14:05" or "20m ago".</summary>
internal static partial class MomentText
{
    /// <param name="text">The text.</param>
    /// <param name="now">The present.</param>
    /// <param name="zone">The zone of a time that names none; null if the local one is not known.</param>
    /// <returns>Null for "now" and "latest".</returns>
    /// <exception cref="ArgumentException">The text is not a time, or means two times, or needs the zone.</exception>
    public static DateTimeOffset? Read(string text, DateTimeOffset now, TimeZoneInfo? zone)
    {
        var typed = Blanks().Replace(text, " ").Trim(' ', '"', '\'');
        var plain = typed.ToUpperInvariant();
        if (plain is "NOW" or "LATEST")
        {
            return null;
        }

        try
        {
            var ago = plain.EndsWith("AGO", StringComparison.Ordinal) ? DurationText.Read(typed[..^3]) : null;
            return ago is not null ? now - ago
                : Written().Match(Compact().Replace(plain, "$1-$2-$3T$4:$5:$6")) is { Success: true } match
                    && (match.Groups["day"].Success || match.Groups["hour"].Success)
                ? ReadWritten(match.Groups, now, zone, text)
                : throw Wrong(text);
        }
        catch (ArgumentOutOfRangeException)
        {
            throw Wrong(text);
        }
    }

    /// <summary>Writes a moment in UTC and in local time if its zone is known.</summary>
    public static string Describe(DateTimeOffset moment, TimeZoneInfo? zone)
    {
        var utc = string.Create(CultureInfo.InvariantCulture, $"{moment.UtcDateTime:yyyy-MM-dd HH:mm:ss.fff} UTC");
        return zone is null ? utc : string.Create(
            CultureInfo.InvariantCulture,
            $"{utc}, which is {TimeZoneInfo.ConvertTime(moment, zone):yyyy-MM-dd HH:mm:ss.fff zzz} in local time");
    }

    private static DateTimeOffset ReadWritten(
        GroupCollection parts, DateTimeOffset now, TimeZoneInfo? zone, string text)
    {
        zone ??= parts["zone"].Success ? TimeZoneInfo.Utc : throw new ArgumentException(
            $"'{text.Trim()}' is a local time, but the variable TZ is '{LocalZone.Variable}', and this machine knows " +
            "no such time zone. Add an offset to the time, such as +01:00 or Z, or set TZ to a name such as " +
            "Europe/Berlin. Names need the package tzdata.");
        TimeSpan? offset = !parts["zone"].Success ? null
            : (parts["sign"].Value is "-" ? -1 : 1) * new TimeSpan(Number("zoneHours"), Number("zoneMinutes"), 0);
        var today = (offset is { } given ? now.ToOffset(given) : TimeZoneInfo.ConvertTime(now, zone)).Date;
        var day = parts["year"].Success ? new DateTime(Number("year"), Number("month"), Number("date"))
            : today.AddDays(parts["day"].Value is "YESTERDAY" ? -1 : 0);
        var local = new DateTime(day.Year, day.Month, day.Day, Number("hour"), Number("minute"), Number("second"))
            .AddTicks(int.Parse(parts["fraction"].Value.PadRight(7, '0')[..7], CultureInfo.InvariantCulture));
        return offset is null && (zone.IsAmbiguousTime(local) || zone.IsInvalidTime(local))
            ? throw new ArgumentException(
                $"The clocks in {zone.Id} change at '{text.Trim()}', so this time exists twice or not at all. Add " +
                "its offset, such as +01:00, or give it in UTC.")
            : new DateTimeOffset(local, offset ?? zone.GetUtcOffset(local));

        int Number(string name) => parts[name].Success ? int.Parse(parts[name].Value, CultureInfo.InvariantCulture) : 0;
    }

    private static ArgumentException Wrong(string text) => new(
        $"'{text.Trim()}' is not a time. Write it like 2026-12-21T14:05:00Z, '2026-12-21 14:05', 14:05, " +
        "'yesterday 14:05' or '20m ago'.");

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();

    /// <summary>The form in the names of files.</summary>
    [GeneratedRegex("^([0-9]{4})([0-9]{2})([0-9]{2})T([0-9]{2})([0-9]{2})([0-9]{2})")]
    private static partial Regex Compact();

    [GeneratedRegex(
        "^(?<day>(?<year>[0-9]{4})[-/](?<month>[0-9]{1,2})[-/](?<date>[0-9]{1,2})(?![0-9])|TODAY|YESTERDAY)?[T ]?"
        + "((?<hour>[0-9]{1,2}):(?<minute>[0-9]{2})(:(?<second>[0-9]{2})([.,](?<fraction>[0-9]{1,9}))?)?)? ?"
        + "(?<zone>Z|UTC|GMT|(UTC|GMT)?(?<sign>[+-])(?<zoneHours>[0-9]{1,2})(:?(?<zoneMinutes>[0-5][0-9]))?)?$")]
    private static partial Regex Written();
}
