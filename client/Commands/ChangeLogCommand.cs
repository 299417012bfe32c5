using System.CommandLine;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Client;

/// <summary>Shows the change logs of replicas in databases, and turns them on and off.</summary>
internal static class ChangeLogCommand
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly Argument<string?> Switch = new Argument<string?>("SWITCH")
    {
        Description = "Turns the logs on or off. Without it, the command only shows them.",
        Arity = ArgumentArity.ZeroOrOne,
    }.AcceptOnlyFromAmong("on", "off");

    public static Command Create() => CommandLineProgram.Of(
        "change-log",
        "Turns the change log of each replica in PostgreSQL, MariaDB or MySQL on or off. With it, a continuous " +
        "backup has a restore point each minute, and views read only what has changed. It slows writes. An init " +
        "and a restore turn it on if they can. Needs the login of the owner in --direct; for MariaDB and MySQL, " +
        "prefer that of an administrator. Exit code 9 if a replica needs attention.",
        RunAsync,
        Switch);

    /// <summary>Gives a new member a log if the others have one. The change of the members counts without it.</summary>
    public static async Task ExtendAsync(CommandContext context, DirectService service, NewMember joined)
    {
        var logs = new ClusterLogs(service.Client, TimeSpan.FromSeconds(5));
        if (ClusterLogs.ArePossible(service.Client) && await logs.ExtendAsync(joined, context.Token) is { } log)
        {
            context.Printer.Note(log.State == ChangeLogState.On
                ? $"Replica {log.Slot} has a change log, like the others. {log.Warning}".TrimEnd()
                : $"Warning: replica {log.Slot} has no change log yet. Run '{ClusterLogs.Command} on'. {log.Problem}");
        }
    }

    public static ChangeLogOffer OfferOf(CommandContext context) =>
        new(warning => context.Printer.Note($"Warning: {warning}"), context.Token);

    /// <summary>Gives a restored cluster its logs, where product and rights allow it.</summary>
    public static async Task OfferAsync(CommandContext context, DirectService service)
    {
        foreach (var log in await new ClusterLogs(service.Client, TimeSpan.FromSeconds(5)).ReadAsync(context.Token))
        {
            using var member = log.State == ChangeLogState.On ? null : service.FindMember(log.Address ?? "");
            if (member is { Store: IChangeLogStore })
            {
                await OfferOf(context).MakeAsync(member.Store, service.Client.Configuration, log.Slot);
            }
        }
    }

    private static async Task<int> RunAsync(CommandContext context)
    {
        var wanted = context.Parsed.GetValue(Switch);
        await using var service = await context.ConnectDirectAsync();
        if (wanted == "on" && !ClusterLogs.ArePossible(service.Client))
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                "Refused, nothing was changed. Only replicas in PostgreSQL, MariaDB and MySQL can have a change log. " +
                "Nodes need none. On SQL Server, a continuous backup has a restore point each BackupInterval.");
        }

        var cluster = new ClusterLogs(service.Client, Patience);
        IReadOnlyList<ReplicaLog> logs;
        try
        {
            logs = wanted is null
                ? await cluster.ReadAsync(context.Token)
                : await cluster.SetAsync(wanted == "on", service.FindMember, context.Token);
        }
        catch (OperationCanceledException) when (wanted is not null && context.Interruption.Happened)
        {
            throw new CommandFailedException(
                ExitCodes.Interrupted,
                $"Interrupted. The logs of some replicas may be {wanted} already. To continue, repeat the command.");
        }

        foreach (var warning in logs.Select(static log => log.Warning).OfType<string>())
        {
            context.Printer.Note($"Warning: {warning}");
        }

        var isIncomplete = logs.Any(static log => log.State == ChangeLogState.Incomplete);
        var hasProblems = isIncomplete || logs.Any(static log => log.Problem is not null);
        return context.Finish(
            hasProblems ? ExitCodes.Problems : ExitCodes.Applied,
            new { replicas = logs.Select(static log => new { log.Slot, log.Address, log.State, log.Problem }) },
            [
                .. logs.Select(static log => $"Replica {log.Slot} at {log.Address}: {Describe(log.State)}"),
                .. logs.Select(static log => log.Problem).OfType<string>().Select(static text => $"PROBLEM: {text}"),
                .. wanted is not null && hasProblems ? ["Repeat the command when that is fixed. It skips what is done."]
                    : isIncomplete ? [$"To create the missing parts, run '{ClusterLogs.Command} on' as the owner."]
                    : Array.Empty<string>(),
            ]);
    }

    private static string Describe(ChangeLogState state) => state switch
    {
        ChangeLogState.On => "on",
        ChangeLogState.Off => "off",
        ChangeLogState.Incomplete => "incomplete, or closed to this login",
        ChangeLogState.Unsupported => "this kind of store has no change log",
        _ => "unknown",
    };
}
