using CasPaxos.Registers;

namespace CasPaxos.Orleans.PointInTime;

/// <summary>Finds the local time zone. .NET takes every value of TZ that names no file of its own for UTC.</summary>
internal static class LocalZone
{
    private static readonly Lazy<TimeZoneInfo?> Found = new(static () => Find(Variable, TimeZoneInfo.Local));

    /// <summary>Null if TZ names no zone that is known here.</summary>
    public static TimeZoneInfo? Current => Found.Value;

    /// <summary>The value of TZ; null on Windows, whose clock ignores it.</summary>
    public static string? Variable => OperatingSystem.IsWindows() ? null : Environment.GetEnvironmentVariable("TZ");

    /// <param name="variable">The value of TZ.</param>
    /// <param name="system">What .NET has made of it.</param>
    public static TimeZoneInfo? Find(string? variable, TimeZoneInfo system)
    {
        var name = TypedText.Plain(variable ?? "").TrimStart(':');
        if (system.Id != TimeZoneInfo.Utc.Id || name is "" or "/etc/localtime" || (name[0] == '/' && File.Exists(name)))
        {
            return system;
        }

        // These need no zone files, which small images lack.
        return name.ToUpperInvariant().Replace("ETC/", "", StringComparison.Ordinal)
            is "UTC" or "UCT" or "GMT" or "Z" or "ZULU" or "UNIVERSAL" or "GREENWICH" ? TimeZoneInfo.Utc
            : TimeZoneInfo.TryFindSystemTimeZoneById(name, out var zone) ? zone
            : PosixZone.Read(name);
    }
}
