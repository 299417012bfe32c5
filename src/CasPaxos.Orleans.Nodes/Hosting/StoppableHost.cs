using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans;

/// <summary>
/// Lets the application end normally if it is told to stop while its silo waits for the init or for other nodes. .NET's
/// host reports a stop during its start as an exception, which would end the process as a crash.
/// </summary>
internal sealed class StoppableHost(IHost host) : IHost, IAsyncDisposable
{
    private bool _neverStarted;

    public IServiceProvider Services => host.Services;

    /// <summary>Wraps the host that the services have; does nothing if they have none.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.LastOrDefault(static service => service.ServiceType == typeof(IHost) && !service.IsKeyedService)
            is { ImplementationFactory: { } create } original)
        {
            services[services.IndexOf(original)] =
                ServiceDescriptor.Singleton<IHost>(provider => new StoppableHost((IHost)create(provider)));
        }
    }

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            await host.StartAsync(cancellationToken);
        }
        catch (Exception failure) when (IsCancellation(failure) && !cancellationToken.IsCancellationRequested
            && Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested
            && Services.GetRequiredService<SiloNode>().IsWaiting)
        {
            _neverStarted = true;
        }
    }

    /// <remarks>Orleans refuses to stop a silo that has not started. The disposal closes the store.</remarks>
    public Task StopAsync(CancellationToken cancellationToken = default) =>
        _neverStarted ? Task.CompletedTask : host.StopAsync(cancellationToken);

    public void Dispose() => host.Dispose();

    public async ValueTask DisposeAsync()
    {
        if (host is IAsyncDisposable disposable)
        {
            await disposable.DisposeAsync();
        }
        else
        {
            host.Dispose();
        }
    }

    private static bool IsCancellation(Exception failure) => failure is OperationCanceledException
        || (failure is AggregateException several && several.InnerExceptions.All(IsCancellation));
}
