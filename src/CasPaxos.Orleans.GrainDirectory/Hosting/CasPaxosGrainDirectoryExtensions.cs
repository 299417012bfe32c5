using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Providers;
using Orleans.Runtime.Hosting;

[assembly: RegisterProvider("CasPaxos", "GrainDirectory", "Silo", typeof(CasPaxosGrainDirectoryProvider))]

namespace Orleans.Hosting;

/// <summary>Adds grain directories in registers to silos.</summary>
public static class CasPaxosGrainDirectoryExtensions
{
    /// <summary>
    /// Stores the default grain directory in registers. It is used for all grains that name no directory, except those
    /// of the register service. It uses the silo's register service, which AddCasPaxos adds, or the databases that its
    /// options name.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options; null for the silo's register service and the defaults.</param>
    /// <remarks>
    /// The remarks of
    /// <see cref="AddCasPaxosGrainDirectory(ISiloBuilder, string, Action{CasPaxosGrainDirectoryOptions})"/> apply.
    /// </remarks>
    public static ISiloBuilder UseCasPaxosGrainDirectoryAsDefault(
        this ISiloBuilder builder, Action<CasPaxosGrainDirectoryOptions>? configure = null) =>
        builder.AddCasPaxosGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, configure);

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options.</param>
    public static ISiloBuilder UseCasPaxosGrainDirectoryAsDefault(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosGrainDirectoryOptions>> configure) =>
        builder.AddCasPaxosGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, configure);

    /// <summary>
    /// Adds a grain directory in registers. It uses the silo's register service, which AddCasPaxos adds, or the
    /// databases that its options name.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The directory's name, as in <c>[GrainDirectory("name")]</c>.</param>
    /// <param name="configure">Sets options; null for the silo's register service and the defaults.</param>
    /// <remarks>
    /// The keys of the registers begin with <c>directory/</c> and contain the grain's id. An id of more than about 900
    /// bytes causes an <see cref="ArgumentException"/>. If no quorum of the databases answers, or if the silo is still
    /// starting, for longer than <see cref="DirectRegisterOptions.Timeout"/>, calls to grains that must be looked up or
    /// placed fail with <see cref="RegisterGrainUnavailableException"/> or
    /// <see cref="RegisterGrainOutcomeUnknownException"/>. A silo with invalid options does not start: an
    /// <see cref="OrleansConfigurationException"/> names them.
    /// </remarks>
    public static ISiloBuilder AddCasPaxosGrainDirectory(
        this ISiloBuilder builder, string name, Action<CasPaxosGrainDirectoryOptions>? configure = null) =>
        builder.ConfigureServices(services => services.AddCasPaxosGrainDirectory(name, configure));

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The directory's name.</param>
    /// <param name="configure">Sets options.</param>
    public static ISiloBuilder AddCasPaxosGrainDirectory(
        this ISiloBuilder builder, string name, Action<OptionsBuilder<CasPaxosGrainDirectoryOptions>> configure) =>
        builder.ConfigureServices(services => services.AddCasPaxosGrainDirectory(name, configure));

    /// <summary>Does the same on the services of a silo.</summary>
    /// <param name="services">The services.</param>
    /// <param name="name">The directory's name.</param>
    /// <param name="configure">Sets options; null for the silo's register service and the defaults.</param>
    public static IServiceCollection AddCasPaxosGrainDirectory(
        this IServiceCollection services, string name, Action<CasPaxosGrainDirectoryOptions>? configure = null) =>
        services.AddCasPaxosGrainDirectory(name, options => options.Configure(configure ?? (static _ => { })));

    /// <summary>Does the same on the services of a silo, with options that depend on services.</summary>
    /// <param name="services">The services.</param>
    /// <param name="name">The directory's name.</param>
    /// <param name="configure">Sets options.</param>
    public static IServiceCollection AddCasPaxosGrainDirectory(
        this IServiceCollection services, string name, Action<OptionsBuilder<CasPaxosGrainDirectoryOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(configure);
        configure(AddOptions(services, name));
        services.AddGrainDirectory(name, Make);
        return services;
    }

    internal static OptionsBuilder<CasPaxosGrainDirectoryOptions> AddOptions(IServiceCollection services, string name)
    {
        ProviderHosts.AddTo(services);
        return services
            .AddProviderOptions<CasPaxosGrainDirectoryOptions, CasPaxosGrainDirectoryOptions.Validator>(name);
    }

    internal static CasPaxosGrainDirectory Make(IServiceProvider services, string name)
    {
        var options = services.GetRequiredService<IOptionsMonitor<CasPaxosGrainDirectoryOptions>>().Get(name);
        var keys = new DirectoryKeys(services.GetRequiredService<IOptions<ClusterOptions>>().Value, name);
        var membership = services.GetRequiredService<IClusterMembershipService>();
        var silo = services.GetRequiredService<ILocalSiloDetails>();
        var own = !options.HasDatabases ? null : services.GetRequiredService<ProviderHosts>().Connect(
            options.ToHostOptions($"grain directory {name}") with
            {
                ErasePrefix = keys.Prefix,
                TombstoneAge = options.TombstoneAge,
                EraseInterval = options.EraseInterval,
            });
        return new CasPaxosGrainDirectory(
            () => own ?? services.GetRequiredService<IRegisterClient>(),
            keys,
            options.TimeLimit,
            nobodyServes: () => own is null && IsLast(silo.SiloAddress, membership.CurrentSnapshot));
    }

    /// <summary>
    /// True if a silo is leaving and no other silo is active. The register service then ends with it.
    /// </summary>
    private static bool IsLast(SiloAddress silo, ClusterMembershipSnapshot snapshot) =>
        snapshot.GetSiloStatus(silo) is SiloStatus.ShuttingDown or SiloStatus.Stopping or SiloStatus.Dead
        && snapshot.Members.Values.All(member => member.Status != SiloStatus.Active);
}

/// <summary>
/// Adds the directories of the configuration, for <c>Orleans:GrainDirectory:{name}:ProviderType</c> = <c>CasPaxos</c>.
/// </summary>
internal sealed class CasPaxosGrainDirectoryProvider : IProviderBuilder<ISiloBuilder>
{
    private const string Default = GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY;

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        builder.AddRegistersOf(configurationSection);
        builder.AddCasPaxosGrainDirectory(
            // The section's name can have any case, usually Default. Orleans' name of the default directory is fixed.
            name is null || name.Equals(Default, StringComparison.OrdinalIgnoreCase) ? Default : name,
            options => options.Configure(configurationSection.BindDatabases));
    }
}
