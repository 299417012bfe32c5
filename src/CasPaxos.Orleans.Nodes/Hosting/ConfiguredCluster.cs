using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Providers;

namespace CasPaxos.Orleans;

/// <summary>
/// Connects the providers in the section <c>Orleans</c> to the replicas of <c>CasPaxos:Cluster</c>. The application's
/// code runs later, and may call <c>UseCasPaxosCluster</c> too. <see cref="ProviderSections"/> finds this class by its
/// name.
/// </summary>
internal sealed class ConfiguredCluster : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        ReadSection(
            builder.Services.AddProviderOptions<CasPaxosClusterOptions, NodeOptionsValidator>(), builder.Configuration);
        _ = configurationSection.Path.Equals(ProviderSections.Clustering, StringComparison.OrdinalIgnoreCase)
            ? CasPaxosClusterExtensions.AddMembership(builder)
            : CasPaxosClusterExtensions.AddNode(builder);
    }

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        CasPaxosClusterExtensions.AddClient(builder, options => ReadSection(options, builder.Configuration)
            .Configure(client => configurationSection.BindTo(client, ["ProviderType", .. ClusterSections.Keys])));

    /// <summary>A section that the application names takes the place of this one.</summary>
    private static OptionsBuilder<TOptions> ReadSection<TOptions>(OptionsBuilder<TOptions> options, IConfiguration host)
        where TOptions : class, new()
    {
        var section = host.GetSection(ClusterSections.Path);
        return options.Follow(_ => section).DefaultTo(new SettingsSource<TOptions>(
            services => services.GetServices<NamedSection<TOptions>>().Any() ? section.Only(key: null) : section,
            ClusterSections.Keys));
    }
}
