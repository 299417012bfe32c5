using CasPaxos.Orleans;

namespace CasPaxos.Client;

/// <summary>Shows the background jobs of the silos.</summary>
internal static class JobTable
{
    public static IEnumerable<string> FindWarnings(IEnumerable<SiloStatusInfo> silos) => (
        from silo in silos
        from job in silo.Jobs ?? []
        where job.NeedsAttention
        select job.LastError is null || !job.IsFailing
            ? job.Warning
            : $"The background job '{job.Name}' keeps failing on silo {silo.Name}. {ErrorOf(job)}").Distinct();

    public static IEnumerable<string> Lines(IReadOnlyList<SiloStatusInfo> silos)
    {
        if (silos.Count == 0)
        {
            return ["Only silos know their jobs. Connect through a silo instead of directly to the stores."];
        }

        var table = new TextTable("JOB", "RUNS ON", "SILO", "LAST SUCCESS", "LAST FAILURE", "LAST ERROR");
        var rows = silos.SelectMany(static silo => silo.Jobs ?? [], static (silo, job) => (Silo: silo, Job: job));
        foreach (var (silo, job) in rows.OrderBy(static row => row.Job.Name, StringComparer.Ordinal))
        {
            table.Add(
                job.Name, job.RunsOn, NameOf(silo), Text(job.LastSuccess), Text(job.LastFailure), ErrorOf(job));
        }

        return table.Lines().Concat(silos.Where(static silo => silo.Jobs is null).Select(static silo =>
            $"The jobs of {silo.Name ?? "one silo"} are not known, because it has not answered."));
    }

    /// <summary>Shows the views and projections after an empty line; nothing if there are none.</summary>
    public static IEnumerable<string> QueryLines(IReadOnlyList<SiloStatusInfo> silos)
    {
        var table = new TextTable("VIEW OR PROJECTION", "SILO", "LAG", "FAILED KEYS");
        var rows = silos.SelectMany(static silo => silo.Jobs ?? [], static (silo, job) => (Silo: silo, Job: job))
            .Where(static row => row.Job.Lag is not null).ToList();
        foreach (var (silo, job) in rows.OrderBy(static row => row.Job.Name, StringComparer.Ordinal))
        {
            table.Add(job.Name, NameOf(silo), $"{job.Lag?.TotalSeconds:N1} s", $"{job.FailedKeys:N0}");
        }

        return rows is [] ? [] : table.Lines().Prepend("");
    }

    /// <summary>A caller without the right Admin can tell silos apart only by their slots.</summary>
    private static string NameOf(SiloStatusInfo silo) =>
        silo.Name ?? (silo.Slot is { } slot ? $"replica {slot}" : "-");

    private static string ErrorOf(JobStatusInfo job) => job.LastError?.ReplaceLineEndings(" ") ?? "-";

    private static string Text(DateTimeOffset? time) => time is null ? "-" : $"{time:u}";
}
