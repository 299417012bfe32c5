using System.Buffers;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Jobs;

/// <summary>The journal of a shard of jobs. Its metadata passes through <see cref="JobShards"/>.</summary>
internal sealed class ShardStorage(
    JournalId id,
    IJournalStorage journal,
    ShardWriter writer,
    JobShards shards,
    ShardWatch watch,
    SearchFaults faults,
    ShardTimes times) : IJournalStorage
{
    public bool IsCompactionRequested => journal.IsCompactionRequested;

    public async ValueTask ReadAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken)
    {
        try
        {
            await journal.ReadAsync(consumer, cancellationToken);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            faults.Hide(id, failure);
            throw;
        }
    }

    public ValueTask AppendAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        new(writer.WriteAsync(() => journal.AppendAsync(value, cancellationToken), cancellationToken));

    public ValueTask ReplaceAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        new(writer.WriteAsync(() => journal.ReplaceAsync(value, cancellationToken), cancellationToken));

    public ValueTask DeleteAsync(CancellationToken cancellationToken) => new(writer.DeleteAsync(cancellationToken));

    public async ValueTask<bool> CreateIfNotExistsAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default)
    {
        times.RequireStartable(metadata);
        var signed = await shards.SignAsync(metadata, cancellationToken);
        return await journal.CreateIfNotExistsAsync(signed, cancellationToken);
    }

    public async ValueTask<IJournalMetadata?> GetMetadataAsync(CancellationToken cancellationToken = default)
    {
        var shard = await journal.GetMetadataAsync(cancellationToken);
        if (shard is not null && shards.IsDisputed(id, shard))
        {
            // Read again even if this fails: the writer may have reclaimed the shard and appended to it meanwhile.
            await writer.ReclaimAsync(cancellationToken);
            shard = await journal.GetMetadataAsync(cancellationToken);
        }

        return await shards.ShowAsync(shard, cancellationToken);
    }

    public async ValueTask<IJournalMetadata?> UpdateMetadataAsync(
        IReadOnlyDictionary<string, string>? set = null,
        IEnumerable<string>? remove = null,
        string? expectedETag = null,
        CancellationToken cancellationToken = default)
    {
        try
        {
            var shard = await journal.UpdateMetadataAsync(
                await shards.SignAsync(set, cancellationToken), remove, expectedETag, cancellationToken);
            return shard is null ? null : times.Show(shard);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            faults.Hide(id, failure);
            throw;
        }
        finally
        {
            watch.Notice(id, set); // Orleans poisons a shard without a word, and a failed change may be applied.
        }
    }
}
