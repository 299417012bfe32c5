using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>Until when the continuous backup holds data that is deleted now.</summary>
/// <param name="Until">Null if the stored record does not say.</param>
/// <param name="IsDelayed">True if old files are not being deleted at present.</param>
internal sealed record BackupRetention(DateTimeOffset? Until, bool IsDelayed)
{
    /// <returns>Null if the cluster has never had a continuous backup.</returns>
    /// <exception cref="RegisterException">No quorum answers.</exception>
    public static async Task<BackupRetention?> ReadAsync(RegisterClient registers, CancellationToken stop)
    {
        var (record, _) = await new SystemRecord<Stored>(registers, "continuous-backup").ReadAsync(stop);
        return record is null ? null : new(
            registers.Time.GetUtcNow() + record.Chain.Retention,
            record.FailedOn is not null || record.Chain.UndeletedFiles > 0);
    }

    public override string ToString() =>
        (Until is { } until
            ? $"The continuous backup holds the data until {until:u}, if it keeps running until then."
            : "The continuous backup holds the data for up to twice ContinuousBackupDays, if it keeps running.")
        + (IsDelayed ? " But it fails to write or delete files at present; log events 2787 and 2788 say why." : "");

    /// <summary>The part of the silos' record that matters here.</summary>
    private sealed record Stored(ChainState Chain, string? FailedOn = null);
}
