using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// Holds the grain calls of hosted services and requests that come while the silo waits for its slots, until it is
/// active. Orleans would lose their answers, because it has not started the client that receives them.
/// </summary>
/// <remarks>Later calls pass, because the start of the silo may itself depend on them.</remarks>
internal sealed class EarlyCalls(
    IOptions<SiloMessagingOptions> messaging,
    IServiceProviderIsService services,
    IHostApplicationLifetime? application = null)
    : IOutgoingGrainCallFilter, IOwnCallFilter, ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _active = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>A grain storage can also be added to a client, which has no such start.</summary>
    private volatile bool _isEarly = services.IsService(typeof(ISiloLifecycle));

    /// <summary>False once all calls pass.</summary>
    public bool IsEarly => _isEarly;

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<EarlyCalls>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, EarlyCalls>(
            static provider => provider.GetRequiredService<EarlyCalls>()));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, EarlyCalls>(
            static provider => provider.GetRequiredService<EarlyCalls>()));
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        On(ServiceLifecycleStage.First, () => _begun.TrySetResult());
        On(ServiceLifecycleStage.RuntimeGrainServices, () => _isEarly = false);
        On(ServiceLifecycleStage.Active, () => _active.TrySetResult());

        void On(int stage, Action reached) => lifecycle.Subscribe(nameof(EarlyCalls), stage, _ =>
        {
            reached();
            return Task.CompletedTask;
        });
    }

    public Task Invoke(IOutgoingGrainCallContext context) =>
        _isEarly && !context.TargetId.IsSystemTarget() ? InvokeLaterAsync(context) : context.Invoke();

    public void Dispose() => _active.TrySetCanceled();

    private async Task InvokeLaterAsync(IOutgoingGrainCallContext context)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(
            context.Request.GetCancellationToken(), application?.ApplicationStopping ?? default);
        try
        {
            await _begun.Task.WaitAsync(messaging.Value.ResponseTimeout, end.Token);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"Grain {context.TargetId} was called before the silo's start, which has not begun within " +
                $"{messaging.Value.ResponseTimeout}. Add hosted services that call grains after UseOrleans.");
        }

        await _active.Task.WaitAsync(end.Token);
        await context.Invoke();
    }
}
