using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Backups;

/// <summary>Refuses the start of a silo whose scheduled backups could not work.</summary>
internal sealed class BackupSettings(IOptions<CasPaxosOptions> options) : IConfigurationValidator
{
    /// <summary>It also catches <c>24</c> and <c>24:00:00</c>, which .NET's own binder reads as 24 days.</summary>
    private static readonly TimeSpan IntervalMax = TimeSpan.FromDays(7);

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<BackupWatch>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, BackupSchedule>();
        services.AddTransient<IConfigurationValidator, BackupSettings>();
        ContinuousSettings.AddTo(services);
        BackupCoverage.AddTo(services);
    }

    public static void Check(CasPaxosOptions options, ValidateOptionsResultBuilder errors)
    {
        if (options.BackupInterval < TimeSpan.FromSeconds(1) || options.BackupInterval > IntervalMax)
        {
            errors.AddError(
                $"{options.BackupInterval} is outside 1 s to {IntervalMax.Days} days. Write an hour as 01:00:00, and " +
                "a day as 1.00:00:00.",
                nameof(options.BackupInterval));
        }

        errors.Within(options.BackupsKept, 1, 10_000, nameof(options.BackupsKept));
        errors.Within(options.BackupRate, 1, int.MaxValue, nameof(options.BackupRate));
        var usual = new CasPaxosOptions();
        ContinuousSettings.Check(options, usual, errors);
        var isPaced = (options.BackupInterval, options.BackupRate) != (usual.BackupInterval, usual.BackupRate);
        if (options.BackupDirectory is null
            && (options.BackupsKept != usual.BackupsKept || (isPaced && options.ContinuousBackup is null)))
        {
            errors.AddError(
                "is missing, so no backup would be made. Name a folder, or remove the other settings of backups. An " +
                "empty text leaves the backups to other silos.",
                nameof(options.BackupDirectory));
        }
    }

    /// <summary>Only a silo that starts tests the folder. A host that initialises the cluster needs none.</summary>
    public void ValidateConfiguration()
    {
        if (options.Value.BackupFolder is { } folder && BackupFolder.FindProblem(folder) is { } problem)
        {
            throw new OrleansConfigurationException(
                $"{nameof(CasPaxosOptions)}: {nameof(CasPaxosOptions.BackupDirectory)} is '{folder}', where this " +
                $"process cannot write: {problem} Name another folder, or give the process the right.");
        }
    }
}
