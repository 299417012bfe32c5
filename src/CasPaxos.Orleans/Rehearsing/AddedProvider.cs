using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Describes a provider without creating it, since that could open the files of a node.</summary>
/// <param name="Name">The name by which grains choose it.</param>
/// <param name="ServiceId">The service in the names of its data.</param>
/// <param name="Options">Its options, whose type shows the kind of provider.</param>
internal sealed record AddedProvider(string Name, string ServiceId, DirectRegisterOptions Options)
{
    /// <summary>Records the provider that was just added under a name.</summary>
    public static void Record<TProvider, TOptions>(IServiceCollection services, string name)
        where TOptions : DirectRegisterOptions
    {
        ServiceList.AddTo(services);
        var ours = FindLast();
        services.AddSingleton(new Entry(provider => FindLast() != ours ? null : new AddedProvider(
            name,
            provider.GetProviderClusterOptions(name).Value.ServiceId,
            provider.GetRequiredService<IOptionsMonitor<TOptions>>().Get(name))));

        ServiceDescriptor? FindLast() =>
            services.LastOrDefault(one => one.ServiceType == typeof(TProvider) && Equals(one.ServiceKey, name));
    }

    /// <summary>Returns the recorded providers, except those whose name a later provider has taken.</summary>
    public static List<AddedProvider> ListIn(IServiceProvider services) =>
        [.. services.GetServices<Entry>().Select(entry => entry.Describe(services)).OfType<AddedProvider>()];

    private sealed record Entry(Func<IServiceProvider, AddedProvider?> Describe);
}
