using System.CommandLine;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Compares the copies of all registers, and repairs them.</summary>
internal static class VerifyCommand
{
    /// <summary>A slot that was away may lack millions of registers. They must not hide the other findings.</summary>
    private const int ShownMax = 20;

    private static readonly Option<bool> Repair = new("--repair")
    {
        Description = "Copies the newest intact value to the replicas that lack it. Versions and ETags stay.",
    };

    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Repairs nothing, even with --repair.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "verify",
        "Reads every register at all replicas, and reports copies that are missing, old, damaged or contradictory. " +
        "Exit code 9 if such a copy is left, or if a replica did not answer. Needs --direct.",
        RunAsync,
        Job.Prefix, Job.After, Job.Rate, Repair, DryRun);

    /// <summary>Says what a state means, and what to do.</summary>
    public static string Explain(CopyState state) => $"{Job.NameOf(state)}: " + state switch
    {
        CopyState.Missing => "the replica was away, or its row was deleted. 'verify --repair' copies the value.",
        CopyState.Behind => "the replica was away, or an old row was put back. 'verify --repair' copies the value.",
        CopyState.Damaged =>
            "the value fails its checksum. 'verify --repair' replaces it if a quorum is intact. Check the machine.",
        CopyState.Lost => "the row has lost its promise, and cannot be repaired. Replace the replica.",
        CopyState.Contradictory =>
            "another replica has another value for this ballot. 'verify --repair' keeps the value of a quorum, if " +
            "there is one. Look for a machine whose memory was reset to a snapshot.",
        CopyState.Orphan =>
            "most replicas have no such register. Write it or delete it. Otherwise the next read or sweep decides " +
            "whether it exists.",
        CopyState.Unreadable => "a newer version has written the value. Upgrade this program.",
        CopyState.Incomplete => "a part of this large value is lost. Import it from a backup, or delete it.",
        _ => "no replica has a newer value.",
    };

    private static async Task<int> RunAsync(CommandContext context)
    {
        var report = new VerificationReport
        {
            Prefix = context.Get(Job.Prefix) ?? "",
            BeganAfter = Job.ReadAfter(context)?.Text,
        };
        var pace = Job.ReadPace(context, "verified");
        await using var service = await context.ConnectDirectAsync();
        var verifier = new Verifier(service.Client, pace, context.Get(Repair) && !context.Get(DryRun));
        var shown = new List<Finding>();
        try
        {
            await foreach (var finding in verifier.RunAsync(report, context.Token).SelectMany(static page => page))
            {
                if (shown.Count(one => one with { Key = finding.Key } == finding) < ShownMax)
                {
                    shown.Add(finding);
                    context.Printer.Detail(
                        $"{Job.NameOf(finding.State)}\treplica {finding.Slot}\t" +
                        PrintedKey.Write(finding.Key) + (finding.Repaired ? "\trepaired" : ""));
                }
            }
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            Describe(report, shown.Count).ToList().ForEach(context.Printer.Detail);
            throw Job.Stopped(context, failure, Job.AfterOption(report.After));
        }

        return context.Finish(
            report is { Complete: true, Unrepaired: 0 } ? ExitCodes.Applied : ExitCodes.Problems,
            Documents.Join(report, new { findings = shown }),
            Describe(report, shown.Count));
    }

    private static IEnumerable<string> Describe(VerificationReport report, int shown)
    {
        var table = new TextTable("REPLICA", "ANSWERED", "ROWS", "REPAIRED", "FOUND");
        foreach (var slot in report.Slots)
        {
            var found = slot.Found.Select(static one => $"{one.Value:N0} {Job.NameOf(one.Key)}").DefaultIfEmpty("-");
            table.Add(
                $"{slot.Slot}", slot.Complete ? "yes" : "NO", $"{slot.Rows:N0}", $"{slot.Repaired:N0}",
                string.Join(", ", found));
        }

        var more = report.Slots.Sum(static slot => slot.Found.Values.Sum()) - shown;
        return
        [
            .. more > 0 ? [$"and {more:N0} more"] : Array.Empty<string>(),
            .. table.Lines(),
            .. report.Slots.SelectMany(static slot => slot.Found.Keys).Distinct().Select(Explain),
            $"Registers: {report.Registers:N0}. Tombstones: {report.Deleted:N0}. Keys with only a promise: " +
            $"{report.PromisesOnly:N0}.",
            report.Unrepaired > 0 ? $"Copies that need attention: {report.Unrepaired:N0}."
            : !report.Complete ? "Not all replicas have answered. 'caspaxos status' shows why."
            : report.Ended is null ? "The copies so far are current."
            : report.BeganAfter is { } key ? $"The copies after '{key}' are current. Earlier ones were not read."
            : "All copies are current.",
        ];
    }
}
