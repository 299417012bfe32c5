using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Keeps an import or a restore from bringing back the grains that were erased after its file.</summary>
internal static class ErasedGrains
{
    private const int NamedMax = 3;

    /// <summary>Returns the options for such an import, and a warning or null. It changes nothing.</summary>
    /// <exception cref="AdminException">Not all grains that were erased since are known.</exception>
    public static async Task<(ImportOptions Options, string? Warning)> PrepareAsync(
        RegisterClient registers, Stream file, ImportOptions options, CancellationToken stop)
    {
        var erasures = await ListErasuresAsync(registers, file, options, stop);
        if (erasures is [])
        {
            return (options, null);
        }

        var keys = new HashSet<string>();
        var grains = new HashSet<SelectedGrain>();
        var hasGrains = false;
        var tests = erasures.ConvertAll(static one => (WasErased: one.Names.ToTest(), one.Moment));
        await FileGrains.VisitAsync(file, options, Judge, stop);
        if (hasGrains && !options.AcceptLoss)
        {
            erasures.ForEach(one => one.Names.RequireAllSince(one.Moment, options.IsRestore ? "restore" : "import"));
        }

        return (options with { Withheld = keys }, grains.Count == 0 ? null : Describe(grains));

        void Judge(string key, GrainOwner owner)
        {
            var grain = new SelectedGrain(owner.Service, owner.Id.Type, owner.Id.Key);
            hasGrains = true;
            if (tests.Exists(test => test.WasErased(grain, test.Moment)))
            {
                keys.Add(key);
                grains.Add(grain);
            }
        }
    }

    /// <summary>Gives a restored cluster the list, so that its imports, undos and backups know it too.</summary>
    public static Task InheritAsync(
        RegisterClient registers, IEnumerable<ExportHeader> backups, CancellationToken stop) =>
        backups.Select(ForgottenNames.In).OfType<ForgottenNames>().ToList() is [var first, .. var later]
            ? ForgottenNames.In(registers).UpdateAsync(
                found => later.Concat(found is null ? [] : [found])
                    .Aggregate(first, (all, one) => all.Union(one, registers.Time.GetUtcNow())),
                stop)
            : Task.CompletedTask;

    /// <summary>Returns each list of erased grains, with the time that the file has for it.</summary>
    private static async Task<List<(ForgottenNames Names, DateTimeOffset Moment)>> ListErasuresAsync(
        RegisterClient registers, Stream file, ImportOptions options, CancellationToken stop)
    {
        using var reader = new ExportReader(file);
        var header = reader.Header;
        var moment = header.Moment ?? header.Began;
        var erasures = options.Later.Select(ForgottenNames.In).OfType<ForgottenNames>()
            .Select(later => (later.Since(ForgottenNames.In(header)), moment)).ToList();
        if (!options.IsRestore && (await ForgottenNames.In(registers).ReadAsync(stop)).Value is { } present)
        {
            // Another cluster may have been restored from an older backup, and has not taken part in the erasure. A
            // store may have been salvaged long after its last write.
            var isOwn = header.ClusterId == registers.Configuration.ClusterId && header.Kind != ExportKind.Salvage;
            erasures.Add(
                isOwn ? (present, moment) : (present.Since(ForgottenNames.In(header)), DateTimeOffset.MinValue));
        }

        return erasures;
    }

    private static string Describe(HashSet<SelectedGrain> grains) =>
        "Warning: these grains were erased, so their registers are not imported, and count as conflicts: " +
        string.Join(", ", grains.Take(NamedMax).Select(static grain => ShellText.Escape($"{grain}"))) +
        (grains.Count > NamedMax ? $" and {grains.Count - NamedMax:N0} more" : "") +
        ". To bring one back on purpose, use 'caspaxos undo --grain'.";
}
