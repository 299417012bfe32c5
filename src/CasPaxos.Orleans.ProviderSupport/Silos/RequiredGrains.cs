using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// Adds the grains that these libraries need to a silo's list, after the application has changed that list. Only the
/// factory of the options comes after every <c>Configure</c> and <c>PostConfigure</c>.
/// </summary>
internal sealed class RequiredGrains(IServiceProvider services) : IOptionsFactory<GrainTypeOptions>
{
    public static void AddTo(IServiceCollection services, params Type[] classes)
    {
        services.TryAddSingleton<IOptionsFactory<GrainTypeOptions>, RequiredGrains>();
        services.AddSingleton(new Required(classes));
    }

    public GrainTypeOptions Create(string name)
    {
        var grains = new OptionsFactory<GrainTypeOptions>(
            services.GetServices<IConfigureOptions<GrainTypeOptions>>(),
            services.GetServices<IPostConfigureOptions<GrainTypeOptions>>(),
            services.GetServices<IValidateOptions<GrainTypeOptions>>()).Create(name);
        var known = services.GetRequiredService<IOptions<TypeManifestOptions>>().Value;
        grains.Classes.UnionWith(services.GetServices<Required>().SelectMany(static one => one.Classes));
        grains.Interfaces.UnionWith(known.Interfaces.Where(OwnCalls.IsOurs).Append(typeof(IManagementGrain)));

        // Silos name their version in a property of Orleans' management grain, and a stopping one calls it.
        if (!grains.Classes.Any(IsManagement))
        {
            grains.Classes.UnionWith(known.InterfaceImplementations
                .Where(static type => IsManagement(type) && type.Assembly == typeof(Silo).Assembly));
        }

        return grains;
    }

    private static bool IsManagement(Type type) => type.IsAssignableTo(typeof(IManagementGrain));

    private sealed record Required(Type[] Classes);
}
