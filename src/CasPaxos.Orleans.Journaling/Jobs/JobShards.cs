using System.Globalization;
using System.Runtime.CompilerServices;
using CasPaxos.Orleans.Journaling;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Lets several clusters of one service share a storage of jobs. Orleans assumes one cluster: it takes a shard from any
/// owner that it does not know, and first waits until its membership has the version that the shard names, which
/// another cluster may never reach. So each shard also names its cluster. Orleans does not see the shards of other
/// running clusters, and sees those of ended ones as released.
/// </summary>
/// <remarks>A mistake here loses no job, because whoever opens a shard fences its former writer.</remarks>
internal sealed class JobShards(
    JournalProvider journals,
    string clusterId,
    Lazy<IClusterMembershipService> membership,
    OtherClusters others,
    LoadedShards loaded,
    ShardWatch watch,
    SearchFaults faults,
    ShardTimes times) : IJournalStorageProvider, IJournalStorageCatalog, IDisposable
{
    private const string Prefix = OrleansInternals.Jobs.JournalPrefix;
    private const string Owner = OrleansInternals.Jobs.OwnerProperty;
    private const string Version = OrleansInternals.Jobs.MembershipVersionProperty;
    private const string Poisoned = OrleansInternals.Jobs.PoisonedProperty;

    /// <summary>Shards that release 0.3 has stored lack this property. Any cluster may take them.</summary>
    private const string Cluster = "CasPaxosClusterId";

    public IJournalStorage CreateStorage(JournalId journalId)
    {
        var journal = journals.Open(journalId);
        return IsShard(journalId)
            ? new ShardStorage(journalId, journal, new(journalId, journal, loaded), this, watch, faults, times)
            : journal;
    }

    public async IAsyncEnumerable<JournalCatalogEntry> ListAsync(
        JournalCatalogListOptions? query = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        // Only Orleans' search has a latest time. Who counts the shards must not overlook a damaged one.
        if (query is { Prefix: var prefix, MaxId.IsDefault: false } && IsShard(prefix))
        {
            foreach (var entry in await SearchAsync(query, cancellationToken))
            {
                yield return entry;
            }

            yield break;
        }

        Dictionary<string, bool> running = [];
        await foreach (var entry in journals.ListAsync(query, cancellationToken))
        {
            if (await ShowAsync(entry, running, cancellationToken) is { } shown)
            {
                yield return shown;
            }
        }
    }

    public void Dispose()
    {
        watch.Dispose();
        faults.Dispose();
        others.Dispose();
        journals.Dispose();
    }

    /// <summary>True if Orleans has the shard in this silo, although it has another owner or none.</summary>
    public bool IsDisputed(JournalId id, IJournalMetadata shard) =>
        shard.Properties.GetValueOrDefault(Owner) != loaded.Self && loaded.Contains(id);

    /// <summary>Returns the metadata of a shard without the version for which Orleans would wait.</summary>
    public async Task<IJournalMetadata?> ShowAsync(IJournalMetadata? shard, CancellationToken cancellationToken)
    {
        if (shard is null)
        {
            return null;
        }

        await IsOursAsync(shard.Properties, cancellationToken); // Brings the membership up to date.
        return times.Show(Without(shard, Version));
    }

    /// <summary>Adds this cluster to properties that name a new owner.</summary>
    public async Task<IReadOnlyDictionary<string, string>?> SignAsync(
        IReadOnlyDictionary<string, string>? properties, CancellationToken cancellationToken)
    {
        if (properties?.ContainsKey(Owner) != true)
        {
            return properties;
        }

        await others.Pulse.AnnounceAsync(cancellationToken);
        return new Dictionary<string, string>(properties) { [Cluster] = clusterId };
    }

    private static bool IsShard(JournalId id) => !id.IsDefault && id.Value.StartsWith(Prefix, StringComparison.Ordinal);

    private static JournalMetadata Without(IJournalMetadata shard, params string[] names) =>
        new(shard.FormatKey, shard.ETag, shard.Properties.ExceptBy(names, static pair => pair.Key).ToDictionary());

    private static SiloAddress? OwnerOf(IReadOnlyDictionary<string, string> shard) =>
        shard.GetValueOrDefault(Owner) is { Length: > 0 } owner ? SiloAddress.FromParsableString(owner) : null;

    /// <summary>Lists the shards that Orleans can use, and reports the others.</summary>
    private async Task<List<JournalCatalogEntry>> SearchAsync(
        JournalCatalogListOptions query, CancellationToken cancellationToken)
    {
        var hidden = faults.Begin();
        List<JournalCatalogEntry> found = [];
        List<string> problems = [];
        Dictionary<string, bool> running = [];
        try
        {
            var all = journals.ListAsync(query, damage => problems.Add(damage.Message), cancellationToken);
            await foreach (var entry in all.Where(one => !hidden.Contains(one.Id)))
            {
                try
                {
                    // Orleans would start the disposed copy of a shard whose run has failed, and not read it again.
                    await loaded.RemoveIfDisposedAsync(entry.Id);
                    ShardTimes.RequireReadable((entry.Metadata ?? JournalMetadata.Empty).Properties);
                    if (await ShowAsync(entry, running, cancellationToken) is { } shown)
                    {
                        found.Add(shown.Metadata is { } shard ? new(shown.Id, times.Show(shard)) : shown);
                    }
                }
                catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
                {
                    problems.Add(SearchFaults.Describe(entry.Id, failure));
                }
            }

            return found;
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            problems.Insert(0, $"The shards cannot be listed: {failure.Message}");
            throw;
        }
        finally
        {
            faults.End(problems);
        }
    }

    /// <returns>Null for a shard that another cluster runs.</returns>
    private async Task<JournalCatalogEntry?> ShowAsync(
        JournalCatalogEntry entry, Dictionary<string, bool> running, CancellationToken cancellationToken)
    {
        watch.Notice(entry.Id, IsShard(entry.Id) ? entry.Metadata?.Properties : null);
        if (!IsShard(entry.Id) || entry.Metadata is not { } shard || !shard.Properties.ContainsKey(Version))
        {
            return entry;
        }

        if (IsDisputed(entry.Id, shard) && !await loaded.RemoveIfDisposedAsync(entry.Id))
        {
            // Orleans must drop its copy before it claims the shard again, and does so only while it runs the copy.
            // It starts only those that it finds to be its own, and reads the true owner before each job.
            if (!await new ShardWriter(entry.Id, journals.Open(entry.Id), loaded).ReclaimAsync(cancellationToken))
            {
                loaded.Doubt(entry.Id);
            }

            var properties = new Dictionary<string, string>(shard.Properties) { [Owner] = loaded.Self };
            properties.Remove(Version);
            return new(entry.Id, new JournalMetadata(shard.FormatKey, shard.ETag, properties));
        }

        if (await IsOursAsync(shard.Properties, cancellationToken))
        {
            SearchUntilClaimed(shard.Properties, OwnerOf(shard.Properties));
            return new(entry.Id, Without(shard, Version));
        }

        if (await IsInUseAsync(shard.Properties, running, cancellationToken))
        {
            return null;
        }

        SearchUntilClaimed(shard.Properties, owner: null);

        // Without an owner, the change of the cluster does not count as a crash that the shard has caused.
        return new(entry.Id, Without(shard, Version, Owner));
    }

    /// <summary>A young silo claims only a few shards in each search, so searches go on until none is left.</summary>
    private void SearchUntilClaimed(IReadOnlyDictionary<string, string> shard, SiloAddress? owner)
    {
        if (!shard.ContainsKey(Poisoned)
            && (owner is null || membership.Value.CurrentSnapshot.GetSiloStatus(owner) == SiloStatus.Dead))
        {
            others.SearchAgain();
        }
    }

    private async Task<bool> IsOursAsync(IReadOnlyDictionary<string, string> shard, CancellationToken cancellationToken)
    {
        var (cluster, owner) = (shard.GetValueOrDefault(Cluster), OwnerOf(shard));
        long.TryParse(shard.GetValueOrDefault(Version), CultureInfo.InvariantCulture, out var version);

        // The owner may have just joined. The first refresh may be one that had begun before the shard was read.
        for (var refreshes = 0; refreshes < 2 && (cluster ?? clusterId) == clusterId && MayBeNew(); refreshes++)
        {
            await membership.Value.Refresh(default, cancellationToken);
        }

        return cluster == clusterId || IsMember();

        bool IsMember() => owner is not null && membership.Value.CurrentSnapshot.Members.ContainsKey(owner);

        bool MayBeNew() => owner is not null && !IsMember() && version > membership.Value.CurrentSnapshot.Version.Value;
    }

    private async Task<bool> IsInUseAsync(
        IReadOnlyDictionary<string, string> shard,
        Dictionary<string, bool> running,
        CancellationToken cancellationToken)
    {
        if (shard.GetValueOrDefault(Cluster) is not { } cluster)
        {
            return false;
        }

        return running.TryGetValue(cluster, out var runs)
            ? runs
            : running[cluster] = await others.Pulse.RunsAsync(cluster, cancellationToken);
    }
}
