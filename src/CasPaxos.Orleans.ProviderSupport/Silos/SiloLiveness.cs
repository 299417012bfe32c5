using CasPaxos.Orleans.Health;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans;

/// <summary>
/// Notices that the silo has ended while its process runs. Orleans aborts the process of an evicted silo, but process 1
/// of a container may survive that. The liveness check then asks the supervisor for the restart.
/// </summary>
internal sealed class SiloLiveness(IServiceProvider services) : ILivenessSource
{
    private volatile bool _hasFailed;

    public string? Problem => _hasFailed ? "The silo was evicted or has had a fatal error. Restart the process."
        : services.GetService<IHostApplicationLifetime>()?.ApplicationStopping.IsCancellationRequested != true
            && services.GetService<ISiloStatusOracle>()?.CurrentStatus == SiloStatus.Dead
            ? "The silo is no longer a member of its cluster. Restart the process."
        : null;

    public static void AddTo(IServiceCollection services)
    {
        if (services.Any(static service => service.ServiceType == typeof(SiloLiveness)))
        {
            return;
        }

        services.AddSingleton<SiloLiveness>();
        services.AddSingleton<ILivenessSource>(static provider => provider.GetRequiredService<SiloLiveness>());
        if (services.LastOrDefault(static one => one.ServiceType == typeof(IFatalErrorHandler) && !one.IsKeyedService)
            is { } inner)
        {
            // It takes the place of the other one, so that an application can still replace it.
            services[services.IndexOf(inner)] = ServiceDescriptor.Singleton<IFatalErrorHandler>(provider => new Handler(
                provider.GetRequiredService<SiloLiveness>(),
                (IFatalErrorHandler)(inner.ImplementationInstance ?? inner.ImplementationFactory?.Invoke(provider)
                    ?? ActivatorUtilities.CreateInstance(provider, inner.ImplementationType!))));
        }
    }

    private sealed class Handler(SiloLiveness liveness, IFatalErrorHandler inner) : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => inner.IsUnexpected(exception);

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null)
        {
            liveness._hasFailed = true;
            inner.OnFatalException(sender, context, exception);
        }
    }
}
