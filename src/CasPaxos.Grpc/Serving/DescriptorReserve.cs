using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc.Serving;

/// <summary>
/// Keeps incoming connections from taking the last file descriptors of the process. .NET needs descriptors to load an
/// assembly and to start a thread, and it aborts if its thread pool gets none.
/// </summary>
/// <remarks>
/// A connection is closed before the next one is accepted. A middleware would be too late: servers go on accepting
/// while it runs.
/// </remarks>
/// <param name="transport">Accepts the connections.</param>
/// <param name="isForCluster">True if the connections may use half of the reserve, so that they come first.</param>
/// <param name="logger">Reports closed connections.</param>
internal sealed partial class DescriptorReserve(
    IConnectionListenerFactory transport, bool isForCluster, ILogger<DescriptorReserve> logger)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private const int ReserveMax = 128;

    private readonly LogThrottle _refusals = new(TimeProvider.System);

    /// <summary>Guards the listeners that are registered so far: Kestrel's, and Orleans', which have keys.</summary>
    /// <param name="services">The services of a host. A second call changes nothing.</param>
    /// <param name="isNodeServer">True if Kestrel serves other nodes, and not an application.</param>
    public static void AddTo(IServiceCollection services, bool isNodeServer = false)
    {
        for (var i = 0; i < services.Count; i++)
        {
            if (services[i] is var plain and not Guarded && plain.ServiceType == typeof(IConnectionListenerFactory))
            {
                services[i] = new Guarded(plain, isNodeServer || plain.IsKeyedService);
            }
        }
    }

    public bool CanBind(EndPoint endpoint) =>
        transport is not IConnectionListenerFactorySelector selector || selector.CanBind(endpoint);

    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await transport.BindAsync(endpoint, cancellationToken), this);

    private bool Admits(EndPoint listener)
    {
        if (Descriptors.Measure() is not var (limit, free)
            || free >= Math.Min(ReserveMax, limit / 8) / (isForCluster ? 2 : 1))
        {
            return true;
        }

        if (_refusals.Admit() is { } before)
        {
            LogRefused(logger, listener, limit - free, limit, before);
        }

        return false;
    }

    [LoggerMessage(2023, LogLevel.Warning,
        "A connection to {Listener} is closed, because this process uses {Used} of its {Limit} file descriptors. " +
        "Raise its limit on open files, or end idle connections. {Before} earlier refusals were not logged.")]
    private static partial void LogRefused(ILogger logger, EndPoint listener, long used, long limit, int before);

    private sealed class Guarded(ServiceDescriptor plain, bool isForCluster) : ServiceDescriptor(
        plain.ServiceType,
        plain.ServiceKey,
        (provider, key) => new DescriptorReserve(
            (IConnectionListenerFactory)Create(plain, provider, key),
            isForCluster,
            provider.GetRequiredService<ILogger<DescriptorReserve>>()),
        plain.Lifetime)
    {
        private static object Create(ServiceDescriptor plain, IServiceProvider provider, object? key) =>
            plain.IsKeyedService
                ? plain.KeyedImplementationInstance ?? plain.KeyedImplementationFactory?.Invoke(provider, key)
                    ?? ActivatorUtilities.CreateInstance(provider, plain.KeyedImplementationType!)
                : plain.ImplementationInstance ?? plain.ImplementationFactory?.Invoke(provider)
                    ?? ActivatorUtilities.CreateInstance(provider, plain.ImplementationType!);
    }

    private sealed class Listener(IConnectionListener listener, DescriptorReserve reserve) : IConnectionListener
    {
        public EndPoint EndPoint => listener.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await listener.AcceptAsync(cancellationToken) is { } connection)
            {
                if (reserve.Admits(EndPoint))
                {
                    return connection;
                }

                connection.Abort();
                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            listener.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => listener.DisposeAsync();
    }
}
