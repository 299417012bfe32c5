using System.CommandLine;
using CasPaxos.Healing;

namespace CasPaxos.Client;

/// <summary>Lets spares form teams and take their share.</summary>
internal static class GrowCommand
{
    private const int WaitSecondsMax = 86_400;

    private static readonly Option<int?> To = new("--to")
    {
        Description = "How many members the cluster shall have. Waits for the spares that are needed. Default: all " +
            "spares that are ready form shards of three.",
        HelpName = "NODES",
    };

    public static Option<int?> Rate { get; } = new("--rate")
    {
        Description = "Most registers that are copied in a second. Default: the last rate of the current " +
            "rebalancing. Otherwise what the application leaves.",
    };

    public static Option<int> Wait { get; } = new("--wait")
    {
        Description = $"Longest wait while nothing moves, for example for a node that is down; 0 to {WaitSecondsMax}.",
        HelpName = "SECONDS",
        DefaultValueFactory = static _ => 120,
    };

    public static Option<bool> DryRun { get; } = new("--dry-run")
    {
        Description = "Says what would happen, and changes nothing.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "grow",
        "Forms shards of spares, and gives each shard an equal share of the registers. Clients continue to work.",
        RunAsync,
        To,
        Rate,
        Wait,
        DryRun);

    /// <summary>Connects with the options that growing and draining share, and runs one of them.</summary>
    public static async Task<int> RunWithAsync(CommandContext context, Func<GrowthRun, ClusterReport, Task<int>> work)
    {
        var request = context.Get(Wait) is < 0 or > WaitSecondsMax
            ? throw CommandFailedException.Usage($"--wait is {context.Get(Wait)}, but must be 0 to {WaitSecondsMax}.")
            : new GrowthRequest { Rate = Job.ReadRate(context, Rate), Wait = TimeSpan.FromSeconds(context.Get(Wait)) };
        await using var service = await context.ConnectDirectAsync();
        var report = new ClusterReport(context.Printer);
        try
        {
            return await work(new(service.Admin, request, context.Printer.Note, report.Report, context.Token), report);
        }
        catch (OperationCanceledException) when (context.Token.IsCancellationRequested && !context.Get(DryRun))
        {
            throw new CommandFailedException(ExitCodes.Interrupted, $"Interrupted. {GrowthRun.Advice}");
        }
    }

    private static Task<int> RunAsync(CommandContext context) => RunWithAsync(context, async (run, report) =>
    {
        var plan = await GrowPlan.MakeAsync(run, context.Get(To));
        if (context.Get(DryRun))
        {
            var teams = (plan.First as HealingStep.Form)?.Teams ?? [];
            return context.Finish(
                ExitCodes.Applied,
                new { plan.Members, plan.Wanted, teams, obstacle = (plan.First as HealingStep.Warn)?.Why },
                [.. plan.Describe(), "Nothing was changed."]);
        }

        report.Members(await plan.RunAsync());
        return ExitCodes.Applied;
    });
}
