using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;

namespace CasPaxos.Orleans;

/// <summary>
/// Fails the start of a silo while a silo that is too old answers it (rule F8). A row of the membership proves
/// nothing, because the rows of a cluster that was killed stay active.
/// </summary>
internal sealed partial class JoinCheck(IServiceProvider services, ILogger<JoinCheck> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>It is short, because each start pays it while a lost machine has an active row. Tests set it.</summary>
    public TimeSpan EarlyTimeout { get; set; } = TimeSpan.FromSeconds(1);

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IGrainPropertiesProvider, ManifestLabel>());
        services.TryAddSingleton<JoinCheck>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, JoinCheck>(
            static provider => provider.GetRequiredService<JoinCheck>()));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        // This silo has no row in the membership yet, and its providers have not started.
        Add(ServiceLifecycleStage.AfterRuntimeGrainServices - 1, SiloStatuses.MayRunGrains, () => EarlyTimeout);

        // Orleans has just reached each active silo, so the response timeout may apply to those that were too slow.
        Add(
            ServiceLifecycleStage.ValidateInitialConnectivity + 1,
            static status => status == SiloStatus.Active,
            static () => Timeout.InfiniteTimeSpan);

        void Add(int stage, Predicate<SiloStatus> counts, Func<TimeSpan> timeout) => lifecycle.Subscribe(
            nameof(JoinCheck), stage, stop => Detached.Run(() => CheckAsync(counts, timeout(), stop)));
    }

    private async Task CheckAsync(Predicate<SiloStatus> counts, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var own = services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint;
        var others = services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(member => counts(member.Status) && !member.SiloAddress.Endpoint.Equals(own));
        var refusals = await Task.WhenAll(others.Select(member => AskAsync(member, timeout, cancellationToken)));
        if (refusals.OfType<string>().FirstOrDefault() is { } refusal)
        {
            throw new OrleansConfigurationException(refusal);
        }
    }

    private async Task<string?> AskAsync(ClusterMember member, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var reading = ReadManifestAsync(member.SiloAddress);
        reading.Ignore();
        GrainManifest manifest;
        try
        {
            manifest = await reading.WaitAsync(timeout, cancellationToken);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            LogNoAnswer(failure, member.SiloAddress);
            return null;
        }

        return ReleaseRules.FindRefusal($"{member.Name} ({member.SiloAddress})", manifest, Versions.Software);
    }

    /// <summary>Orleans publishes the manifests only when all silos have answered, and it reports no failure.</summary>
    private async Task<GrainManifest> ReadManifestAsync(SiloAddress silo)
    {
        if (services.GetRequiredService<IClusterManifestProvider>().Current.Silos.TryGetValue(silo, out var known))
        {
            return known;
        }

        var type = typeof(Silo).Assembly.GetType(OrleansInternals.SiloManifestInterface, throwOnError: true)!;
        var target = services.GetRequiredService<IGrainFactory>().GetGrain(
            SystemTargetGrainId.Create(OrleansInternals.Manifest, silo).GrainId,
            services.GetRequiredService<GrainInterfaceTypeResolver>().GetGrainInterfaceType(type));
        var method = type.GetMethod(OrleansInternals.SiloManifestMethod, [typeof(CancellationToken)])!;
        return await (ValueTask<GrainManifest>)method.Invoke(target, [CancellationToken.None])!;
    }

    [LoggerMessage(3068, LogLevel.Debug, "Silo {Silo} has not told its version, so it does not keep this one out.")]
    private partial void LogNoAnswer(Exception failure, SiloAddress silo);
}
