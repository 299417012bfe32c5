using CasPaxos.Orleans.Overviews;

namespace CasPaxos.Client.Production;

/// <summary>The points of the production checklist that compare the silos, or need the view of each one.</summary>
/// <remarks>
/// Scripts may wait for exit code 0 before they upgrade a silo. So only what is seen to be wrong fails here, and what
/// this connection cannot show is a note.
/// </remarks>
internal static class AgreementChecks
{
    public static Finding Agreement(ClusterFacts facts) =>
        FindDifferences(facts, static name => !IsOfBackup(name)) is { } differences
            ? Finding.Fail(
                differences,
                "Give all silos the same values, and restart them one by one. If you are changing these settings, " +
                "finish that first.")
            : ExplainUnseen(facts, "settings") is { } note
                ? new(Verdict.Skipped, "The settings of some silos cannot be compared.") { Note = note }
                : Finding.Pass("The silos agree on all settings that must be the same.");

    public static Finding Health(ClusterFacts facts)
    {
        var ofSilos =
            from silo in facts.Silos
            let lost = from way in silo.Ways ?? [] where way.Milliseconds is null select way.Slot
            let failing = from one in silo.Queries ?? [] where one.IsFailing || one.FailedKeys > 0 select one.Name
            from problem in (string?[])
            [
                silo.Health == "active" ? null : $"Its state is '{silo.Health}'.",
                ClusterFacts.Join(", ", lost) is { } slots ? $"It cannot use these replicas: {slots}." : null,
                ClusterFacts.Join(", ", failing) is { } names ? $"These fail, or have failed keys: {names}." : null,
            ]
            where problem is not null
            select $"{silo.Name}: {problem}";
        var ofSources = facts.Collect(static setup => setup.Degradations ?? []);
        if (ClusterFacts.Join(" ", ofSilos.Append(ofSources).OfType<string>()) is { } problems)
        {
            return Finding.Fail(problems, "See the silos' logs, and the causes of 'Degraded' in docs/operations.md.");
        }

        if (ExplainUnseen(facts, "health checks") is { } note)
        {
            return facts.Overview is null
                ? new(Verdict.Skipped, "No silo was asked.") { Note = note }
                : new(Verdict.Pass, "Every silo is active, and can use every replica.") { Note = note };
        }

        return facts.FindSilos(static setup => setup.Degradations is null) is { } slow
            ? Finding.Unknown(
                $"The databases of a provider have not answered these silos in time: {slow}.",
                "Repeat the check. If this lasts, look at the health checks of these silos.")
            : Finding.Pass("No silo is degraded.");
    }

    /// <summary>Any silo may take the continuous backup over, and then writes it with its own settings.</summary>
    public static Finding? FindBackupDifferences(ClusterFacts facts) =>
        FindDifferences(facts, IsOfBackup) is { } differences
            ? Finding.Fail(
                differences,
                "Give all silos that write the backup the same settings, and the same first key. Keep each key that " +
                "was used as a further line of the key file, because some files may need it.")
            : null;

    /// <summary>Says why something that silos report is not known of all; null if it is.</summary>
    private static string? ExplainUnseen(ClusterFacts facts, string what) => facts.UnknownSetups is { } unknown
        ? $"The {what} of some silos are not known. {unknown.Detail} {unknown.Remedy}"
        : null;

    private static bool IsOfBackup(string name) => name.StartsWith(SharedSetting.OfBackup, StringComparison.Ordinal);

    /// <summary>A silo that lacks a provider has no part in its settings.</summary>
    private static string? FindDifferences(ClusterFacts facts, Predicate<string> covers) => ClusterFacts.Join(
        " ",
        from silo in facts.Silos
        from setting in silo.Setup?.Shared ?? []
        where covers(setting.Name)
        group (Silo: silo.Name, Setting: setting) by setting.Name into reports
        let values = reports.GroupBy(static one => one.Setting, static one => one.Silo).ToList()
        where values.Count > 1
        select $"{reports.Key} differs: {string.Join("; ", values.Select(Describe))}.");

    private static string Describe(IGrouping<SharedSetting, string> silos, int index) =>
        $"{(silos.Key.IsDigest ? $"variant {index + 1}" : ShellText.Escape(silos.Key.Value))} on " +
        string.Join(", ", silos);
}
