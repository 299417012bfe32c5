using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// Reports data that the configured backups do not contain. They cover only the slots of the register service, but a
/// provider may have databases of its own. The silo still starts, because it did so with earlier releases.
/// </summary>
internal sealed partial class BackupCoverage(IServiceProvider services, ILogger<BackupCoverage> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IHealthSource
{
    private const string Page = "docs/reference/databases.md#other-ways-to-name-the-databases";

    public string Name => BackupHealth.Name;

    /// <summary>What the backups lack, and the remedy; null if they lack nothing, or if none is configured.</summary>
    public string? Gap { get; private set; }

    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton<BackupCoverage>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, BackupCoverage>(
            static provider => provider.GetRequiredService<BackupCoverage>()));
    }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(BackupCoverage), ServiceLifecycleStage.Active, _ =>
        {
            Check();
            return Task.CompletedTask;
        });

    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new RegisterHealth(HasQuorum: true, [], Gap)
        {
            Backup = new(LastGood: null, TimeSpan.Zero, OneMoment: false, IsOverdue: true),
        });

    private static bool HasLastingData(RegisterHost host) =>
        !ReservedKeys.OfProcesses.Any(prefix => host.Options.ErasePrefix.StartsWith(prefix, StringComparison.Ordinal));

    private void Check()
    {
        var service = services.GetService<RegisterHost>();
        if (FindSetting(hasService: service is not null) is not { } setting)
        {
            return;
        }

        if (service is null)
        {
            Gap = $"{setting} is set, but no backup is made, because this silo has no register service. Call " +
                $"AddCasPaxos with the databases of the providers, as {Page} shows.";
            services.GetService<HealthSources>()?.Add(this);
            LogNoBackup(Gap);
            return;
        }

        var outside = (services.GetService<ProviderHosts>()?.Hosts ?? [])
            .Where(host => host.IsOpen && HasLastingData(host)
                && host.View.Configuration.ClusterId != service.View.Configuration.ClusterId)
            .Select(static host => host.Options.Name).ToList();
        if (outside.Count > 0)
        {
            Gap = $"{setting} does not cover the databases of these providers: {string.Join(", ", outside)}. Back " +
                $"them up with 'caspaxos backup --direct', as {Page} describes.";
            LogUncovered(Gap);
        }
    }

    private string? FindSetting(bool hasService)
    {
        // Only the register service binds the section to the options.
        var section = hasService ? null : services.GetService<IConfiguration>()?.GetSection(HostSettings.Root);
        var options = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value;
        return Find(nameof(options.ContinuousBackup), options.ContinuousBackup)
            ?? Find(nameof(options.BackupDirectory), options.BackupDirectory);

        string? Find(string name, string? value) =>
            string.IsNullOrWhiteSpace(value ?? section?[name]) ? null : $"{HostSettings.Root}:{name}";
    }

    [LoggerMessage(2800, LogLevel.Error, "{Problem}")]
    private partial void LogNoBackup(string problem);

    [LoggerMessage(2801, LogLevel.Warning, "{Problem}")]
    private partial void LogUncovered(string problem);
}
