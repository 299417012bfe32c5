using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Healing;

/// <summary>Turns self-healing on and off, and writes each decision into the history of the cluster.</summary>
internal sealed class HealingCommands(RegisterClient registers)
{
    /// <summary>The longest pause. A pause that somebody forgets must end by itself.</summary>
    public static readonly TimeSpan PauseMax = TimeSpan.FromDays(7);

    /// <summary>Turns it on or off, and ends a pause.</summary>
    /// <inheritdoc cref="HealingRecord.ReadAsync" path="/exception"/>
    public Task<HealingRecord> SwitchAsync(bool on, string? by, CancellationToken cancellationToken) => DecideAsync(
        record => record with { On = on, PausedUntil = null, Grows = false },
        by,
        on ? "self-healing turned on" : "self-healing turned off",
        cancellationToken);

    /// <summary>Turns it on, and lets spares form teams.</summary>
    /// <inheritdoc cref="HealingRecord.ReadAsync" path="/exception"/>
    public Task<HealingRecord> LetGrowAsync(int sparesKept, string? by, CancellationToken cancellationToken) =>
        DecideAsync(
            record => record with { On = true, PausedUntil = null, Grows = true, SparesKept = sparesKept },
            by,
            $"self-healing turned on, with growth; spares kept: {sparesKept}",
            cancellationToken);

    /// <summary>Lets it begin nothing for a time.</summary>
    /// <inheritdoc cref="HealingRecord.ReadAsync" path="/exception"/>
    public Task<HealingRecord> PauseAsync(TimeSpan time, string? by, CancellationToken cancellationToken)
    {
        var until = registers.Time.GetUtcNow() + time;
        var what = $"self-healing paused until {until:u}";
        return DecideAsync(record => record with { PausedUntil = until }, by, what, cancellationToken);
    }

    /// <summary>The same, but a longer pause stays as it is.</summary>
    /// <inheritdoc cref="HealingRecord.ReadAsync" path="/exception"/>
    public async Task PauseAtLeastAsync(TimeSpan time, string? by, CancellationToken cancellationToken)
    {
        var record = await HealingRecord.ReadAsync(registers, cancellationToken);
        if (record.IsActive(registers.Time.GetUtcNow() + time))
        {
            await PauseAsync(time, by, cancellationToken);
        }
    }

    private async Task<HealingRecord> DecideAsync(
        Func<HealingRecord, HealingRecord> change, string? by, string what, CancellationToken cancellationToken)
    {
        var record = await HealingRecord.ChangeAsync(registers, change, cancellationToken);
        await new MembershipChanges(registers, new()).Commands
            .RecordAsync(static same => same, by, what, cancellationToken);
        return record;
    }
}
