using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>A file in which an undo has saved the values that it replaced.</summary>
/// <param name="Of">Its grain, or its whole type.</param>
/// <param name="Machine">The host name of the machine that has it.</param>
/// <param name="Path">Its full path there.</param>
internal sealed record UndoFile(ForgottenName Of, string Machine, string Path);

/// <summary>The files of the latest undos, so that forgetting a grain can name those with its data.</summary>
internal sealed record UndoFiles(IReadOnlyList<UndoFile> Files)
{
    private const int CountMax = 500;

    /// <param name="registers">The cluster.</param>
    /// <param name="plan">The undo. If its target is a key, that may belong to a grain too.</param>
    /// <param name="path">The file; null if the undo has saved none.</param>
    /// <param name="stop">Stops waiting.</param>
    public static async Task AddAsync(RegisterClient registers, UndoPlan plan, string? path, CancellationToken stop)
    {
        // The grains of a list would push all other files out of the record, so their types stand for them.
        var grains = plan.Owner is { } only ? [only]
            : plan.Owners is [_, ..] ? plan.Owners.Select(static one => one with { Key = null }).Distinct()
            : plan.Changes.Select(static change => change.Owner).OfType<GrainOwner>()
                .Select(static owner => new SelectedGrain(owner.Service, owner.Id.Type, owner.Id.Key)).Take(1);
        if (path is not null && grains.Any())
        {
            var files = grains.Select(grain => new UndoFile(ForgottenName.Of(grain), Environment.MachineName, path));
            await In(registers).UpdateAsync(
                found => new([.. (found?.Files ?? []).Concat(files).TakeLast(CountMax)]), stop);
        }
    }

    /// <summary>Also returns files that seem to be gone, because they may have been moved.</summary>
    public static async Task<IEnumerable<UndoFile>> FindAsync(
        RegisterClient registers, SelectedGrain grain, CancellationToken stop)
    {
        ForgottenName[] names = [ForgottenName.Of(grain), ForgottenName.Of(grain with { Key = null })];
        return ((await In(registers).ReadAsync(stop)).Value?.Files ?? []).Where(file => names.Contains(file.Of));
    }

    private static SystemRecord<UndoFiles> In(RegisterClient registers) => new(registers, "undo-files");
}
