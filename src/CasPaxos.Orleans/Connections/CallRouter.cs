using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.GrainReferences;
using Orleans.Serialization.Invocation;

namespace CasPaxos.Orleans.Connections;

/// <summary>
/// Keeps our outgoing filters away from the calls that they would only pass on. With any filter, Orleans takes a slower
/// path for each call.
/// </summary>
/// <remarks>
/// Only grain references get the router. The registered runtime must stay Orleans' own, which casts it, and it keeps
/// all filters. So a call that misses the router is slower, but as safe.
/// </remarks>
internal sealed class CallRouter : IGrainReferenceRuntime
{
    private readonly IGrainReferenceRuntime _filtered;
    private readonly IGrainReferenceRuntime _usual;
    private readonly EarlyCalls? _early;

    public CallRouter(IServiceProvider services, IGrainReferenceRuntime filtered)
    {
        var filters = OwnCalls.ListOutgoing(services).ToList();
        (_filtered, _early) = (filtered, filters.OfType<EarlyCalls>().FirstOrDefault());
        _usual = (IGrainReferenceRuntime)ActivatorUtilities.CreateInstance(
            services, filtered.GetType(), filters.Where(static filter => filter is not EarlyCalls));
    }

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<CallRouter>();
        for (var i = 0; i < services.Count; i++)
        {
            if (services[i].ServiceType == typeof(IGrainReferenceActivatorProvider)
                && services[i] is { IsKeyedService: false, ImplementationType: { } type }
                && type.Assembly == typeof(GrainReferenceActivator).Assembly)
            {
                services[i] = ServiceDescriptor.Singleton(provider =>
                    (IGrainReferenceActivatorProvider)ActivatorUtilities.CreateInstance(new Routed(provider), type));
            }
        }
    }

    public ValueTask<T?> InvokeMethodAsync<T>(
        GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        RuntimeOf(reference).InvokeMethodAsync<T>(reference, request, options);

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        RuntimeOf(reference).InvokeMethodAsync(reference, request, options);

    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        RuntimeOf(reference).InvokeMethod(reference, request, options);

    public object Cast(IAddressable grain, Type interfaceType) => _filtered.Cast(grain, interfaceType);

    private IGrainReferenceRuntime RuntimeOf(GrainReference target) =>
        _early is { IsEarly: true } || GrainCallers.IsClient(target.GrainId) ? _filtered : _usual;

    /// <summary>The services of the silo, with the router as the runtime of grain references.</summary>
    private sealed class Routed(IServiceProvider services) : IKeyedServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IServiceProvider) ? this
            : services.GetService(serviceType == typeof(IGrainReferenceRuntime) ? typeof(CallRouter) : serviceType);

        public object? GetKeyedService(Type serviceType, object? serviceKey) =>
            services.GetKeyedService(serviceType, serviceKey);

        public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
            services.GetRequiredKeyedService(serviceType, serviceKey);
    }
}
