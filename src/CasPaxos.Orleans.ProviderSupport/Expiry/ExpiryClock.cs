namespace CasPaxos.Orleans.Expiry;

/// <summary>What a silo knows when it looks at the clock.</summary>
/// <param name="Self">Its address.</param>
/// <param name="Live">The silos that may run grains, with itself.</param>
/// <param name="Settings">Its settings.</param>
/// <param name="Count">Its own count; see <see cref="ExpiryClock.Count"/>.</param>
/// <param name="HasJumped">True if its time of day has jumped since its last look.</param>
/// <param name="At">Its time of day.</param>
internal sealed record ClockLook(
    string Self, IReadOnlySet<string> Live, ExpirySettings Settings, long Count, bool HasJumped, DateTimeOffset At)
{
    /// <summary>See <see cref="ExpiryRecord.MissingTypes"/>.</summary>
    public IReadOnlyList<string> MissingTypes { get; init; } = [];
}

/// <summary>Advances the expiry clock, or lets it rest (rules E4 and E5). No I/O. Times are milliseconds.</summary>
internal static class ExpiryClock
{
    /// <summary>A time of day that moves so much more or less than the timer has jumped.</summary>
    public const long Jump = 3_600_000;

    /// <summary>Jumps that are further apart are separate faults of single clocks.</summary>
    private const long JumpWindow = 600_000;

    private const int LeadSteps = 3;

    /// <summary>Entries of dead silos stay up to this number, because they may be those of a second cluster.</summary>
    private const int DeadSilosMax = 16;

    private const string Resume = "run 'caspaxos expiry resume'";

    /// <summary>Returns how far a silo has counted.</summary>
    /// <param name="count">Its count at its last look.</param>
    /// <param name="byTimer">The time since, by its timer.</param>
    /// <param name="byDay">The time since, by its time of day.</param>
    /// <param name="now">The reading of the clock.</param>
    /// <param name="step">See <see cref="ExpirySettings.Step"/>.</param>
    public static long Count(long count, long byTimer, long byDay, long now, long step)
    {
        // Nobody could use a state during an outage. And each silo that kept a part of the gap would add it again.
        var (elapsed, lead) = (Math.Min(byTimer, Math.Max(0, byDay)), LeadSteps * step);
        return elapsed > lead ? now : Math.Clamp(count + elapsed, now, now + lead);
    }

    /// <summary>Returns the record after a look. It is the same object if nothing must be written.</summary>
    public static ExpiryRecord Look(ExpiryRecord record, ClockLook look)
    {
        record = NoteJump(Enter(record, look), look);
        var isAlone = look.Live.Count == 1;
        if (FindRest(record, look.Settings, look.Live) is not null
            || (record.OfferedBy == look.Self && !isAlone)
            || look.Count - record.Now < look.Settings.Step / 2)
        {
            return record;
        }

        var confirmed = isAlone ? look.Count : Math.Min(record.Offer, look.Count);
        return record with
        {
            Now = Math.Max(record.Now, confirmed),
            Offer = look.Count,
            OfferedBy = look.Self,
            AdvancedAt = look.At,
        };
    }

    /// <summary>Says why a silo must neither advance the clock nor sweep; null if it may. It names no places.</summary>
    public static string? FindRest(ExpiryRecord record, ExpirySettings own, IEnumerable<string> live) => record switch
    {
        { Pause: ExpiryPause.Operator } => $"An operator has paused it. To go on, {Resume}.",
        { Pause: ExpiryPause.ClocksJumped } =>
            $"The clocks of all silos have jumped by more than an hour. When they are right, {Resume}.",
        { Settings.IsMoving: true } => "States are moving in from another storage. It goes on in MovePhase None.",
        _ when !record.Settings.IsSameAs(own) || live.Except(record.Agreed).Any() => own.IsOfRegisters
            ? "Some silos are starting, or run release 0.8. It goes on when all have been upgraded."
            : "Some silos have other settings of expiry, or none. Give all silos of the cluster the same ones.",
        { MissingTypes: [var type, ..] } =>
            $"A rule keeps the states of '{type}' longer than others, but no silo has that grain type. Correct the " +
            "name in ExpiryRules, or start a silo with the grain.",
        _ => null,
    };

    private static ExpiryRecord Enter(ExpiryRecord record, ClockLook look)
    {
        if (!record.Settings.IsSameAs(look.Settings))
        {
            record = record with { Settings = look.Settings, Agreed = [], NextSweep = 0 };
        }

        if (!record.Agreed.Contains(look.Self))
        {
            var dead = record.Agreed.Except(look.Live).SkipLast(DeadSilosMax);
            record = record with { Agreed = [.. record.Agreed.Except(dead), look.Self] };
        }

        if (!look.MissingTypes.SequenceEqual(record.MissingTypes))
        {
            record = record with { MissingTypes = look.MissingTypes };
        }

        var strangers = look.Live.Except(record.Agreed).Order(StringComparer.Ordinal).ToList();
        return strangers.SequenceEqual(record.Strangers) ? record : record with { Strangers = strangers };
    }

    /// <summary>No age depends on the time of day. But after such a jump, Orleans may fail to run the grains.</summary>
    private static ExpiryRecord NoteJump(ExpiryRecord record, ClockLook look)
    {
        if (!look.HasJumped || record.Pause != ExpiryPause.None)
        {
            return record;
        }

        var isFirst = record.Jumped.Count == 0 || record.Now - record.JumpedAt > JumpWindow;
        string[] jumped = [.. (isFirst ? [] : record.Jumped).Union([look.Self])];
        return look.Live.All(jumped.Contains)
            ? record with { Pause = ExpiryPause.ClocksJumped, Jumped = [] }
            : record with { Jumped = jumped, JumpedAt = isFirst ? record.Now : record.JumpedAt };
    }
}
