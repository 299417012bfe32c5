using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers.ChangeLogs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Service;

/// <summary>Describes the settings of this silo for <c>caspaxos check production</c>.</summary>
internal sealed class SetupReporter(
    IOptions<CasPaxosOptions> options,
    AccessControl access,
    BackupWatch scheduled,
    ContinuousWatch continuous,
    ContinuousSettings settings,
    BackupCoverage coverage,
    SharedSettings shared,
    IEnumerable<ICertificateSource> certificates,
    IEnumerable<OptionsCheck> checks,
    IEnumerable<SetupPart> parts,
    IServiceProvider services)
{
    /// <summary>By how much the verification may lag. Reading a large base takes hours.</summary>
    private static readonly TimeSpan LagMax = TimeSpan.FromDays(2);

    public SiloSetup Describe() => parts.Aggregate(
        new SiloSetup
        {
            HasClusterSecret = options.Value.ClusterSecrets.Count > 0,
            HasAccessRules = !access.IsOpen,
            CertificateWarning = certificates.FindFirst()?.FindWarning(TimeProvider.System.GetUtcNow()),
            Relaxed = options.Value.AllowSharedServer ? [nameof(CasPaxosOptions.AllowSharedServer)] : [],
            Warnings = [.. SettingsWarnings.Of(options.Value).Union(checks.SelectMany(static one => one.Warnings))],
            Backups =
            [
                .. settings.IsOn ? new[] { ViewOf(continuous.Health) } : [],
                .. options.Value.BackupFolder is null ? [] : new[] { ViewOf(scheduled.Health) },
            ],
            BackupProblem = coverage.Gap ?? (settings.MakesBackups ? FindKeyProblem() : null),
            ChangeLogProblem = FindChangeLogProblem(),
            PlainDatabases = ListPlainDatabases(),
            Shared = shared.List(),
        },
        static (setup, part) => part(setup));

    private static BackupView ViewOf(BackupHealth? health)
    {
        if (health is null)
        {
            return new("The silo has not read the state of the backup yet.", NeedsAttention: false, Verified: null);
        }

        // A scheduled backup gets its name only after it was read back.
        var verified = health.IsContinuous ? health.Verified : health.LastGood;
        return new($"{health}", health.NeedsAttention, health.LastGood - verified < LagMax ? verified : null);
    }

    /// <summary>Providers may have databases of their own.</summary>
    private List<string> ListPlainDatabases() =>
    [
        .. (services.GetService<ProviderHosts>()?.Hosts ?? []).Append(services.GetService<RegisterHost>())
            .SelectMany(static host => host is { IsOpen: true } ? host.View.Slots : [])
            .Where(static slot => slot?.LacksTls() == true).Select(static slot => slot!.Address!).Distinct(),
    ];

    private string? FindChangeLogProblem()
    {
        if (services.GetService<RegisterHost>() is not { IsOpen: true })
        {
            return null;
        }

        var registers = services.GetRequiredService<SiloRegisters>().Client;
        return continuous.HasOnlyBases && ClusterLogs.ArePossible(registers)
            ? "Too few replicas have a change log, so the continuous backup has only one restore point each " +
                $"{settings.Chain.FullInterval:c}."
            : ClusterLogs.FindOutdated(registers) is { } slot ? $"Replica {slot}: {ClusterLogs.Outdated}"
            : null;
    }

    private string? FindKeyProblem()
    {
        try
        {
            return settings.MissingKey ?? settings.ReadKeys()?.Warning;
        }
        catch (FormatException wrong)
        {
            return wrong.Message;
        }
    }
}
