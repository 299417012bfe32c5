using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;

namespace CasPaxos.Orleans;

/// <summary>
/// Adds the register service of settings without <c>CasPaxos:Cluster</c>. Its replicas are <c>CasPaxos:Slots</c>, or
/// for streams the databases of the membership. <see cref="ProviderSections"/> finds this class by its name.
/// </summary>
internal sealed class ConfiguredService : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        var membership = builder.Configuration.GetSection(ProviderSections.Clustering);
        if (builder.Configuration.GetSection($"{HostSettings.Root}:{nameof(CasPaxosOptions.Slots)}").Exists())
        {
            builder.AddCasPaxos(static (CasPaxosOptions _) => { });
        }
        else if (membership["ProviderType"] == "CasPaxos" && membership.NamesDatabases()
            && configurationSection.Path.StartsWith("Orleans:Streaming:", StringComparison.OrdinalIgnoreCase))
        {
            // Only streams cannot do without the service. Another provider may get databases of its own in code.
            builder.AddCasPaxos(options => options.PostConfigure(service =>
            {
                // The application's code runs later, and may name other replicas.
                if (service.Slots.Count == 0 && builder.Services.All(one => one.ServiceType != typeof(INodeSlots)))
                {
                    CopyDatabases(membership, service);
                }
            }));
        }
    }

    private static void CopyDatabases(IConfigurationSection membership, CasPaxosOptions service)
    {
        var databases = new CasPaxosGrainStorageOptions(); // Only the settings that all providers have are used.
        membership.BindDatabases(databases);
        List<CasPaxosSlotOptions> slots =
        [
            .. databases.ConnectionStrings.Select(text => new CasPaxosSlotOptions { ConnectionString = text }),
            .. databases.ConnectionNames.Select(name => new CasPaxosSlotOptions { ConnectionName = name }),
            .. databases.ServiceKeys.Select(key => new CasPaxosSlotOptions { ServiceKey = key }),
        ];
        slots.ForEach(service.Slots.Add);
        service.ClusterId ??= databases.ClusterId;
        service.AllowSharedServer |= databases.AllowSharedServer;
    }
}
