using System.Globalization;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>What a build would do with the stored data. It names grains, but contains no stored values.</summary>
public sealed class RehearsalReport
{
    internal RehearsalReport()
    {
    }

    /// <summary>What was read, for people.</summary>
    public string Source { get; internal init; } = "";

    /// <summary>The number of grain states that the build has tried to read.</summary>
    public long States { get; internal init; }

    /// <summary>The number of journaled grains that it has tried to load from their snapshots and events.</summary>
    public long Journals { get; internal init; }

    /// <summary>The number of their events.</summary>
    public long Events { get; internal init; }

    /// <summary>The number of other records that it has looked for, such as reminders and subscriptions.</summary>
    public long Others { get; internal init; }

    /// <summary>The findings, with the problems first.</summary>
    public IReadOnlyList<RehearsalFinding> Findings { get; internal init; } = [];

    /// <summary>Remarks on the source and the options. They do not fail the rehearsal.</summary>
    public IReadOnlyList<string> Warnings { get; internal init; } = [];

    /// <summary>True if there was something to check, and no finding is a problem.</summary>
    public bool Passed => States + Journals + Others > 0 && !Findings.Any(static finding => finding.IsProblem);

    /// <summary>0 if it has passed, and otherwise 9, as for the checks of the <c>caspaxos</c> command.</summary>
    public int ExitCode => Passed ? 0 : RehearsalCommand.Problems;

    private string Verdict => Findings.Count(static finding => finding.IsProblem) switch
    {
        > 0 and var problems => $"Failed with {problems} {(problems == 1 ? "problem" : "problems")}.",
        _ when !Passed => "Failed, because nothing was checked. Check the source, and the ServiceId of this build.",
        _ when Findings.Any(static finding => finding.Kind == FindingKind.NotChecked) =>
            "Passed, but some data was not checked.",
        _ => "Passed.",
    };

    /// <summary>Returns the report as the command prints it.</summary>
    public override string ToString() => string.Join(Environment.NewLine, (string[])
    [
        string.Create(
            CultureInfo.InvariantCulture,
            $"Read {Source}. States: {States:N0}. Journals: {Journals:N0}. Events: {Events:N0}. " +
            $"Other records: {Others:N0}."),
        .. Findings.Select(static finding => finding.ToString()),
        .. Warnings.Select(static warning => $"Warning: {warning}"),
        Verdict,
    ]);
}
