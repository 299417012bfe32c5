using CasPaxos.Orleans.Storage;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>Finds the grains that have registers in a file.</summary>
internal static class FileGrains
{
    /// <summary>Gives a function the key and the grain of each such register that the options want.</summary>
    public static async Task VisitAsync(
        Stream file, ImportOptions options, Action<string, GrainOwner> visit, CancellationToken stop)
    {
        using var reader = new ExportReader(file);
        await foreach (var state in FoundState.ReadAllAsync(ListHashed(), stop))
        {
            if (state.Record is not null)
            {
                visit(state.Key, new(state.Name.Service, state.Name.Grain, StoredKinds.States, state.Name.State));
            }
        }

        // Only the whole value of a state with a hashed key shows its grain. All other lines are visited in passing.
        IEnumerable<ExportLine> ListHashed()
        {
            foreach (var line in reader.ReadAll().Where(line => options.Wants(line.Owner)))
            {
                stop.ThrowIfCancellationRequested();
                if (line.Value is { } value && GrainOwner.Of(line.Key!, value) is { } owner)
                {
                    visit(line.Key!, owner);
                }
                else if (GrainStateKey.IsHashed(line.Owner.Text))
                {
                    yield return line;
                }
            }
        }
    }
}
