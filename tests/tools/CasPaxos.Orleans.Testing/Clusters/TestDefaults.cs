using System.Reflection;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Testing;

/// <summary>What a <c>TestCluster</c> gives its hosts. A test that builds its own host calls these.</summary>
public static class TestDefaults
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Raises the timeouts of a silo, so that a test also passes on a busy machine.</summary>
    public static ISiloBuilder BePatient(this ISiloBuilder silo) => silo.ConfigureServices(static services => services
        .Configure<HostOptions>(static host => host.ShutdownTimeout = 3 * Patience)
        .Configure<SiloMessagingOptions>(static messages => messages.ResponseTimeout = 3 * Patience)
        .Configure<CasPaxosOptions>(static options => options.Timeout = options.AcceptorTimeout = Patience)
        .ConfigureAll<CasPaxosGrainStorageOptions>(static options => options.Timeout = Patience)
        .ConfigureAll<CasPaxosGrainDirectoryOptions>(static options => options.Timeout = Patience)
        .ConfigureAll<CasPaxosReminderOptions>(static options => options.Timeout = Patience));

    /// <summary>The same for a client.</summary>
    public static IClientBuilder BePatient(this IClientBuilder client) => client
        .Configure<ClientMessagingOptions>(static messages => messages.ResponseTimeout = 3 * Patience)
        .Configure<GrainRegisterClientOptions>(static options => options.Timeout = Patience);

    /// <summary>Saves what Orleans wastes in a process that starts many silos.</summary>
    public static ISiloBuilder BeCheap(this ISiloBuilder silo) => silo
        .Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 20_000) // The default takes 16 MB.
        .ConfigureServices(
            static services => services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, DirectoryStop>());

    /// <summary>
    /// Orleans does not stop its directory after a failed start or a cancelled stop. Once the host is disposed, the
    /// directory's loop over the membership then keeps a core busy until the process ends.
    /// </summary>
    private sealed class DirectoryStop(IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
    {
        private static readonly FieldInfo Cancellation = typeof(ISiloLifecycle).Assembly
            .GetType("Orleans.Runtime.GrainDirectory.LocalGrainDirectory")!
            .GetField("_membershipUpdatesCancellation", BindingFlags.Instance | BindingFlags.NonPublic)!;

        private CancellationTokenSource? _loop;

        public void Participate(ISiloLifecycle lifecycle) =>
            _loop = (CancellationTokenSource?)Cancellation.GetValue(
                services.GetRequiredService(Cancellation.DeclaringType!));

        public void Dispose()
        {
            if (_loop is { IsCancellationRequested: false })
            {
                _loop.Cancel();
            }
        }
    }
}
