using System.Buffers;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Jobs;

/// <summary>The journal of a shard of jobs. Its metadata passes through <see cref="JobShards"/>.</summary>
internal sealed class ShardStorage(IJournalStorage journal, JobShards shards) : IJournalStorage
{
    public bool IsCompactionRequested => journal.IsCompactionRequested;

    public ValueTask ReadAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken) =>
        journal.ReadAsync(consumer, cancellationToken);

    public ValueTask AppendAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        journal.AppendAsync(value, cancellationToken);

    public ValueTask ReplaceAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        journal.ReplaceAsync(value, cancellationToken);

    public ValueTask DeleteAsync(CancellationToken cancellationToken) => journal.DeleteAsync(cancellationToken);

    public async ValueTask<bool> CreateIfNotExistsAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default) =>
        await journal.CreateIfNotExistsAsync(await shards.SignAsync(metadata, cancellationToken), cancellationToken);

    public async ValueTask<IJournalMetadata?> GetMetadataAsync(CancellationToken cancellationToken = default) =>
        await shards.ShowAsync(await journal.GetMetadataAsync(cancellationToken), cancellationToken);

    public async ValueTask<IJournalMetadata?> UpdateMetadataAsync(
        IReadOnlyDictionary<string, string>? set = null,
        IEnumerable<string>? remove = null,
        string? expectedETag = null,
        CancellationToken cancellationToken = default) => await journal.UpdateMetadataAsync(
            await shards.SignAsync(set, cancellationToken), remove, expectedETag, cancellationToken);
}
