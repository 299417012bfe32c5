using System.Runtime.CompilerServices;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Jobs;

/// <summary>Lists the shards of durable jobs of all services, and resumes them. It needs only the logs.</summary>
internal sealed class ShardCatalog(LogClient logs)
{
    /// <summary>Lists the shards of each journal storage in the order of their times.</summary>
    public async IAsyncEnumerable<(string Service, string Storage, StoredShard Shard)> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The journals of grains may be millions, so it takes one log of each storage, and jumps behind the rest.
        string? after = null;
        while (await logs.ListAsync(GrainLogNames.Journals, after, cancellationToken)
            .FirstOrDefaultAsync(cancellationToken) is { } first)
        {
            after = first.Name;
            if (first.Name[GrainLogNames.Journals.Length..].Split('/', 3) is [var service, var storage, _])
            {
                var folder = $"{GrainLogNames.Journals}{service}/{storage}";
                await foreach (var log in logs.ListAsync($"{folder}/{GrainKeys.JobShards}", cancellationToken))
                {
                    yield return (Uri.UnescapeDataString(service), Uri.UnescapeDataString(storage), new(log));
                }

                after = $"{folder}{(char)('/' + 1)}";
            }
        }
    }

    /// <summary>Lets the jobs of a shard run again, in one conditional change of its metadata.</summary>
    /// <returns>The shard before that change; null if it is gone. One that gave nothing up is unchanged.</returns>
    public async Task<StoredShard?> ResumeAsync(StoredShard listed, CancellationToken cancellationToken)
    {
        var log = logs.GetLog(listed.Log.Name);
        var shard = listed;
        while (shard is { HasGivenUp: true })
        {
            var (now, applied) = await log.SetMetadataAsync(shard.Resumed(), shard.Log.MetadataETag, cancellationToken);
            if (applied)
            {
                break;
            }

            shard = now is null ? null : new(now);
        }

        return shard;
    }
}
