using System.Diagnostics.CodeAnalysis;
using CasPaxos.Orleans.Failover;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;

namespace CasPaxos.Orleans;

/// <summary>
/// Gives the grains that name no directory the one that the cluster has chosen. Orleans fixes its default directory
/// before the silo starts, when the choice cannot be read yet. So the directory in registers is given by a resolver.
/// </summary>
/// <param name="services">Resolved late, because Orleans creates resolvers before most services.</param>
/// <param name="isReplaced">True if the application has added a default directory after the cluster.</param>
internal sealed partial class DefaultDirectory(IServiceProvider services, bool isReplaced)
    : IGrainDirectoryResolver, IDisposable
{
    private const string Name = GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY;

    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(500);

    private readonly ILogger _logger = services.GetRequiredService<ILogger<DefaultDirectory>>();
    private CasPaxosGrainDirectory? _registers;
    private volatile bool _isChosen;

    public static void AddTo(IServiceCollection services)
    {
        var earlier = FindDefault(services);
        CasPaxosGrainDirectoryExtensions.AddOptions(services, Name);
        services.AddSingleton(provider => new DefaultDirectory(provider, FindDefault(services) != earlier));
        services.AddSingleton<IGrainDirectoryResolver>(
            static provider => provider.GetRequiredService<DefaultDirectory>());
        services.AddSingleton<IGrainPropertiesProvider, DefaultByName>();

        static ServiceDescriptor? FindDefault(IServiceCollection all) =>
            all.LastOrDefault(static one => one.ServiceType == typeof(IGrainDirectory) && Name.Equals(one.ServiceKey));
    }

    /// <summary>Chooses the directory of this silo. Call it before the silo joins.</summary>
    /// <exception cref="OrleansConfigurationException">Running silos have the other directory.</exception>
    public async Task ChooseAsync(CancellationToken cancellationToken)
    {
        var cluster = services.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value;
        var asked = cluster.GrainDirectory;
        var added = services.GetKeyedService<IGrainDirectory>(Name);
        if (asked is { } ignored
            && (added is CasPaxosGrainDirectory ? asked != GrainDirectoryKind.Registers : isReplaced))
        {
            LogIgnored(ignored);
        }

        // Orleans' own directory would make each activation depend on a silo in any zone.
        var isZoned = services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value.PlaceGrainsInCallerZone;
        if (added is CasPaxosGrainDirectory || (isZoned && asked is null && !isReplaced))
        {
            asked = GrainDirectoryKind.Registers;
        }

        var chosen = asked ?? GrainDirectoryKind.Registers; // With another membership, nothing records a choice.
        if (services.GetRequiredService<IMembershipTable>() is CasPaxosMembershipTable table)
        {
            // The table of silos with UseCasPaxosClustering looks like one that records Registers, although they record
            // nothing. They have no Nodes either.
            chosen = await AgreeAsync(table, asked, mayBeUnrecorded: cluster.Nodes.Count == 0, cancellationToken);
            table.UsesOrleansDirectory = chosen == GrainDirectoryKind.Orleans;
        }

        if (chosen == GrainDirectoryKind.Registers && !isReplaced && added is not CasPaxosGrainDirectory)
        {
            _registers = CasPaxosGrainDirectoryExtensions.Make(services, Name);
        }

        _isChosen = true;
        LogChosen(chosen);
    }

    public bool TryResolveGrainDirectory(
        GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out IGrainDirectory? grainDirectory)
    {
        // Orleans keeps the answer for good, so it must not be a guess.
        grainDirectory = _isChosen ? _registers : throw new OrleansException(
            $"Grain type {grainType} cannot be called yet, because this silo has not opened its replicas.");

        // Orleans itself asks for the definition of a generic grain, and it asks earlier resolvers first.
        if (grainDirectory is null
            || (GenericGrainType.TryParse(grainType, out var generic) && generic.IsConstructed)
            || (properties?.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.GrainDirectory) is { } named
                && !string.IsNullOrWhiteSpace(named) && named != Name))
        {
            grainDirectory = null;
            return false;
        }

        foreach (var later in services.GetServices<IGrainDirectoryResolver>().SkipWhile(one => one != this).Skip(1))
        {
            if (later.TryResolveGrainDirectory(grainType, properties, out var theirs))
            {
                grainDirectory = theirs;
                break;
            }
        }

        return true;
    }

    public void Dispose() => _registers?.Dispose();

    /// <summary>
    /// Returns the directory with which this silo may join. Silos that were killed do not keep the cluster from
    /// changing it, but it takes a while to be sure of their death.
    /// </summary>
    private async Task<GrainDirectoryKind> AgreeAsync(
        CasPaxosMembershipTable table, GrainDirectoryKind? asked, bool mayBeUnrecorded, CancellationToken stop)
    {
        var self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var settings = services.GetRequiredService<ProbeSettings>();
        var limit = settings.RestartPatience;
        var waitMax = (3 * KilledCluster.Silence)
            + (limit < ProbeSettings.PauseLimitMax ? limit : ProbeSettings.PauseLimitMax);
        var killed = new KilledCluster(table, self, KilledCluster.ListensAsync, TimeProvider.System, _logger)
        {
            Counts = static status => status != SiloStatus.Dead,
            PauseLimit = limit,
            HasEndedAsync = (silo, token) => KilledCluster.RefusesAsync(settings, silo, token),
        };
        for (var waited = TimeSpan.Zero; ; await Task.Delay(LookAgain, stop))
        {
            try
            {
                var record = await table.ReadRecordAsync(stop);
                var recorded = record is { UsesOrleansDirectory: false }
                    ? GrainDirectoryKind.Registers
                    : GrainDirectoryKind.Orleans;
                var expected = asked ?? (mayBeUnrecorded ? GrainDirectoryKind.Orleans : recorded);
                if (expected == recorded || record?.Living.ToList() is not [_, ..] living)
                {
                    return asked ?? recorded;
                }

                var listen = await Task.WhenAll(
                    living.Select(silo => KilledCluster.ListensAsync(silo.Address, stop)));

                // If the table has changed, a restarted silo with the new directory may be the one that listens.
                var isSame = record.Version == (await table.ReadRecordAsync(stop))?.Version;
                if ((isSame && listen.Contains(true)) || (waited += LookAgain) > waitMax)
                {
                    throw new OrleansConfigurationException(
                        $"This silo asks for the grain directory {expected}, but the cluster uses {recorded}, and " +
                        $"these silos run: {string.Join(", ", living.Select(static silo => silo.Silo))}. Grains " +
                        "would be activated twice. To change the directory, or to replace UseCasPaxosClustering, " +
                        "stop all silos first. Otherwise remove CasPaxos:Cluster:GrainDirectory or " +
                        "UseCasPaxosGrainDirectoryAsDefault from this one. With Databases or " +
                        $"PlaceGrainsInCallerZone, set GrainDirectory to {recorded} instead.");
                }

                await table.RequestHeartbeatsAsync(stop);
                await killed.LookAsync(stop);
            }
            catch (RegisterGrainException failure)
            {
                LogWaits(failure.Message); // A node that has just started serves only after the others have answered.
            }
        }
    }

    [LoggerMessage(3020, LogLevel.Information, "The grain directory of this cluster is {Directory}.")]
    private partial void LogChosen(GrainDirectoryKind directory);

    [LoggerMessage(
        3021,
        LogLevel.Warning,
        "The setting GrainDirectory = {Directory} has no effect, because the silo's code adds a default directory.")]
    private partial void LogIgnored(GrainDirectoryKind directory);

    [LoggerMessage(3022, LogLevel.Warning, "This silo waits for the membership table: {Reason}")]
    private partial void LogWaits(string reason);

    /// <summary>
    /// Treats a grain that names the default directory like one that names none. Orleans' own directory has no name, so
    /// Orleans would not find it.
    /// </summary>
    private sealed class DefaultByName : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (properties.GetValueOrDefault(WellKnownGrainTypeProperties.GrainDirectory) == Name)
            {
                properties.Remove(WellKnownGrainTypeProperties.GrainDirectory);
            }
        }
    }
}
