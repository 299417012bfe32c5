using System.CommandLine;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Overviews;

namespace CasPaxos.Client.Production;

/// <summary>Compares a running cluster with the checklist in docs/production.md.</summary>
internal static class ProductionCommand
{
    private const int AttemptsMax = 4;

    private static readonly (string Name, Func<ClusterFacts, Finding> Run)[] Checks =
    [
        ("replicas", MachineChecks.Replicas), ("zones", MachineChecks.Zones), ("spare", MachineChecks.Spare),
        ("disks", MachineChecks.Disks), ("clocks", MachineChecks.Clocks), ("secrets", SetupChecks.Secrets),
        ("access", SetupChecks.Access), ("tls", SetupChecks.Tls), ("backup", SetupChecks.Backup),
        ("settings", SetupChecks.Settings), ("agreement", AgreementChecks.Agreement),
        ("health", AgreementChecks.Health), ("regions", RegionCheck.Regions),
    ];

    private static readonly string[] Names = Array.ConvertAll(Checks, static check => check.Name);

    private static readonly Option<string[]> Skip = new("--skip")
    {
        Description = $"Leaves out these checks, separated by commas: {string.Join(", ", Names)}.",
        HelpName = "CHECKS",
    };

    public static Command Create() => CommandLineProgram.Of(
        "production",
        "Checks whether a running cluster is fit for production, and names the remedy for each finding. Changes " +
        "nothing. Needs --nodes or --gateway, and the right Admin, to see everything. Exit code 9 if a check fails " +
        "or its result is unknown.",
        RunAsync,
        Skip);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var skipped = ReadSkipped(context);
        var facts = await ReadFactsAsync(context);
        var checks = Array.ConvertAll(Checks, check =>
        {
            var found = skipped.Contains(check.Name) ? new(Verdict.Skipped, "Left out by --skip.") : check.Run(facts);
            return new { check.Name, found.Result, Detail = Redaction.Apply(found.Detail), found.Remedy, found.Note };
        });
        var table = new TextTable("CHECK", "RESULT", "FINDING");
        foreach (var check in checks)
        {
            var result = $"{check.Result}";
            result = check.Remedy is null ? result.ToLowerInvariant() : result.ToUpperInvariant();
            table.Add(check.Name, result, check.Detail);
            if (check.Remedy is not null)
            {
                table.Add("", "", $"Remedy: {check.Remedy}");
            }

            if (check.Note is not null)
            {
                table.Add("", "", $"Note: {check.Note}");
            }
        }

        return context.Finish(
            Count(Verdict.Fail) + Count(Verdict.Unknown) == 0 ? ExitCodes.Applied : ExitCodes.Problems,
            new { facts.Status.ClusterId, checks },
            [
                .. table.Lines(),
                "",
                $"{Count(Verdict.Pass)} passed, {Count(Verdict.Fail)} failed, {Count(Verdict.Unknown)} unknown, " +
                $"{Count(Verdict.Skipped)} skipped. docs/production.md lists what no command can check.",
            ]);

        int Count(Verdict verdict) => checks.Count(check => check.Result == verdict);
    }

    private static HashSet<string> ReadSkipped(CommandContext context)
    {
        var skipped = (context.Get(Skip) ?? [])
            .SelectMany(static text => text.Split([',', ';', ' '], StringSplitOptions.RemoveEmptyEntries))
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        return skipped.Except(Names, skipped.Comparer).FirstOrDefault() is { } wrong
            ? throw CommandFailedException.Usage(
                $"--skip: there is no check '{ShellText.Escape(wrong)}'. The checks are {string.Join(", ", Names)}.")
            : skipped;
    }

    private static async Task<ClusterFacts> ReadFactsAsync(CommandContext context)
    {
        await using var service = await context.ConnectAsync();
        var overview = service.Registers is GrainRegisterClient silos ? await AskAsync(silos, context.Token) : null;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(context.Token);
        deadline.CancelAfter(context.Settings.Timeout);
        var status = await service.StatusAsync(deadline.Token).WaitAsync(deadline.Token);
        return new ClusterFacts(status, overview, context.Settings is ConnectionSettings.Silos { Tls: not null });
    }

    /// <summary>An overview waits less than a second for each answer, which a busy silo may miss once.</summary>
    private static async Task<Overview> AskAsync(GrainRegisterClient silos, CancellationToken stop)
    {
        for (var attempt = 1; ; attempt++)
        {
            var overview = await silos.OverviewAsync(stop);
            if (attempt == AttemptsMax
                || (overview.Heals is not null && overview.Silos.All(static silo =>
                    silo is { Ways: { } ways, Setup: not { Degradations: null } }
                    && ways.All(static way => way.Milliseconds is not null))))
            {
                return overview;
            }

            await Task.Delay(TimeSpan.FromSeconds(0.5), stop);
        }
    }
}
