using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>Lets a setting choose the placement of the grains that name none.</summary>
internal static class DefaultPlacement
{
    /// <param name="services">The services of a silo.</param>
    /// <param name="choose">Gets the default so far. It runs when the settings are known.</param>
    public static void Replace(
        IServiceCollection services, Func<IServiceProvider, PlacementStrategy, PlacementStrategy> choose)
    {
        var usual = services.Last(
            static service => service.ServiceType == typeof(PlacementStrategy) && !service.IsKeyedService);
        services.AddSingleton(provider => choose(
            provider,
            (PlacementStrategy)(usual.ImplementationInstance ?? usual.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, usual.ImplementationType!))));
    }
}
