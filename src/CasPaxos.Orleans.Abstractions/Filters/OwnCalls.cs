using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Filters;

/// <summary>Marks a call filter of these libraries. Unlike an application's, it gets their internal calls.</summary>
internal interface IOwnCallFilter;

/// <summary>
/// Keeps the internal grain calls of these libraries away from the application's call filters. Such calls have no user
/// and no tenant, and a filter that exempts Orleans' interfaces cannot know ours.
/// </summary>
internal static class OwnCalls
{
    /// <summary>The service key of the outgoing filters that run after all others.</summary>
    public const string LastFilters = "caspaxos.last";

    private static readonly ConcurrentDictionary<Type, bool> Interfaces = [];

    /// <summary>The register service is not internal: applications call it, and their filters may guard it.</summary>
    public static bool Include(IGrainCallContext call) =>
        call.Request.GetInterfaceType() is var called && called != typeof(IRegisterServiceGrain) && IsOurs(called);

    /// <summary>True for the grain interfaces of these libraries.</summary>
    public static bool IsOurs(Type grainInterface) => Interfaces.GetOrAdd(
        grainInterface,
        static type => !type.IsVisible && type.GetCustomAttributes<AliasAttribute>()
            .Any(static one => one.Alias.StartsWith("caspaxos.I", StringComparison.Ordinal)));

    /// <summary>Our grains' ticks have an interface of Orleans, but a filter may judge them by their class.</summary>
    public static bool IsTick(IIncomingGrainCallContext call) =>
        call.TargetId.Type.AsSpan().StartsWith("caspaxos."u8) && call.SourceId == call.TargetId;

    /// <summary>Returns the outgoing filters in their order, with all but our own wrapped.</summary>
    public static IEnumerable<IOutgoingGrainCallFilter> ListOutgoing(IServiceProvider services) => services
        .GetServices<IOutgoingGrainCallFilter>()
        .Select(filter => filter is IOwnCallFilter ? filter
            : CallTraces.IsOrleansFilter(filter) ? new CallTraces.Outgoing(filter, services)
            : new OutgoingBypass(filter));

    /// <summary>
    /// Makes Orleans' runtime of grain references use <see cref="ListOutgoing"/>, on a silo or a client. So it does not
    /// matter when the application adds its filters.
    /// </summary>
    /// <returns>False if Orleans is not added yet, or if the application has replaced that runtime.</returns>
    public static bool BypassOutgoing(IServiceCollection services)
    {
        var runtime = services.LastOrDefault(static service => service.ServiceType == typeof(IGrainReferenceRuntime));
        if (runtime?.ImplementationType is not { } type)
        {
            return runtime?.ImplementationFactory?.Target is RuntimeFactory;
        }

        services[services.IndexOf(runtime)] = ServiceDescriptor.Singleton(
            typeof(IGrainReferenceRuntime), new Func<IServiceProvider, object>(new RuntimeFactory(type).Create));
        return true;
    }

    private sealed class OutgoingBypass(IOutgoingGrainCallFilter inner) : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) =>
            Include(context) ? context.Invoke() : inner.Invoke(context);
    }

    private sealed class RuntimeFactory(Type runtime)
    {
        public object Create(IServiceProvider services) => ActivatorUtilities.CreateInstance(
            services,
            runtime,
            ListOutgoing(services).Concat(services.GetKeyedServices<IOutgoingGrainCallFilter>(LastFilters)));
    }
}
