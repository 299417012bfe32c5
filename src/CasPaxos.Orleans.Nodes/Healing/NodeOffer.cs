using System.Diagnostics;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Orleans;

/// <summary>
/// Offers the store of this node to the cluster that its settings lead to. No other cluster fills it by itself, even if
/// it has the same secret and a member at this address.
/// </summary>
internal sealed class NodeOffer(CasPaxosClusterOptions options)
{
    /// <summary>Each look connects to all nodes. A node of a new cluster may wait long for its init.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(2);

    private readonly NodeVolume _volume = new(options);
    private volatile Configuration? _cluster;
    private volatile string? _missingPoint;
    private long _lookedAt = Stopwatch.GetTimestamp();

    /// <summary>Why the node offers nothing although it has found a cluster; null if there is no such reason.</summary>
    public string? Problem { get; private set; }

    /// <summary>Says that the volume of the data directory is not mounted; null if nothing shows that.</summary>
    public string? MissingVolume => _volume.FindProblem(_missingPoint);

    /// <summary>True if this silo is active.</summary>
    public Func<bool> IsSiloActive { get; init; } = static () => false;

    public HostEnvironment HostEnvironment { get; init; } = HostEnvironment.Default;

    /// <summary>The zone of this node; null if its settings name none.</summary>
    public string? Zone => options.Zone?.Trim() is [_, ..] zone ? zone : null;

    /// <summary>True if the node has found its cluster.</summary>
    public bool IsMade => _cluster is not null;

    /// <summary>Takes the cluster that the node has opened.</summary>
    public void Make(OpenedCluster cluster)
    {
        _cluster = cluster.HasMetOtherCluster ? null : cluster.Configuration;
        Problem = IsMade ? null : "Its Nodes belong to two clusters, so neither fills it. Correct the setting.";
    }

    /// <summary>Looks for the cluster of a node with an empty store.</summary>
    /// <returns>Null if no look is due, if no cluster has a quorum, or if the volume is not mounted.</returns>
    public async Task<OpenedCluster?> LookAsync(Func<Task<OpenedCluster>> openAsync, CancellationToken stop)
    {
        if (Stopwatch.GetElapsedTime(_lookedAt) < LookInterval)
        {
            return null;
        }

        OpenedCluster? unused = null;
        try
        {
            var opened = unused = await openAsync();
            var point = IsMade ? null : await _volume.RecallAsync(opened, HostEnvironment, stop);
            if (_volume.FindProblem(point) is not null)
            {
                _missingPoint = point;
                return null;
            }

            (_missingPoint, unused) = (null, null);
            Make(opened);
            return opened;
        }
        catch (Exception failure) when (failure is ClusterException or RegisterException)
        {
            (_cluster, Problem) = (null, null);
            return null;
        }
        finally
        {
            unused?.Dispose();
            _lookedAt = Stopwatch.GetTimestamp();
        }
    }

    public SlotFacts AddTo(SlotFacts facts) => facts with
    {
        Problem = MissingVolume is { } missing ? $"{facts.Place} holds no acceptor. {missing}" : null,
        Zone = Zone,
        ListedNodes = facts.Identity is null ? [.. options.Nodes] : null,
        SilosKnowWeights = IsSiloActive(),
        MayBeSpare = options.CanBeSpare,
        Offer = _cluster is { } cluster
            ? new StoreOffer(cluster.ClusterId, options.CanBeSpare, FreeBytes()) { MayFormTeam = IsSiloActive() }
            : null,
    };

    /// <summary>The data directory may not exist yet.</summary>
    private long FreeBytes()
    {
        var folder = new DirectoryInfo(options.DataDirectory!);
        while (folder is { Exists: false, Parent: { } parent })
        {
            folder = parent;
        }

        return StorePlace.FreeBytes(folder.FullName);
    }
}
