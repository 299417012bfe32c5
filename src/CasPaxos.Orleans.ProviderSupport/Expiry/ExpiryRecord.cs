using System.Text.Json;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Expiry;

/// <summary>Why expiry rests until an operator resumes it.</summary>
internal enum ExpiryPause
{
    None,
    Operator,
    ClocksJumped,
}

/// <summary>What a sweep has found. States that it has not read count as at their last listing.</summary>
/// <param name="At">Its end, only for people.</param>
/// <param name="Expiring">The states that will expire unless they are used.</param>
/// <param name="Deleted">The states that it has deleted.</param>
/// <param name="Failed">The states that it could not read or change.</param>
internal sealed record SweepCounts(DateTimeOffset At, long Expiring, long Deleted, long Failed);

/// <summary>The expiry clock of one storage, and what the silos share about it. Times are milliseconds.</summary>
/// <param name="Settings">Those of the silo that has looked last.</param>
internal sealed record ExpiryRecord(ExpirySettings Settings)
{
    /// <summary>The reading of the clock. It begins at 1, because the stamp 0 has a meaning of its own.</summary>
    public long Now { get; init; } = 1;

    /// <summary>The count of the silo <see cref="OfferedBy"/>, which another one has yet to confirm.</summary>
    public long Offer { get; init; }

    public string? OfferedBy { get; init; }

    /// <summary>When the clock has last advanced, only for people.</summary>
    public DateTimeOffset? AdvancedAt { get; init; }

    /// <summary>The silos that have these settings. Some may have died since.</summary>
    public IReadOnlyList<string> Agreed { get; init; } = [];

    /// <summary>The live silos that have not, only for people.</summary>
    public IReadOnlyList<string> Strangers { get; init; } = [];

    /// <summary>Those of <see cref="ExpirySettings.ListProtectedTypes"/> that no live silo has.</summary>
    public IReadOnlyList<string> MissingTypes { get; init; } = [];

    /// <summary>The silos whose time of day has jumped since the reading <see cref="JumpedAt"/>.</summary>
    public IReadOnlyList<string> Jumped { get; init; } = [];

    public long JumpedAt { get; init; }

    public ExpiryPause Pause { get; init; }

    /// <summary>The reading at which the next sweep begins. With 0, it covers all scopes.</summary>
    public long NextSweep { get; init; }

    public IReadOnlyList<SweptScope> Swept { get; init; } = [];

    public SweepCounts? LastSweep { get; init; }

    /// <summary>Tells people why no state expires; null if they do. Silos without a setting never write here.</summary>
    public string? FindRest(DateTimeOffset now) => ExpiryClock.FindRest(this, Settings, Strangers)
        ?? (now - AdvancedAt > TimeSpan.FromMinutes(10)
            ? $"The ages have stood still since {AdvancedAt:u}. No silo has these settings, or a shard has no quorum."
            : null);
}

/// <summary>Reads the records, and changes them unless the function returns null. The function may run again.</summary>
internal delegate Task UpdateExpiry(Func<ExpiryRecords?, ExpiryRecords?> change, CancellationToken cancellationToken);

/// <summary>
/// The records of all storages. They are in a system register, so no import can set a clock ahead of the stamps. If
/// they are lost, the clocks begin again, and states only live longer (rule E6).
/// </summary>
internal sealed record ExpiryRecords(IReadOnlyList<ExpiryRecord> Storages)
{
    public static ExpiryRecords None { get; } = new([]);

    public static SystemRecord<ExpiryRecords> In(RegisterClient registers) => new(registers, "expiry");

    public static async Task<ExpiryRecords> ReadAsync(RegisterClient registers, CancellationToken cancellationToken) =>
        (await In(registers).ReadAsync(cancellationToken)).Value ?? None;

    /// <summary>The record of <see cref="ExpirySettings.OfRegisters"/> is stored where their writers read it.</summary>
    public static UpdateExpiry OfRegisters(RegisterClient registers) => (change, stop) =>
        registers.Lifetimes.UpdateAsync(
            found => change(found.Silos is { } json ? Documents.Read<ExpiryRecords>(Documents.Write(json)) : null)
                is { Storages: [var record] } next
                ? found with
                {
                    Clock = found.Clock with { Now = record.Now },
                    Silos = Documents.Read<JsonElement>(Documents.Write(next)),
                }
                : found,
            stop);

    public ExpiryRecord? Find(ExpirySettings storage) =>
        Storages.FirstOrDefault(one => one.Settings.IsOfSameStorage(storage));

    public ExpiryRecords With(ExpiryRecord record) =>
        new([.. Storages.Where(one => !one.Settings.IsOfSameStorage(record.Settings)), record]);
}
