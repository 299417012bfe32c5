using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Backups;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Backups;

/// <summary>
/// The settings of the continuous backup. A wrong place or key file refuses the start of a silo. A storage that is away
/// does not, because the application must not depend on it.
/// </summary>
internal sealed class ContinuousSettings(IOptions<CasPaxosOptions> options) : IConfigurationValidator
{
    private const int DaysMax = 3650;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromHours(1);

    public bool IsOn => !string.IsNullOrWhiteSpace(options.Value.ContinuousBackup);

    /// <summary>True if the silo writes the continuous backup or scheduled ones. Both have the same keys.</summary>
    public bool MakesBackups => IsOn || options.Value.BackupFolder is not null;

    /// <summary>Says that the continuous backup has no key although its place needs one; otherwise null.</summary>
    public string? MissingKey =>
        IsOn && string.IsNullOrWhiteSpace(options.Value.ContinuousBackupKeyFile) && Place.NeedsKey
            ? "A backup in S3 or Azure needs a key. Name one in CasPaxos:ContinuousBackupKeyFile. If it is meant to " +
                $"have none, end the address in CasPaxos:ContinuousBackup with {BackupPlace.Unencrypted}."
            : null;

    public BackupPlace Place => new(options.Value.ContinuousBackup!);

    public ChainSettings Chain => new(
        options.Value.ContinuousBackupInterval,
        options.Value.BackupInterval,
        TimeSpan.FromDays(options.Value.ContinuousBackupDays),
        options.Value.BackupRate,
        static () => new LogSurvey());

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<ContinuousSettings>();
        services.AddSingleton<ContinuousWatch>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, ContinuousSchedule>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, UndoWatch>();
        LocalActivations.AddTo(services);
        services.AddTransient<IConfigurationValidator, ContinuousSettings>();
    }

    public static void Check(CasPaxosOptions options, CasPaxosOptions usual, ValidateOptionsResultBuilder errors)
    {
        errors.Within(options.ContinuousBackupDays, 1, DaysMax, nameof(options.ContinuousBackupDays));
        if (options.ContinuousBackupInterval < TimeSpan.FromSeconds(1)
            || options.ContinuousBackupInterval > IntervalMax)
        {
            errors.AddError(
                $"{options.ContinuousBackupInterval} is outside 1 s to 1 hour. Write a minute as 00:01:00.",
                nameof(options.ContinuousBackupInterval));
        }

        var hasIdleKey = options.ContinuousBackupKeyFile is not null && options.BackupDirectory is null;
        if (options.ContinuousBackup is null && (hasIdleKey
            || options.ContinuousBackupDays != usual.ContinuousBackupDays
            || options.ContinuousBackupInterval != usual.ContinuousBackupInterval))
        {
            errors.AddError(
                "is missing, so no backup would be made. Name a place, or remove the other settings of the " +
                "continuous backup. An empty text leaves the backup to other silos.",
                nameof(options.ContinuousBackup));
        }
    }

    /// <summary>Reads the key file as it is now; null if backups are not encrypted.</summary>
    /// <exception cref="FormatException">It cannot be read, or has no valid keys.</exception>
    public BackupKeys? ReadKeys() => options.Value.ContinuousBackupKeyFile?.Trim() is [_, ..] path
        ? BackupKeys.Read(path)
        : null;

    public void ValidateConfiguration()
    {
        if (IsOn)
        {
            Validate(nameof(CasPaxosOptions.ContinuousBackup), () => Place);
        }

        if (MakesBackups)
        {
            Validate(nameof(CasPaxosOptions.ContinuousBackupKeyFile), ReadKeys);
        }
    }

    private static void Validate(string setting, Func<object?> read)
    {
        try
        {
            read();
        }
        catch (Exception wrong) when (wrong is FormatException or ArgumentException)
        {
            throw new OrleansConfigurationException($"{nameof(CasPaxosOptions)}: {setting}: {wrong.Message}");
        }
    }
}
