using CasPaxos.Orleans.Health;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans;

/// <summary>What a node reports about its process, together with the figures of its store.</summary>
internal static class NodeFigures
{
    /// <summary>Returns the options of a store whose status has these figures too.</summary>
    public static SqliteAcceptorOptions AddTo(
        SqliteAcceptorOptions options,
        IServiceProvider services,
        NodeCatchUp catchUp,
        NodeOffer offer,
        NodeArrival arrival)
    {
        // The store may be asked while the services are disposed.
        var certificates = services.GetServices<ICertificateSource>();
        var lifetime = services.GetService<IHostApplicationLifetime>();
        var silo = services.GetService<ILocalSiloDetails>();
        return options with
        {
            CompleteFigures = store =>
            {
                var figures = catchUp.AddTo(Complete(store, certificates.FindFirst(), lifetime));
                return figures with
                {
                    Warning = figures.Warning ?? arrival.Warning,
                    Zone = offer.Zone,
                    Silo = silo?.SiloAddress.ToParsableString(),
                };
            },
            CompleteFacts = offer.AddTo,
        };
    }

    private static StoreFigures Complete(
        StoreFigures store, CertificateInUse? certificate, IHostApplicationLifetime? lifetime)
    {
        var (now, memory) = (TimeProvider.System.GetUtcNow(), ProcessMemory.Measure());
        return store with
        {
            MemoryUsedBytes = memory.UsedBytes,
            MemoryFreeBytes = memory.FreeBytes,
            CertificateExpiry = certificate?.NotAfter,
            Warning = store.Warning
                ?? (certificate?.NotAfter <= now ? certificate?.FindWarning(now)
                    : lifetime?.ApplicationStopping.IsCancellationRequested == true ? "Its process is stopping."
                    : lifetime?.ApplicationStarted.IsCancellationRequested == false ? "Its process is starting."
                    : null),
        };
    }
}
