using CasPaxos.Logs;
using CasPaxos.Orleans.Journaling;
using Orleans.Journaling;
using Orleans.Storage;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Keeps a shard of jobs running when its writer is fenced. A grain is activated again after a failed write, but
/// Orleans keeps the shard, and never writes it again. So a silo that still owns the shard becomes its writer again,
/// and any other makes Orleans drop it.
/// </summary>
internal sealed class ShardWriter(JournalId id, JournalStorage journal, LoadedShards loaded)
{
    private const string Owner = OrleansInternals.Jobs.OwnerProperty;

    public async Task WriteAsync(Func<ValueTask> write, CancellationToken cancellationToken)
    {
        while (journal.Seen?.Metadata.GetValueOrDefault(Owner) is var owner && (owner ?? loaded.Self) == loaded.Self)
        {
            var own = journal.Seen;
            try
            {
                await write();
                return;
            }
            catch (OrleansException failure) when (owner is not null)
            {
                if (!await TryContinueAsync(own!, failure, cancellationToken))
                {
                    await GiveUpAsync(cancellationToken);
                    throw;
                }
            }
        }

        // After a pause, a takeover can come later than another silo's claim. That silo goes on if nothing is written.
        loaded.Doubt(id);
        throw new InconsistentStateException($"Another silo has claimed the shard of jobs '{journal.Log.Name}'.");
    }

    /// <summary>Deletes an empty shard. If an import has replaced it, it may have jobs again, and stays.</summary>
    public async Task DeleteAsync(CancellationToken cancellationToken)
    {
        try
        {
            await journal.DeleteAsync(cancellationToken);
        }
        catch (InconsistentStateException) when (journal.Seen is { } own && IsOurs(own))
        {
            if ((await ReadAsync(cancellationToken))?.Continues(own) != false)
            {
                throw;
            }
        }
    }

    /// <summary>Names this silo again in a shard that it runs, if an import has brought a former owner back.</summary>
    /// <returns>True if the shard is this silo's.</returns>
    public async Task<bool> ReclaimAsync(CancellationToken cancellationToken) =>
        journal.SeenByWriter is { } own && IsOurs(own) && await ReclaimAsync(own, cancellationToken) is not null;

    /// <summary>
    /// True if the records of a writer that has seen one state may follow another. They add and remove single jobs, so
    /// they fit an earlier state too. But an empty journal lacks the record that all later ones refer to, and the
    /// writer's next snapshot would drop what somebody else has added.
    /// </summary>
    private static bool Fits(LogState own, LogState now) =>
        now.Continues(own) ? now.Version == own.Version : now.Version > 0;

    private bool IsOurs(LogState shard) => shard.Metadata.GetValueOrDefault(Owner) == loaded.Self;

    private async Task<bool> TryContinueAsync(LogState own, Exception failure, CancellationToken cancellationToken)
    {
        if (await ReclaimAsync(own, cancellationToken) is not { } now
            || (now.Continues(own) && failure is not InconsistentStateException))
        {
            return false;
        }

        await journal.TakeOverAsync(cancellationToken);
        if (journal.Seen is not { } taken || !IsOurs(taken) || taken.Id != now.Id || taken.Version != now.Version)
        {
            return false;
        }

        if (!taken.Continues(own))
        {
            journal.Calls.LogContinued(journal.Log.Name);
        }

        return true;
    }

    /// <returns>The shard, if it is this silo's and can be continued.</returns>
    private async Task<LogState?> ReclaimAsync(LogState own, CancellationToken cancellationToken)
    {
        // The first silo that sets the metadata after an import is the owner, whoever the file names.
        var now = await ReadAsync(cancellationToken);
        if (now is { HasFirstMetadata: true } imported && imported.Id != own.Id && Fits(own, imported))
        {
            await journal.Calls.InsistAsync(
                async () => (now, _) =
                    await journal.Log.SetMetadataAsync(own.Metadata, imported.MetadataETag, cancellationToken),
                cancellationToken);
        }

        return now is not null && IsOurs(now) && Fits(own, now) ? now : null;
    }

    /// <summary>Orleans drops a shard only if it has another owner, or none.</summary>
    private async Task GiveUpAsync(CancellationToken cancellationToken)
    {
        while (await ReadAsync(cancellationToken) is { } now && IsOurs(now))
        {
            await journal.Calls.InsistAsync(
                () => JournalProperties.UpdateAsync(journal.Log, [], [Owner], now.MetadataETag, cancellationToken),
                cancellationToken);
        }

        loaded.Doubt(id);
    }

    private async Task<LogState?> ReadAsync(CancellationToken cancellationToken)
    {
        LogState? now = null;
        await journal.Calls.InsistAsync(
            async () => now = await journal.Log.GetStateAsync(cancellationToken), cancellationToken);
        return now;
    }
}
