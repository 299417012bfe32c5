namespace CasPaxos.Orleans.Health;

/// <summary>What is wrong with the clock of a silo.</summary>
/// <param name="Warning">The problem and its remedy. It names no places.</param>
internal sealed record ClockHealth(string Warning)
{
    /// <summary>The name of the entry in the data of the health check, which exists only during a problem.</summary>
    public const string Name = "clock";

    public const string Remedy =
        "Orleans then misjudges which silos live, and reminders fire at wrong times. Synchronize the clocks of the " +
        "machines, as docs/runbooks/clocks.md describes.";

    /// <summary>Clocks may differ by this much. A time that is further ahead comes from a wrong one.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(5);

    /// <summary>True if a stored time cannot be right, or else the clock that it is compared with.</summary>
    public static bool IsInFuture(DateTimeOffset? time, DateTimeOffset now) => time - now > Tolerance;

    /// <summary>Compares the silos of a status; null if their clocks agree.</summary>
    public static string? FindWarning(IEnumerable<SiloStatusInfo> silos) =>
        silos.Where(static silo => silo.ClockOffset is not null).OrderBy(static silo => silo.ClockOffset).ToList()
            is [var slow, .., var fast] && fast.ClockOffset - slow.ClockOffset is { } skew && skew > Tolerance
            ? $"The clock of {NameOf(fast, "one silo")} is {Text(skew)} ahead of that of {NameOf(slow, "another")}. " +
                Remedy
            : null;

    public static string Text(TimeSpan time) => $"{TimeSpan.FromSeconds(Math.Round(time.TotalSeconds)):c}";

    private static string NameOf(SiloStatusInfo silo, string hidden) =>
        silo.Address is null ? hidden : $"silo {silo.Address}";
}
