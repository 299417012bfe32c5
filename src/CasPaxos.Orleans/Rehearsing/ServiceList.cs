using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>
/// Says which services a build has, without creating them. Types go by their names, because this library does not
/// reference the packages of reminders, streams and jobs.
/// </summary>
internal sealed class ServiceList(IServiceCollection services)
{
    public static void AddTo(IServiceCollection services) => services.TryAddSingleton(new ServiceList(services));

    public bool Has(string type, string? key = null) => FindLast(type, key) is not null;

    /// <summary>True if a CASPaxos package has added the service, and no later call has replaced it.</summary>
    public bool IsOurs(string type, string? key = null) => FindLast(type, key) is { } last
        && (last.IsKeyedService ? last.KeyedImplementationFactory : (Delegate?)last.ImplementationFactory)
            ?.Method.Module.Assembly.GetName().Name is "CasPaxos.Orleans" or "CasPaxos.Orleans.Reminders";

    private ServiceDescriptor? FindLast(string type, string? key) =>
        services.LastOrDefault(one => one.ServiceType.Name == type && Equals(one.ServiceKey, key));
}
