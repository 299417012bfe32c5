using System.Collections.Concurrent;
using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Gives providers their registers, and keeps the hosts of those that do not use the register service. They are opened
/// when the silo starts. A host that is added later is opened at its first use.
/// </summary>
internal sealed class ProviderHosts(IServiceProvider services, ILogger<RegisterHost> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly ConcurrentQueue<RegisterHost> _hosts = [];
    private readonly Lock _gate = new();
    private readonly List<JobLoop> _erasing = [];
    private bool _isActive;

    /// <summary>The hosts so far.</summary>
    public IEnumerable<RegisterHost> Hosts => _hosts;

    public static void AddTo(IServiceCollection services)
    {
        OrleansCheck.AddTo(services);
        FilterBypass.AddTo(services);
        ClockWatch.AddTo(services);
        RollCallJob.AddTo(services);
        TeamWatch.AddTo(services);
        SiloLiveness.AddTo(services);
        EarlyCalls.AddTo(services);
        TransactionGuard.AddTo(services, expectsStorage: false);
        services.TryAddSingleton<ProviderHosts>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, ProviderHosts>(
            static provider => provider.GetRequiredService<ProviderHosts>()));
    }

    /// <summary>Also creates a provider before the silo starts. Orleans would wait for its first use.</summary>
    public static void AddTo(IServiceCollection services, Action<IServiceProvider> createProvider) =>
        AddTo(services.AddSingleton(new EarlyProvider(createProvider)));

    /// <summary>Returns the registers of a provider.</summary>
    /// <param name="own">The provider's own slots; null to use the register service.</param>
    /// <remarks>
    /// The service is missing only if the options are invalid. Their validation comes later and reports it.
    /// </remarks>
    public IRegisterClient Connect(RegisterHostOptions? own) =>
        own is null ? services.GetService<IRegisterClient>()! : Add(own).Registers;

    public RegisterHost Add(RegisterHostOptions options)
    {
        var host = new RegisterHost(options, services, logger);
        lock (_gate)
        {
            _hosts.Enqueue(host);
            if (_isActive)
            {
                StartErasing(host);
            }
        }

        return host;
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        foreach (var provider in services.GetServices<EarlyProvider>())
        {
            provider.Create(services);
        }

        lifecycle.Subscribe(nameof(ProviderHosts), ServiceLifecycleStage.RuntimeInitialize, StartAsync);
        lifecycle.Subscribe(nameof(ProviderHosts), ServiceLifecycleStage.Active, StartErasingAsync, StopErasingAsync);
    }

    public void Dispose()
    {
        foreach (var host in _hosts)
        {
            host.Dispose();
        }
    }

    private Task StartErasingAsync(CancellationToken stop)
    {
        lock (_gate)
        {
            _isActive = true;
            _hosts.ToList().ForEach(StartErasing);
            return Task.CompletedTask;
        }
    }

    private void StartErasing(RegisterHost host)
    {
        _erasing.Add(JobRunner.Of(services).Add(ErasingJob.Of(host)));
        _erasing[^1].Start();
    }

    private Task StopErasingAsync(CancellationToken stop)
    {
        lock (_gate)
        {
            _isActive = false;
            return Task.WhenAll(_erasing.Select(job => job.StopAsync(stop)));
        }
    }

    private Task StartAsync(CancellationToken stop) => Task.WhenAll(_hosts.Select(host => host.StartAsync(stop)));

    private sealed record EarlyProvider(Action<IServiceProvider> Create);
}
