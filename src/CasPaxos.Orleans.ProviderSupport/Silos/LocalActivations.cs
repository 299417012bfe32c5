using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Runtime.Diagnostics;

namespace CasPaxos.Orleans;

/// <summary>The activations of this silo, as Orleans' public events report them. Safe for concurrent use.</summary>
internal sealed class LocalActivations
    : ILifecycleParticipant<ISiloLifecycle>, IObserver<GrainLifecycleEvents.LifecycleEvent>, IDisposable
{
    private static readonly TaskCompletionSource<bool> Active = Succeeded();
    private static readonly TaskCompletionSource<bool> Ending = Succeeded();

    /// <summary>Whether each has activated. Those that have share two values, because there may be millions.</summary>
    private readonly ConcurrentDictionary<IGrainContext, TaskCompletionSource<bool>> _all =
        new(ReferenceEqualityComparer.Instance);

    private readonly SiloAddress _silo;
    private readonly IDisposable _events;

    public LocalActivations(ILocalSiloDetails silo)
    {
        _silo = silo.SiloAddress;
        _events = GrainLifecycleEvents.AllEvents.Subscribe(this);
    }

    /// <summary>Each one from before it reads its state until it has ended.</summary>
    public IEnumerable<IGrainContext> All => _all.Select(static one => one.Key);

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<LocalActivations>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, LocalActivations>(
            static provider => provider.GetRequiredService<LocalActivations>()));
    }

    /// <summary>It takes part only so that it is created before the first activation.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
    }

    /// <summary>Waits while a grain activates. False if that fails, or if the activation is gone already.</summary>
    public Task<bool> HasActivatedAsync(IGrainContext grain) =>
        _all.GetValueOrDefault(grain)?.Task ?? Task.FromResult(false);

    /// <summary>True if a call would now reach this activation, and so cause no other.</summary>
    public bool IsActive(IGrainContext grain) => _all.GetValueOrDefault(grain) == Active;

    public void OnNext(GrainLifecycleEvents.LifecycleEvent value)
    {
        // The events of all silos in this process arrive here.
        var grain = value.GrainContext;
        switch (value)
        {
            case GrainLifecycleEvents.Created when _silo.Equals(grain.Address.SiloAddress):
                _all[grain] = new(TaskCreationOptions.RunContinuationsAsynchronously);
                break;
            case GrainLifecycleEvents.Activated when _all.TryGetValue(grain, out var own) && own.TrySetResult(true):
                _all.TryUpdate(grain, Active, own);
                break;

            // An activation that begins to end before it has activated has failed.
            case GrainLifecycleEvents.Deactivating
                when _all.TryGetValue(grain, out var own) && !own.TrySetResult(false) && own.Task.Result:
                _all[grain] = Ending;
                break;
            case GrainLifecycleEvents.Deactivated:
                _all.TryRemove(grain, out _);
                break;
        }
    }

    public void OnError(Exception error)
    {
    }

    public void OnCompleted()
    {
    }

    public void Dispose() => _events.Dispose();

    private static TaskCompletionSource<bool> Succeeded()
    {
        var outcome = new TaskCompletionSource<bool>();
        outcome.SetResult(true);
        return outcome;
    }
}
