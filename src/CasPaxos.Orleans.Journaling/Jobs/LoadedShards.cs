using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.Journaling;
using static CasPaxos.Orleans.OrleansInternals.Jobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// The shards that Orleans has in the memory of this silo. It assumes that a living silo never loses one, so it would
/// keep a copy that can write no more, and use it again if the shard came back. It has no public way to be told.
/// </summary>
internal sealed class LoadedShards(IServiceProvider services, OtherClusters others)
{
    /// <summary>Resolved late, because it needs the storage.</summary>
    private readonly Lazy<JobShardManager?> _manager = new(services.GetService<JobShardManager>);

    /// <summary>This silo, as the metadata of a shard names its owner.</summary>
    public string Self { get; } = services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString();

    public bool Contains(JournalId shard) => Find(LoadedField)?.Contains(KeyOf(shard)) == true;

    public IJobShard? CopyOf(JournalId shard) => Find(LoadedField)?[KeyOf(shard)] as IJobShard;

    /// <summary>
    /// Makes Orleans read the owner again before each change. If that is not this silo, it schedules into a new shard,
    /// and drops this one when its next job is due. The next search can then claim it like any other.
    /// </summary>
    public void Doubt(JournalId shard)
    {
        Find(OwnedField)?.Remove(KeyOf(shard));
        others.SearchAgain();
    }

    /// <summary>If a write has failed during the run of a shard, Orleans disposes of its copy, but keeps it.</summary>
    /// <returns>True if no copy is left.</returns>
    public async Task<bool> RemoveIfDisposedAsync(JournalId shard)
    {
        if (CopyOf(shard) is not { } copy)
        {
            return true;
        }

        try
        {
            await copy.MarkAsCompleteAsync(new CancellationToken(canceled: true)); // Only its exception matters.
        }
        catch (ObjectDisposedException)
        {
            Find(OwnedField)?.Remove(KeyOf(shard));
            Find(LoadedField)?.Remove(KeyOf(shard));
            return true;
        }
        catch (OperationCanceledException)
        {
            // It is in use.
        }

        return false;
    }

    private static string KeyOf(JournalId shard) =>
        Uri.UnescapeDataString(shard.Value[(shard.Value.LastIndexOf('/') + 1)..]);

    /// <returns>Null if the silo runs no jobs on journals.</returns>
    private IDictionary? Find(string field) => _manager.Value?.GetType()
        .GetField(field, BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(_manager.Value) as IDictionary;
}
