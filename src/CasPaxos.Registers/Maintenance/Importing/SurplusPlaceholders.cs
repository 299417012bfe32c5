using CasPaxos.Changes;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Deletes the empty queues that running silos have beyond those of a restored file. They would take new events before
/// they have inherited the older ones of their streams, which consumers would then skip.
/// </summary>
internal sealed class SurplusPlaceholders(IRegisterClient registers, ISiloWrites silos)
{
    /// <param name="restored">The keys of the file that start work. They must be written already.</param>
    /// <param name="stop">Stops the work, which can be repeated.</param>
    public async Task DeleteAsync(HashSet<string> restored, CancellationToken stop)
    {
        foreach (var prefix in restored.Select(silos.FindFamily).OfType<string>().Distinct())
        {
            await foreach (var register in registers.ListAllAsync(prefix, stop))
            {
                await (restored.Contains(register.Key.Text) ? Task.CompletedTask : DeleteAsync(register.Key, stop));
            }
        }
    }

    /// <summary>The deletion is conditional, so an event that arrives meanwhile stays.</summary>
    private async Task DeleteAsync(RegisterKey key, CancellationToken stop)
    {
        while (await ExecuteAsync(new Change.Read()) is ({ Exists: true } present, _)
            && silos.IsPlaceholder(key, present)
            && await ExecuteAsync(new Change.Delete(present.ETag)) is (_, RefusalReason.ETagMismatch))
        {
            // Its silo has changed the metadata.
        }

        async Task<(Snapshot, RefusalReason?)> ExecuteAsync(Change change) => registers.AnswerOrThrow(
            key, await registers.ExecuteAsync(key, RegisterClient.NewOperation(change), timeout: null, stop));
    }
}
