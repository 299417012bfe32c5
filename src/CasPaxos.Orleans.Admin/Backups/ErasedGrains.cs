using System.Globalization;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Keeps an import from bringing back the grains that were erased after its file was written.</summary>
internal static class ErasedGrains
{
    private const int NamedMax = 3;

    /// <summary>Returns the options for such an import, and a warning or null. It changes nothing.</summary>
    /// <exception cref="AdminException">The cluster does not know all grains that were erased since.</exception>
    public static async Task<(ImportOptions Options, string? Warning)> PrepareAsync(
        RegisterClient registers, Stream file, ImportOptions options, CancellationToken stop)
    {
        if (options.IsRestore || (await ForgottenNames.In(registers).ReadAsync(stop)).Value is not { } forgotten)
        {
            return (options, null);
        }

        var (keys, grains) = (new HashSet<string>(), new HashSet<SelectedGrain>());
        var (wasErased, hasGrains) = (forgotten.ToTest(), false);
        using var reader = new ExportReader(file);

        // Another cluster may have been restored from an older backup, and has not taken part in the erasure. A store
        // may have been salvaged long after its last write.
        var moment = reader.Header.ClusterId == registers.Configuration.ClusterId
            && reader.Header.Kind != ExportKind.Salvage
            ? reader.Header.Moment ?? reader.Header.Began
            : DateTimeOffset.MinValue;
        await foreach (var state in FoundState.ReadAllAsync(ListHashed(), stop))
        {
            if (state.Record is not null)
            {
                Judge(state.Key, state.Name.Service, state.Name.Grain);
            }
        }

        if (hasGrains && moment <= forgotten.DroppedBefore && !options.AcceptLoss)
        {
            throw AdminException.Refuse(string.Create(
                CultureInfo.InvariantCulture,
                $"More than {ForgottenNames.CountMax:N0} grains were erased since this file, and the cluster knows " +
                $"only the last ones. The import could bring the others back. Use a later backup. Or add " +
                $"--accept-loss, and then erase the grains of your own list again."));
        }

        return (options with { Withheld = keys }, grains.Count == 0 ? null : Describe(grains));

        // Only the whole value of a state with a hashed key shows its grain. All other lines are judged in passing.
        IEnumerable<ExportLine> ListHashed()
        {
            foreach (var line in reader.ReadAll().Where(line => options.Wants(line.Owner)))
            {
                stop.ThrowIfCancellationRequested();
                if (line.Value is { } value && GrainOwner.Of(line.Key!, value) is { } owner)
                {
                    Judge(line.Key!, owner.Service, owner.Id);
                }
                else if (GrainStateKey.IsHashed(line.Owner.Text))
                {
                    yield return line;
                }
            }
        }

        void Judge(string key, string service, GrainId id)
        {
            var grain = new SelectedGrain(service, id.Type, id.Key);
            hasGrains = true;
            if (wasErased(grain, moment))
            {
                keys.Add(key);
                grains.Add(grain);
            }
        }
    }

    private static string Describe(HashSet<SelectedGrain> grains) =>
        "Warning: these grains were erased, so their registers are not imported, and count as conflicts: " +
        string.Join(", ", grains.Take(NamedMax).Select(static grain => ShellText.Escape($"{grain}"))) +
        (grains.Count > NamedMax ? $" and {grains.Count - NamedMax:N0} more" : "") +
        ". To bring one back on purpose, use 'caspaxos undo --grain'.";
}
