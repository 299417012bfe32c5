using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>Reads, pauses and resumes the expiry of some grain storages.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="service">Null for all services.</param>
/// <param name="storage">Null for all storages.</param>
internal sealed class ExpiryControl(RegisterClient registers, string? service, string? storage)
{
    public const string None = "No silo has run with ExpireAfter or ExpiryRules for such a storage.";

    public static string NameOf(ExpirySettings settings) =>
        ShellText.Escape($"Service '{settings.Service}', grain storage '{settings.Storage}'");

    public async Task<List<ExpiryRecord>> ReadAsync(CancellationToken stop) =>
        Select(await ExpiryRecords.ReadAsync(registers, stop));

    /// <returns>The records as they were before.</returns>
    public async Task<List<ExpiryRecord>> SetPauseAsync(ExpiryPause pause, CancellationToken stop)
    {
        var found = new List<ExpiryRecord>();
        await ExpiryRecords.In(registers).UpdateAsync(
            all => (found = Select(all)) is []
                ? null
                : found.Aggregate(all!, (changed, one) => changed.With(one with { Pause = pause, Jumped = [] })),
            stop);
        return found;
    }

    private List<ExpiryRecord> Select(ExpiryRecords? all) =>
    [
        .. (all ?? ExpiryRecords.None).Storages
            .Where(one => (service ?? one.Settings.Service) == one.Settings.Service
                && (storage ?? one.Settings.Storage) == one.Settings.Storage)
            .OrderBy(static one => NameOf(one.Settings), StringComparer.Ordinal),
    ];
}
