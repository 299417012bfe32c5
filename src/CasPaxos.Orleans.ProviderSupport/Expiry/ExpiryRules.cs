using CasPaxos.Records;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Expiry;

/// <summary>What a sweep does with a state.</summary>
/// <param name="Due">The reading of the clock from which it may be deleted, if nobody uses it.</param>
/// <param name="NextMark">The mark that it needs first; null if it has the right one.</param>
internal readonly record struct Fate(long Due, ExpiryMark? NextMark)
{
    public bool IsDueAt(long now) => NextMark is null && now >= Due;
}

/// <summary>Decides about one state (rules E1, E2 and E6). No clock, no I/O. Times are milliseconds.</summary>
internal static class ExpiryRules
{
    /// <summary>Six for what the clock can gain (rule E4), and two for a silo to get to the states it holds.</summary>
    private const int SlackSteps = 8;

    private const long StepMax = 30_000;

    public static long StepOf(long age) => Math.Min(age / 50, StepMax);

    /// <summary>A use renews a stamp of this age. A smaller share would cost readers more writes.</summary>
    public static long RenewalAge(long age) => age / 10;

    public static ExpiryMark MarkOf(ExpirySettings settings, AgeRule rule, long now) =>
        new(settings.Id, (int)rule.Age.TotalSeconds, now);

    /// <summary>Returns the mark that a state must get before it is used; null if it can stay as it is.</summary>
    /// <param name="found">The mark of the state.</param>
    /// <param name="settings">Those of the user's storage.</param>
    /// <param name="rule">Its rule for the state; null for none.</param>
    /// <param name="now">Not behind the clock.</param>
    public static ExpiryMark? FindRenewal(ExpiryMark found, ExpirySettings settings, AgeRule? rule, long now)
    {
        if (rule is null)
        {
            // This user would never renew it, and a silo with a rule would delete it.
            return found.IsSet ? default(ExpiryMark) : null;
        }

        var wanted = MarkOf(settings, rule, now);
        var isFresh = found.Unstamped == wanted.Unstamped && found.Stamp > 0
            && now - found.Stamp < RenewalAge(rule.Milliseconds);
        return isFresh || !(found.IsSet || rule.NamesState) ? null : wanted;
    }

    /// <summary>Returns what becomes of a state; null if it does not expire by these settings.</summary>
    /// <param name="found">The mark of the state.</param>
    /// <param name="settings">Those of the sweep's storage.</param>
    /// <param name="rule">Its rule for the state; null for none.</param>
    /// <param name="now">A reading of the clock that began after the mark was read.</param>
    public static Fate? FindFate(ExpiryMark found, ExpirySettings settings, AgeRule? rule, long now)
    {
        if (rule is null || (found.IsSet ? found.Storage != settings.Id : !rule.NamesState))
        {
            return null;
        }

        if (!found.IsSet || found.Stamp == 0)
        {
            return new(now + LifeOf(rule.Milliseconds, rule.Milliseconds), MarkOf(settings, rule, now));
        }

        // The setting may have changed. Readers have renewed the stamp by the former one.
        var written = found.AgeSeconds * 1000L;
        return found.Stamp > now + SlackOf(rule.Milliseconds, written)
            ? new(now + LifeOf(rule.Milliseconds, rule.Milliseconds), found.Unstamped)
            : new(found.Stamp + LifeOf(rule.Milliseconds, written), NextMark: null);
    }

    /// <summary>True if a write can no longer be applied, and renewals may have hidden whether it was.</summary>
    /// <param name="expected">The ETag on which the write is conditional.</param>
    /// <param name="own">The register's own ETag.</param>
    /// <param name="shown">The ETag of its last write.</param>
    public static bool IsOvertaken(ETag? expected, ETag own, ETag shown) =>
        own != expected && own.Version - shown.Version >= RecentOperations.IdsMin;

    private static long LifeOf(long age, long written) => age + RenewalAge(written) + SlackOf(age, written);

    private static long SlackOf(long age, long written) => SlackSteps * StepOf(Math.Max(age, written));
}
