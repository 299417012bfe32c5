using CasPaxos.Orleans.Overviews;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Failover;

/// <summary>Warns of settings with which a failover does not go as their author expects.</summary>
internal sealed partial class StartWarnings(IServiceProvider services, ILogger<StartWarnings> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private string[] _found = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(StartWarnings), ServiceLifecycleStage.ApplicationServices, WarnAsync);

    /// <summary>Shows the warnings to <c>caspaxos check production</c>.</summary>
    public SiloSetup AddTo(SiloSetup setup) => setup with { Warnings = [.. setup.Warnings, .. _found] };

    private Task WarnAsync(CancellationToken cancellationToken)
    {
        var limit = services.GetRequiredService<IOptions<CasPaxosClusteringOptions>>().Value.PauseLimit;
        if (limit != ProbeSettings.PauseLimitDefault && limit != ProbeSettings.PauseLimitOfDevelopment
            && services.GetRequiredService<ProbeSettings>() is { IsExplicit: true } or { Applies: false })
        {
            LogOverridden(limit.TotalSeconds);
            _found = ["PauseLimit has no effect. Log event 3033 says why."];
        }

        return Task.CompletedTask;
    }

    [LoggerMessage(3033, LogLevel.Warning,
        "PauseLimit = {Seconds} s does not decide when a silent silo is evicted, because the application sets " +
        "Orleans' probes in ClusterMembershipOptions, or has another membership. Remove one of the settings.")]
    private partial void LogOverridden(double seconds);
}
