using System.Globalization;

namespace CasPaxos.Testing.Cultures;

/// <summary>Gives this process a culture and a time zone. The programs that it starts inherit the zone.</summary>
internal static class ProcessCulture
{
    /// <param name="setting">Such as "fr-FR Europe/Paris", "fr-FR", or "invariant UTC".</param>
    public static void Use(string setting)
    {
        var words = setting.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        CultureInfo.DefaultThreadCurrentCulture = words[0] == "invariant"
            ? CultureInfo.InvariantCulture
            : CultureInfo.GetCultureInfo(words[0], predefinedOnly: true);
        if (words is [_, var zone] && !OperatingSystem.IsWindows())
        {
            // The runtime would silently take UTC for a zone that is not installed.
            Environment.SetEnvironmentVariable("TZ", TimeZoneInfo.FindSystemTimeZoneById(zone).Id);
            TimeZoneInfo.ClearCachedData();
        }
    }
}
