using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Probing;

/// <summary>
/// Tries the behaviour of an untested version of Orleans when a silo starts. <see cref="OrleansCheck"/> sees only names
/// and types, and a patch can keep these and change their meaning. Only a proven difference stops the silo.
/// </summary>
internal sealed partial class OrleansProbe(IServiceProvider services, ILogger<OrleansProbe> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private readonly Guid _key = Guid.NewGuid();
    private volatile IGrainContext? _activation;

    /// <summary>Tests shorten it.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    private string Version => (services.GetService<LoadedOrleans>() ?? new()).Version;

    private IProbeGrain Grain => services.GetRequiredService<IGrainFactory>().GetGrain<IProbeGrain>(_key);

    /// <summary>Adds nothing on the tested version.</summary>
    public static void AddTo(IServiceCollection services, LoadedOrleans orleans)
    {
        if (orleans.Version != OrleansCheck.TestedPatch
            && !services.Any(static service => service.ServiceType == typeof(OrleansProbe)))
        {
            services.AddSingleton<OrleansProbe>().AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
                static provider => provider.GetRequiredService<OrleansProbe>());
            services.AddSingleton<IIncomingGrainCallFilter, ProbeFilter>()
                .AddSingleton<IOutgoingGrainCallFilter, ProbeFilter>();
            RequiredGrains.AddTo(services, typeof(ProbeGrain));
        }
    }

    /// <summary>Orleans places grains only on an active silo.</summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(OrleansProbe), ServiceLifecycleStage.Active + 1, stop => Detached.Run(() => RunAsync(stop)));

    public void Notice(IGrainContext activation)
    {
        if (activation.GrainId.GetGuidKey() == _key)
        {
            _activation = activation;
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Timeout);
        string? problem;
        try
        {
            await TryBypassAsync(limit.Token);
            problem = await TryDrainAsync(limit.Token);
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogUndecided(Version, limit.IsCancellationRequested ? "It took too long." : failure.Message);
            return;
        }

        if (problem is not null)
        {
            throw new OrleansConfigurationException(
                $"CasPaxos.Orleans cannot guard transactions on Orleans {Version}. {problem} Use version " +
                $"{OrleansCheck.TestedPatch} of all packages of Orleans, or a newer CasPaxos.Orleans. To start " +
                $"anyway, set {nameof(CasPaxosGrainStorageOptions.GuardTransactions)} to false. Orleans can then " +
                "apply a transaction to only some of its grains.");
        }

        LogTried(Version);
    }

    private async Task TryBypassAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Grain.PassAsync().WaitAsync(cancellationToken);
        }
        catch (UnauthorizedAccessException)
        {
            LogNotBypassed(Version, OrleansCheck.TestedPatch);
        }
    }

    private async Task<string?> TryDrainAsync(CancellationToken cancellationToken)
    {
        if (services.GetService<TransactionGuard>() is not { HasTransactions: true } guard || !guard.IsWanted(services)
            || DrainInternals.Missing is not [])
        {
            return null;
        }

        await Grain.IdentifyAsync().WaitAsync(cancellationToken);
        var activation = _activation ?? throw new InvalidOperationException("Its grain was placed on another silo.");
        var drain = new DrainProbe(activation);
        services.GetRequiredService<GuardedGrains>().Add(activation, drain);
        return await drain.FindProblemAsync(Grain, cancellationToken);
    }

    /// <summary>Stands for a filter of the application that refuses calls without a user.</summary>
    private sealed class ProbeFilter : IIncomingGrainCallFilter, IOutgoingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => Refuse(context);

        public Task Invoke(IOutgoingGrainCallContext context) => Refuse(context);

        private static Task Refuse(IGrainCallContext call) =>
            call.Request.GetInterfaceType() == typeof(IProbeGrain) && call.MethodName == nameof(IProbeGrain.PassAsync)
                ? throw new UnauthorizedAccessException("A filter has got the call of the probe.")
                : call.Invoke();
    }

    /// <summary>Private, or Orleans would add it to every silo that refers to this assembly.</summary>
    [GrainType("caspaxos.orleans-probe")]
    private sealed class ProbeGrain(OrleansProbe probe) : Probing.ProbeGrain(probe);

    [LoggerMessage(4896, LogLevel.Information, "This silo has tried its hooks on the untested Orleans {Loaded}.")]
    private partial void LogTried(string loaded);

    [LoggerMessage(4897, LogLevel.Warning,
        "This silo could not try its hooks on the untested Orleans {Loaded}, and starts anyway. {Problem}")]
    private partial void LogUndecided(string loaded, string problem);

    [LoggerMessage(4898, LogLevel.Warning,
        "On Orleans {Loaded}, the application's call filters get the internal calls of CasPaxos.Orleans. Let them " +
        "pass the interfaces in the namespace CasPaxos.Orleans, or use version {Tested} of Orleans.")]
    private partial void LogNotBypassed(string loaded, string tested);
}
