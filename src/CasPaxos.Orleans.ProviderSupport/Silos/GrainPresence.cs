using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Metadata;

namespace CasPaxos.Orleans;

/// <summary>
/// Tells for how long no active silo has had the class of a grain. Orleans treats such a class as one that does not
/// exist, although its only silo may just be restarting. Safe for concurrent use.
/// </summary>
internal sealed class GrainPresence(IClusterManifestProvider manifests, TimeProvider time)
{
    /// <summary>If nobody has looked for so long while silos came or went, the class may have been back.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<GrainType, (long Since, long Asked, ClusterManifest Cluster)> _absent = [];
    private volatile Classes? _present;

    /// <summary>For so long, work waits for an absent class. It may have been removed from the application.</summary>
    public static TimeSpan UsualPatience { get; } = TimeSpan.FromMinutes(15);

    /// <summary>Tests shorten it.</summary>
    public TimeSpan Patience { get; set; } = UsualPatience;

    /// <summary>Uses the machine's clock. A <see cref="TimeProvider"/> among the services may be a test's.</summary>
    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(static provider =>
        new GrainPresence(provider.GetRequiredService<IClusterManifestProvider>(), TimeProvider.System));

    /// <summary>Returns the time since a class was first missed; null if an active silo has it.</summary>
    public TimeSpan? FindAbsence(GrainType type)
    {
        var (cluster, present) = ListPresent();
        if (present.Contains(type) || type.IsClient() || type.IsSystemTarget())
        {
            return null;
        }

        var named = NameOf(type);
        if (present.Contains(named))
        {
            return null;
        }

        var now = time.GetTimestamp();
        var since = _absent.TryGetValue(named, out var known)
            && (known.Cluster == cluster || time.GetElapsedTime(known.Asked, now) < GapMax)
                ? known.Since
                : now;
        _absent[named] = (since, now, cluster);
        return time.GetElapsedTime(since, now);
    }

    /// <summary>Returns the active silos that have a class.</summary>
    public SiloAddress[] FindSilos(GrainType type) =>
        [.. from silo in manifests.Current.Silos where silo.Value.Grains.ContainsKey(NameOf(type)) select silo.Key];

    private static GrainType NameOf(GrainType type) =>
        GenericGrainType.TryParse(type, out var generic) ? generic.GetUnconstructedGrainType().GrainType : type;

    private Classes ListPresent()
    {
        var cluster = manifests.Current;
        if (_present is { } known && known.Cluster == cluster)
        {
            return known;
        }

        HashSet<GrainType> types = [.. cluster.Silos.Values.SelectMany(static silo => silo.Grains.Keys)];
        foreach (var back in _absent.Keys.Where(types.Contains))
        {
            _absent.TryRemove(back, out _);
        }

        return _present = new(cluster, types);
    }

    private sealed record Classes(ClusterManifest Cluster, HashSet<GrainType> Types);
}
