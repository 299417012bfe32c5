using System.CommandLine;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Membership;
using CasPaxos.Weighing;
using static CasPaxos.Client.ChangeOptions;
using static CasPaxos.Client.CommandLineProgram;
using static CasPaxos.Client.WeightOptions;

namespace CasPaxos.Client;

/// <summary>Shows and changes the members of a cluster, while it is in use.</summary>
internal static class ClusterCommand
{
    private static readonly Argument<string> Kind =
        new Argument<string>("KIND") { Description = "The kind of the new store." }
            .AcceptOnlyFromAmong("embedded", "postgres", "database");

    public static Command Create()
    {
        Option[] ofChanges = [Rate, DryRun, AllowDegraded, Reason, IfEpoch, Detach];
        var command = new Command(
            "cluster",
            "Shows and changes the members of a cluster. Needs --direct with the address of a node, or the " +
            "connection string of a database.")
        {
            ShowCommand.Create(),
            AutoCommand.Create(),
            GrowCommand.Create(),
            DrainCommand.Create(),
            RefillCommand.Create([IgnoreSilos, .. ofChanges]),
            RefillCommand.CreateConfirmation(),
            ConfirmMoveCommand.Create(),
            ChangeLogCommand.Create(),
            Of("history", "Shows who has changed the members, when and why.", HistoryAsync),
            Of("watch", "Shows the progress of the current change until it completes.", WatchAsync),
            Of(
                "replace",
                "Replaces a replica by an empty store. The old store may be lost. Clients continue to work.",
                context => ChangeAsync(context, ReplicaName.Of(context), ReadNewMember(context)),
                [Replica, With, CheckSilos, IgnoreSilos, AcceptRisk, .. ofChanges]),
            Of(
                "move-to",
                "Replaces a replica by an empty store of another kind. All silos must be able to reach this kind.",
                MoveAsync,
                [Kind, Replica, With, CheckSilos, IgnoreSilos, AcceptRisk, .. ofChanges]),
            Of(
                "add",
                "Adds a replica.",
                context => ChangeAsync(context, removed: null, ReadNewMember(context)),
                [With, CheckSilos, IgnoreSilos, Prepare, Accept, AcceptRisk, .. ofChanges]),
            Of(
                "remove",
                "Removes a replica.",
                context => ChangeAsync(context, ReplicaName.Of(context), added: null),
                [Replica, IgnoreSilos, Prepare, Accept, AcceptRisk, .. ofChanges]),
            Of(
                "quorums",
                "Changes the sizes of the quorums.",
                context => ChangeAsync(context, removed: null, added: null),
                [IgnoreSilos, Prepare, Accept, AcceptRisk, .. ofChanges]),
            Of(
                "weights",
                "Gives the replicas more or fewer votes, and shows which losses the cluster then survives.",
                WeighAsync,
                [Words, WeightOptions.Team, AcceptRisk, CheckSilos, IgnoreSilos, NoSilos, .. ofChanges]),
            Of(
                "readdress",
                "Records the new address of a replica whose store has moved with all its data.",
                ReaddressAsync,
                Replica, To),
            Of("resume", "Continues a change that was interrupted.", ResumeAsync, Rate, AcceptLoss),
            Of("abort", "Rolls the current change back. The members are then those before it.", AbortAsync, Reason),
        };
        return command;
    }

    private static Task<int> MoveAsync(CommandContext context) =>
        ReadNewMember(context) is var added && NodeAccess.IsAddress(added) == (context.Get(Kind) == "embedded")
            ? ChangeAsync(context, ReplicaName.Of(context), added)
            : throw CommandFailedException.Usage(
                "For embedded, --with must be the address of a node. For postgres, it must be a connection string. " +
                "The kind database takes the connection string of any product.");

    private static async Task<int> WeighAsync(CommandContext context)
    {
        if (Parse(context.Parsed.GetValue(Words)) is { } weights)
        {
            return await ChangeAsync(context, removed: null, added: null, weights);
        }

        await using var service = await context.ConnectDirectAsync();
        var record = await new MembershipChanges(service.Client, new()).ReadAsync(context.Token);
        var losses = await DecideAsync(FindLossesAsync());
        return context.Finish(ExitCodes.Applied, LossTable.ToDocument(losses), [.. LossTable.Lines(losses)]);

        async Task<Losses> FindLossesAsync()
        {
            var team = WeightChange.FindTeam(record.Configuration, context.Get(WeightOptions.Team) ?? 0);
            return WeightCheck.LossesOf(
                team.Halves[^1], await WeightCheck.AskAsync(team, service.FindNode, context.Token));
        }
    }

    private static Task<int> HistoryAsync(CommandContext context) => RunAsync(
        context, async (_, changes, report) => report.History(await changes.ReadAsync(context.Token)));

    private static Task<int> WatchAsync(CommandContext context) => RunAsync(context, async (_, changes, report) =>
    {
        ConfigurationRecord record;
        while ((record = await changes.ReadAsync(context.Token)).Change is not null)
        {
            report.Report(record);
            await Task.Delay(ClusterReport.Interval, context.Token);
        }

        report.End(record);
    });

    private static Task<int> ChangeAsync(
        CommandContext context, ReplicaName? removed, string? added, int[]? weights = null) => RunAsync(
            context,
            async (service, changes, report) =>
            {
                using var joining = added is null ? null : service.FindNewMember(added);
                int? slot = removed is null
                    ? null
                    : service.FindSlot(removed, await DecideAsync(changes.ReadAsync(context.Token)));
                await ChangeAsync(context, service, changes, report, new(slot) { Weights = weights }, joining);
            },
            added);

    /// <summary>Checks a change, and makes it as far as the options say.</summary>
    internal static async Task ChangeAsync(
        CommandContext context,
        DirectService service,
        MembershipChanges changes,
        ClusterReport report,
        MemberChange change,
        NewMember? joining)
    {
        change = change with
        {
            Added = joining?.Address,
            PrepareQuorum = context.Get(Prepare),
            AcceptQuorum = context.Get(Accept),
            AllowDegraded = context.Get(AllowDegraded),
            By = Job.Operator,
            Reason = context.Get(Reason),
            RegistersPerSecond = Job.ReadRate(context, Rate),
            IfEpoch = context.Get(IfEpoch),
            Team = context.Get(WeightOptions.Team) ?? 0,
            AcceptRisk = context.Get(AcceptRisk),
        };
        var begun = await DecideAsync(changes.Commands.BeginAsync(change, joining, context.Get(DryRun), context.Token));
        if (begun.Change is null)
        {
            context.Printer.Note("The cluster has already made this replacement.");
        }

        if (context.Get(DryRun) && begun.Change is not null)
        {
            report.Plan(begun);
            if (joining is not null && !NodeAccess.IsAddress(joining.Address))
            {
                context.Printer.Note("A dry run does not try whether the login may create or rename tables.");
            }
        }
        else if (context.Get(Detach) || context.Get(DryRun))
        {
            report.Members(begun);
        }
        else
        {
            report.Report(begun);
            await FinishAsync(context, service, changes, report);
            await (joining is null ? Task.CompletedTask : ChangeLogCommand.ExtendAsync(context, service, joining));
        }
    }

    private static Task<int> ResumeAsync(CommandContext context) =>
        RunAsync(context, async (service, changes, report) =>
        {
            if (Job.ReadRate(context, Rate) is { } rate)
            {
                var seen = await changes.ReadAsync(context.Token);
                await DecideAsync(changes.Commands.SetRateAsync(seen, rate, context.Token));
            }

            await FinishAsync(context, service, changes, report);
        });

    private static Task<int> AbortAsync(CommandContext context) => RunAsync(context, async (_, changes, report) =>
        report.Members(await DecideAsync(
            changes.Commands.AbortAsync(Job.Operator, context.Get(Reason), context.Token))));

    private static Task<int> ReaddressAsync(CommandContext context)
    {
        var name = ReplicaName.Of(context);
        var address = RequiredText(context, To);
        return RunAsync(context, async (service, changes, report) =>
        {
            var slot = service.FindSlot(name, await DecideAsync(changes.ReadAsync(context.Token)));
            using var moved = service.FindNewMember(address);
            report.Members(
                await DecideAsync(
                    changes.Commands.ReaddressAsync(slot, moved.Address, moved, Job.Operator, context.Token)));
        });
    }

    /// <summary>Connects, and runs a command. If a database joins, it is asked with the login of its string.</summary>
    internal static async Task<int> RunAsync(
        CommandContext context, Func<DirectService, MembershipChanges, ClusterReport, Task> run, string? added = null)
    {
        var report = new ClusterReport(context.Printer);
        Job.ReadRate(context, Rate); // A wrong rate is refused before anything is connected.
        var options = new MembershipOptions
        {
            AcceptLoss = context.Get(AcceptLoss) ? report.Loss : null,
            AskSilosAsync = (address, stop) => AskSilosAsync(context, address, stop),
            RollCall = context.Get(IgnoreSilos) ? null : new RollCall(context.Printer.Note),
            ShowLosses = losses => context.Printer.Note(string.Join('\n', LossTable.Lines(losses))),
        };
        var stores = context.FindStores() with { Joining = NodeAccess.IsAddress(added ?? "") ? null : added };
        await using var service = await DirectService.OpenAsync(stores, context.Token);
        await run(service, new MembershipChanges(service.Client, options with { FindNode = service.FindNode }), report);
        return ExitCodes.Applied;
    }

    private static async Task<string?> AskSilosAsync(CommandContext context, string address, CancellationToken stop)
    {
        if (FindSilos(context) is not { } settings)
        {
            return null;
        }

        await using var silos = await SiloService.ConnectAsync(settings, stop);
        return await silos.ProbeAsync(address, stop);
    }

    private static ConnectionSettings.Silos? FindSilos(CommandContext context) =>
        ConnectionSettings.Read(context.Parsed, context.ReadVariable, context.Get(CheckSilos))
            as ConnectionSettings.Silos;

    /// <summary>Waits for a write of the cluster's own registers, and gives its failures their exit codes.</summary>
    internal static async Task<T> DecideAsync<T>(Task<T> write)
    {
        try
        {
            return await write;
        }
        catch (Exception refused)
            when (refused is MemberRefusedException or InvalidOperationException or ArgumentException)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"Refused, nothing was changed. {CommandRunner.Sentence(refused)}");
        }
        catch (Exception unknown) when (unknown is RegisterOutcomeUnknownException or OperationCanceledException)
        {
            throw new CommandFailedException(
                unknown is OperationCanceledException ? ExitCodes.Interrupted : ExitCodes.Unknown,
                "The command may have taken effect or not. Look with 'caspaxos cluster show', and continue a change " +
                $"with 'caspaxos cluster resume'. {CommandRunner.Sentence(unknown)}");
        }
    }

    private static async Task FinishAsync(
        CommandContext context, DirectService service, MembershipChanges changes, ClusterReport report)
    {
        ConfigurationRecord ended;
        try
        {
            ended = await changes.FinishAsync(report, context.Token);
        }
        catch (Exception failure) when (failure is RegisterException or Registers.Acceptors.AcceptorUnavailableException
            or InvalidOperationException or OperationCanceledException)
        {
            var code = context.Interruption.Happened ? ExitCodes.Interrupted : ExitCodes.Unavailable;
            throw new CommandFailedException(
                code,
                "The change has begun and is not complete. The cluster remains in use. Continue with 'caspaxos " +
                $"cluster resume', or take it back with 'caspaxos cluster abort'. {CommandRunner.Sentence(failure)}");
        }

        report.End(ended);
        await NewMemberWait.RunAsync(context, service, ended);
    }

    /// <summary>The error does not quote the text, which may contain a password.</summary>
    internal static string ReadNewMember(CommandContext context) =>
        RequiredText(context, With) is var text && (NodeAccess.IsAddress(text.Trim()) || ConnectionForms.IsMeant(text))
            ? text.Trim()
            : throw CommandFailedException.Usage(
                "--with is neither the address of a node, which begins with http:// or https://, nor a connection " +
                "string such as Host=db3;Database=registers.");

    private static string RequiredText(CommandContext context, Option<string?> option) =>
        context.Get(option) ?? throw CommandFailedException.Usage($"{option.Name} is missing.");
}
