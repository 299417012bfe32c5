using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client.Production;

/// <summary>
/// The points of the production checklist that concern settings. One silo with a wrong setting fails a point, and it
/// passes only if all silos have reported.
/// </summary>
internal static class SetupChecks
{
    public static Finding Secrets(ClusterFacts facts) =>
        facts.FindSilos(static setup => !setup.HasClusterSecret) is { } open
            ? Finding.Fail(
                $"These silos have no cluster secret: {open}.",
                "Set ClusterSecretsFile, as docs/security.md describes. If mutual TLS protects the ports instead, " +
                "add --skip secrets.")
            : facts.UnknownSetups ?? Finding.Pass("Each silo demands the cluster secret from other silos.");

    public static Finding Access(ClusterFacts facts) =>
        facts.FindSilos(static setup => !setup.HasAccessRules) is { } open
            ? Finding.Fail(
                $"These silos let every client change registers: {open}.",
                "Add rules to CasPaxos:Access on each silo, as docs/security.md describes.")
            : facts.UnknownSetups ?? Finding.Pass("Each silo has access rules.");

    public static Finding Tls(ClusterFacts facts)
    {
        if (facts.Overview is not { Slots: var slots })
        {
            return ClusterFacts.NeedsSilos;
        }

        var plain = slots.Where(static slot => HasScheme(slot.Address, "http"))
            .Select(static slot => $"replica {slot.Slot}").Concat(facts.UsesTls ? [] : ["the gateway"]);
        if (ClusterFacts.Join(", ", plain) is { } ports)
        {
            return Finding.Fail(
                $"These connections are not encrypted: {ports}.",
                "Set TLS up as docs/security.md describes. If the network encrypts by itself, add --skip tls.");
        }

        var databases = facts.Setups.SelectMany(static setup => setup.PlainDatabases ?? []).Distinct();
        if (ClusterFacts.Join(", ", databases) is { } addresses)
        {
            return Finding.Fail(
                $"The connections to these databases on other machines do not demand TLS: {addresses}.",
                "Set 'SSL Mode=VerifyFull' in their connection strings, or 'Encrypt=True' for SQL Server. For the " +
                "certificate that MariaDB makes by itself, add 'DeferCertificateValidation=true'. If the " +
                "network encrypts by itself, add --skip tls.");
        }

        if (facts.Collect(static setup => [setup.CertificateWarning]) is { } expiring)
        {
            return Finding.Fail(expiring, "Replace the files, as docs/security.md describes.");
        }

        var isSeen = slots.All(static slot => HasScheme(slot.Address, "https"))
            || (facts.Setups.All(static setup => setup.PlainDatabases is not null) && slots.All(
                static slot => slot.Address?.StartsWith(ISlotStore.GrainStorage, StringComparison.Ordinal) == false));
        return facts.UnknownSetups ?? (isSeen
            ? Finding.Pass("This gateway, the nodes and distant databases use TLS. No known certificate expires soon.")
            : Finding.Unknown(
                "Grain storages, and silos of release 0.8, do not say whether they reach their databases with TLS.",
                "Set 'SSL Mode=VerifyFull' in their connection strings, and add --skip tls."));

        static bool HasScheme(string? address, string scheme) =>
            address?.StartsWith($"{scheme}://", StringComparison.OrdinalIgnoreCase) == true;
    }

    public static Finding Backup(ClusterFacts facts)
    {
        const string Page = "docs/continuous-backup.md";
        if (AgreementChecks.FindBackupDifferences(facts) is { } differences)
        {
            return differences;
        }

        var backups = facts.Setups.SelectMany(static setup => setup.Backups).ToList();
        var problem = backups.Find(static backup => backup.NeedsAttention)?.Summary
            ?? facts.Collect(static setup => [setup.BackupProblem]);
        if (problem is not null)
        {
            return Finding.Fail(problem, $"Look at the silos' log events 2783 to 2788, and at {Page}.");
        }

        if (facts.Setups.Select(static setup => setup.ChangeLogProblem).OfType<string>().FirstOrDefault() is { } log)
        {
            return Finding.Fail(log, $"Run '{ClusterLogs.Command} on' as the owner of the databases.");
        }

        if (facts.UnknownSetups is { } unknown)
        {
            return unknown;
        }

        if (backups.Count == 0)
        {
            return Finding.Fail("No silo makes backups.", $"Set CasPaxos:ContinuousBackup, as {Page} describes.");
        }

        return backups.Max(static backup => backup.Verified) is { } at
            ? Finding.Pass($"The backup of {at:u} was read back and verified.")
            : Finding.Fail(
                $"No recent backup is verified yet. {backups[0].Summary}",
                "Repeat the check in a few minutes. If this lasts, look at the silos' log event 2788.");
    }

    public static Finding Settings(ClusterFacts facts) =>
        facts.Collect(static one => one.Relaxed.Select(name => $"{name} is for development.").Concat(one.Warnings))
            is { } wrong
            ? Finding.Fail(wrong, "Remove or correct these settings, and restart the silos one by one.")
            : facts.UnknownSetups ?? Finding.Pass("No silo has a setting for development, or warns of a setting.");
}
