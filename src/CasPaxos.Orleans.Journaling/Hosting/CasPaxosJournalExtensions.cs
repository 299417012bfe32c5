using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Jobs;
using CasPaxos.Orleans.Journaling;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Journaling;
using Orleans.Journaling.Json;
using Orleans.Providers;

[assembly: RegisterProvider("CasPaxos", "Journaling", "Silo", typeof(CasPaxosJournalProviderBuilder))]

namespace Orleans.Hosting;

/// <summary>Adds storage for Orleans' durable collections and durable jobs to silos.</summary>
public static class CasPaxosJournalExtensions
{
    /// <summary>
    /// Adds journaling, with each journal in a log. It uses the silo's register service, or the databases that the
    /// options name.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    /// <remarks>
    /// A silo with invalid options does not start: an <see cref="OrleansConfigurationException"/> names them.
    /// </remarks>
    public static ISiloBuilder AddCasPaxosJournalStorage(
        this ISiloBuilder builder, Action<CasPaxosJournalOptions>? configure = null) =>
        builder.AddCasPaxosJournalStorage(ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME, configure);

    /// <summary>Adds a named journal storage. Storages with different names share no journals.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The storage's name. Do not change it once there are journals.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static ISiloBuilder AddCasPaxosJournalStorage(
        this ISiloBuilder builder, string name, Action<CasPaxosJournalOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        builder.Services.AddProviderOptions<CasPaxosJournalOptions, CasPaxosJournalOptions.Validator>(name)
            .Configure(configure ?? (static _ => { }));
        builder.Services.PostConfigure<JsonJournalOptions>(JournalJson.AddLast);
        GrainPresence.AddTo(builder.Services);
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, AbsentTargets>());
        ProviderHosts.AddTo(builder.Services, services => services.GetKeyedService<IJournalStorageProvider>(name));
        return builder.AddJournalStorage(name, services => Make(services, name));
    }

    /// <summary>Adds the default journal storage, and Orleans' durable jobs on it.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options of the storage; null for the defaults.</param>
    public static ISiloBuilder UseCasPaxosDurableJobs(
        this ISiloBuilder builder, Action<CasPaxosJournalOptions>? configure = null) =>
        builder.AddCasPaxosJournalStorage(configure).UseJournaledDurableJobs();

    private static JobShards Make(IServiceProvider services, string name)
    {
        var options = services.GetRequiredService<IOptionsMonitor<CasPaxosJournalOptions>>().Get(name);
        var own = !options.HasDatabases
            ? null
            : options.ToHostOptions($"journal storage {name}") with { EraseInterval = TimeSpan.FromMinutes(10) };
        var service = services.GetProviderClusterOptions(name).Value.ServiceId;
        var clusterId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId;
        var registers = services.GetRequiredService<ProviderHosts>().Connect(own);
        var journals = new JournalProvider(
            GrainLogNames.JournalsPrefixOf(service, name),
            services.GetRequiredService<IOptions<JournaledStateManagerOptions>>().Value.JournalFormatKey,
            options,
            registers,
            services.GetRequiredService<ILocalSiloDetails>(),
            services.GetRequiredService<ILogger<JournalProvider>>());

        // Imports and restores leave out the keys of the membership. No escaped cluster id has a dollar sign.
        var pulses = $"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/$jobs/{Uri.EscapeDataString(name)}/";
        var others = new OtherClusters(
            new ClusterPulse(registers, pulses, clusterId, options.TimeLimit),
            new RestoreWatch(registers),
            services,
            services.GetRequiredService<ILogger<OtherClusters>>());
        others.Participate(services.GetRequiredService<ISiloLifecycle>());
        var membership = new Lazy<IClusterMembershipService>(services.GetRequiredService<IClusterMembershipService>);
        var loaded = new LoadedShards(services, others);
        var watch = new ShardWatch(name, journals, loaded, others, services.GetRequiredService<ILogger<ShardWatch>>());
        watch.Participate(services);
        var faults = new SearchFaults(name, loaded, others);
        faults.Participate(services);
        var times = new ShardTimes(services.GetRequiredService<IOptions<DurableJobsOptions>>());
        return new JobShards(journals, clusterId, membership, others, loaded, watch, faults, times);
    }
}

/// <summary>Adds the storages of the configuration, for <c>Orleans:Journaling:{name}:ProviderType</c>.</summary>
internal sealed class CasPaxosJournalProviderBuilder : IProviderBuilder<ISiloBuilder>
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        builder.AddRegistersOf(configurationSection);

        // The section's name can have any case, but journals are stored under the name of their storage.
        builder.AddCasPaxosJournalStorage(
            name is null || name.Equals(Default, StringComparison.OrdinalIgnoreCase) ? Default : name,
            configurationSection.BindDatabases);
    }
}
