using System.Reflection;
using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans;

/// <summary>
/// An incoming filter that its grains can apply themselves. With any filter of the silo, Orleans takes a slower path
/// for the calls of all grains. Beside other filters it stays, so that their order does not change.
/// </summary>
internal interface IMovableFilter
{
    /// <summary>Returns true if its grains apply it from now on, and no other call needs it.</summary>
    bool TryMoveToGrains();
}

/// <summary>Leads the <see cref="OwnCalls"/> past the application's call filters on a silo.</summary>
/// <remarks>
/// It wraps the incoming filters in Orleans' own list. The services cannot be wrapped instead, because the application
/// may add a filter after us.
/// </remarks>
internal sealed class FilterBypass(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>
{
    public static void AddTo(IServiceCollection services)
    {
        OwnCalls.BypassOutgoing(services);
        RequiredGrains.AddTo(services);
        JoinCheck.AddTo(services);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, FilterBypass>());
    }

    /// <summary>At this stage, Orleans has made its list, and takes no calls yet.</summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(FilterBypass), ServiceLifecycleStage.RuntimeInitialize - 1, WrapAsync);

    private Task WrapAsync(CancellationToken cancellationToken)
    {
        // Without the list, the silo has warned at its start.
        var runtime = typeof(Silo).Assembly.GetType(Calls.Client);
        var filters = runtime?.GetField(Calls.IncomingFilters, BindingFlags.NonPublic | BindingFlags.Instance)
            ?.GetValue(services.GetRequiredService(runtime)) as List<IIncomingGrainCallFilter> ?? [];
        if (filters is [IMovableFilter only] && only.TryMoveToGrains())
        {
            filters.Clear();
        }

        for (var place = 0; place < filters.Count; place++)
        {
            if (filters[place] is not IOwnCallFilter and var filter)
            {
                filters[place] = CallTraces.IsOrleansFilter(filter)
                    ? new CallTraces.Incoming(filter, services)
                    : new IncomingBypass(filter);
            }
        }

        return Task.CompletedTask;
    }

    private sealed class IncomingBypass(IIncomingGrainCallFilter inner) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) =>
            OwnCalls.Include(context) || OwnCalls.IsTick(context) ? context.Invoke() : inner.Invoke(context);
    }
}
