using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Admin;

/// <summary>Reads, pauses and resumes the expiry of some grain storages, and that of registers.</summary>
/// <param name="registers">The cluster.</param>
/// <param name="service">Null for all services.</param>
/// <param name="storage">Null for all storages.</param>
internal sealed class ExpiryControl(RegisterClient registers, string? service, string? storage)
{
    public const string None = "No silo has run with ExpireAfter or ExpiryRules for such a storage.";

    public static string NameOf(ExpirySettings settings) => settings.IsOfRegisters
        ? "Registers with a time to live"
        : ShellText.Escape($"Service '{settings.Service}', grain storage '{settings.Storage}'");

    public Task<List<ExpiryRecord>> ReadAsync(CancellationToken stop) => ChangeAsync(change: null, stop);

    /// <returns>The records as they were before.</returns>
    public Task<List<ExpiryRecord>> SetPauseAsync(ExpiryPause pause, CancellationToken stop) =>
        ChangeAsync(one => one with { Pause = pause, Jumped = [] }, stop);

    private async Task<List<ExpiryRecord>> ChangeAsync(Func<ExpiryRecord, ExpiryRecord>? change, CancellationToken stop)
    {
        var before = new List<ExpiryRecord>();
        UpdateExpiry[] places = [ExpiryRecords.In(registers).UpdateAsync, ExpiryRecords.OfRegisters(registers)];
        foreach (var update in places)
        {
            var found = new List<ExpiryRecord>();
            await update(
                all => (found = Select(all)) is [] || change is null
                    ? null
                    : found.Aggregate(all!, (changed, one) => changed.With(change(one))),
                stop);
            before.AddRange(found);
        }

        return before;
    }

    private List<ExpiryRecord> Select(ExpiryRecords? all) =>
    [
        .. (all ?? ExpiryRecords.None).Storages
            .Where(one => (one.Settings.IsOfRegisters || (service ?? one.Settings.Service) == one.Settings.Service)
                && (storage ?? one.Settings.Storage) == one.Settings.Storage)
            .OrderBy(static one => NameOf(one.Settings), StringComparer.Ordinal),
    ];
}
