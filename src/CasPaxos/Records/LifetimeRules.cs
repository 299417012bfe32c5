using CasPaxos.Changes;

namespace CasPaxos.Records;

/// <summary>Decides when a register with a time to live is deleted (rules E7 to E9). Times are milliseconds.</summary>
internal static class LifetimeRules
{
    /// <summary>The time between two looks of a silo at the clock.</summary>
    public const long Step = 1000;

    /// <summary>What the clock can gain on real time (rule E4).</summary>
    private const long Slack = 6 * Step;

    public static readonly TimeSpan Longest = TimeSpan.FromDays(10_000);

    /// <summary>True for the changes that take a time to live.</summary>
    public static bool Takes(Change change) =>
        Replaces(change) || change is Change.Increment or Change.Append or Change.Custom;

    /// <summary>Returns a lifetime that begins now. It errs on the late side.</summary>
    /// <param name="timeToLive">From above 0 to <see cref="Longest"/>.</param>
    /// <param name="clock">A reading.</param>
    /// <param name="elapsed">At least the real time since that reading began.</param>
    public static Lifetime Begin(TimeSpan timeToLive, ClockReading clock, long elapsed) =>
        new(clock.Id, (uint)((clock.Now + elapsed + 999) / 1000), (int)Math.Ceiling(timeToLive.TotalSeconds));

    /// <summary>Returns the lifetime of a register after a change that has written its value.</summary>
    public static Lifetime? After(Change change, Lifetime? present, Lifetime? given) =>
        Replaces(change) ? given : present ?? given;

    /// <summary>Returns the reading from which a register is deleted.</summary>
    public static long DueAt(Lifetime lifetime) => EndOf(lifetime) + Slack;

    /// <summary>An earlier reading may decide too, because it only makes a register live longer.</summary>
    public static bool IsDue(Lifetime? lifetime, ClockReading? clock) =>
        lifetime is not null && clock?.Id == lifetime.Clock && clock.Now >= DueAt(lifetime);

    /// <summary>Returns the whole seconds that are left. By another clock, or without one, that is all.</summary>
    public static TimeSpan FindLeft(Lifetime lifetime, ClockReading? clock) => TimeSpan.FromSeconds(
        clock?.Id == lifetime.Clock
            ? Math.Clamp((EndOf(lifetime) - clock.Now + 999) / 1000, 0, lifetime.Seconds)
            : lifetime.Seconds);

    private static bool Replaces(Change change) => change is Change.Put or Change.Create or Change.CompareAndSwap;

    private static long EndOf(Lifetime lifetime) => ((long)lifetime.Stamp + lifetime.Seconds) * 1000;
}
