using System.CommandLine;
using System.Globalization;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Client;

/// <summary>Shows and changes the members of a cluster, while it is in use.</summary>
internal static class ClusterCommand
{
    private static readonly Option<int?> Slot = new("--slot") { Description = "The slot that leaves the cluster." };

    private static readonly Option<string?> With = new("--with")
    {
        Description = "The new member, which must be empty: the address of a node, or a connection string.",
    };

    private static readonly Option<string?> To = new("--to")
    {
        Description = "The new address of the slot.",
    };

    private static readonly Option<int?> Prepare = new("--prepare")
    {
        Description = "How many slots must promise. Default: a majority.",
    };

    private static readonly Option<int?> Accept = new("--accept")
    {
        Description = "How many slots must accept. Default: a majority.",
    };

    private static readonly Option<int> Rate = new("--rate")
    {
        Description = "Most registers that are copied in a second. Default 2000.",
        DefaultValueFactory = static _ => 2000,
    };

    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Checks whether the change is possible, and changes nothing.",
    };

    private static readonly Option<bool> AllowDegraded = new("--allow-degraded")
    {
        Description = "Begins the change although some of the slots that stay do not answer. A quorum must answer.",
    };

    private static readonly Option<bool> AcceptLoss = new("--accept-loss")
    {
        Description = "If damage hides the value of a register, keeps its newest intact copy and prints its key. The " +
            "latest changes of such a register may be lost.",
    };

    public static Command Create()
    {
        var command = new Command(
            "cluster",
            "Shows and changes the members of a cluster. Needs --direct with the address of a node, or the " +
            "connection string of a database.")
        {
            Of("show", "Shows the members and the change under way.", ShowAsync),
            Of(
                "replace",
                "Replaces a slot by an empty store. The old store may be lost. Clients continue to work.",
                context => ChangeAsync(context, Required(context, Slot), RequiredText(context, With)),
                Slot, With, Rate, DryRun, AllowDegraded),
            Of(
                "add",
                "Adds a slot.",
                context => ChangeAsync(context, removed: null, RequiredText(context, With)),
                With, Prepare, Accept, Rate, DryRun, AllowDegraded),
            Of(
                "remove",
                "Removes a slot.",
                context => ChangeAsync(context, Required(context, Slot), added: null),
                Slot, Prepare, Accept, Rate, DryRun, AllowDegraded),
            Of(
                "quorums",
                "Changes the sizes of the quorums.",
                context => ChangeAsync(context, removed: null, added: null),
                Prepare, Accept, Rate, DryRun, AllowDegraded),
            Of(
                "readdress",
                "Records the new address of a slot whose store has moved with all its data.",
                ReaddressAsync,
                Slot, To),
            Of("resume", "Continues a change that was interrupted.", ResumeAsync, Rate, AcceptLoss),
            Of("abort", "Takes the change under way back. The members stay as they were before it.", AbortAsync),
        };
        return command;
    }

    private static Command Of(
        string name, string description, Func<CommandContext, Task<int>> body, params Option[] options)
    {
        var command = new Command(name, description);
        foreach (var option in options)
        {
            command.Options.Add(option);
        }

        CommandLineProgram.SetAction(command, body);
        return command;
    }

    private static async Task<int> ShowAsync(CommandContext context)
    {
        await using var service = await ConnectAsync(context);
        var record = await service.ChangesOf(new MembershipOptions()).ReadAsync(context.Token);
        Show(context.Printer, record);
        return ExitCodes.Applied;
    }

    private static async Task<int> ChangeAsync(CommandContext context, int? removed, string? added)
    {
        await using var service = await ConnectAsync(context);
        var changes = service.ChangesOf(OptionsOf(context));
        using var joining = added is null ? null : service.FindNewMember(added);
        var change = new MemberChange(removed, added)
        {
            PrepareQuorum = context.Get(Prepare),
            AcceptQuorum = context.Get(Accept),
            AllowDegraded = context.Get(AllowDegraded),
            By = $"{Environment.UserName} on {Environment.MachineName}",
        };
        try
        {
            await changes.BeginAsync(change, joining, context.Get(DryRun), context.Token);
        }
        catch (Exception refused)
            when (refused is MemberRefusedException or InvalidOperationException or ArgumentException)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"Refused, nothing was changed. {CommandRunner.Sentence(refused)}");
        }

        if (!context.Get(DryRun))
        {
            return await FinishAsync(context, changes);
        }

        context.Printer.Line("The change is possible. Nothing was changed.");
        return ExitCodes.Applied;
    }

    private static async Task<int> ResumeAsync(CommandContext context)
    {
        await using var service = await ConnectAsync(context);
        var printing = new Lock();
        void Report(RegisterKey key)
        {
            lock (printing)
            {
                context.Printer.Line($"Register '{key}' may lose its latest changes. Check its value.");
            }
        }

        var options = OptionsOf(context) with { AcceptLoss = context.Get(AcceptLoss) ? Report : null };
        return await FinishAsync(context, service.ChangesOf(options));
    }

    private static Task<int> AbortAsync(CommandContext context) => WriteAsync(
        context, (_, changes) => changes.WriteAsync(static record => record.Abort(), context.Token));

    private static Task<int> ReaddressAsync(CommandContext context)
    {
        var (slot, address) = (Required(context, Slot), RequiredText(context, To));
        return WriteAsync(context, async (service, changes) =>
        {
            using var moved = service.FindNewMember(address);
            return await changes.ReaddressAsync(slot, moved.Address, moved, context.Token);
        });
    }

    private static async Task<int> WriteAsync(
        CommandContext context, Func<DirectService, MembershipChanges, Task<ConfigurationRecord>> write)
    {
        await using var service = await ConnectAsync(context);
        try
        {
            Show(context.Printer, await write(service, service.ChangesOf(new MembershipOptions())));
            return ExitCodes.Applied;
        }
        catch (Exception refused)
            when (refused is MemberRefusedException or InvalidOperationException or ArgumentException)
        {
            throw new CommandFailedException(ExitCodes.Refused, CommandRunner.Sentence(refused));
        }
    }

    private static async Task<int> FinishAsync(CommandContext context, MembershipChanges changes)
    {
        try
        {
            var record = await changes.FinishAsync(new Progress(context.Printer), context.Token);
            Show(context.Printer, record);
            return ExitCodes.Applied;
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
    }

    private static void Show(Printer printer, ConfigurationRecord record)
    {
        var cluster = ClusterMembers.Of(record);
        var slots = cluster.Members.Count(member => member.State != MemberState.Leaves);
        printer.Line(string.Create(
            CultureInfo.InvariantCulture,
            $"Cluster {cluster.ClusterId}, epoch {cluster.Epoch}; prepare needs {cluster.PrepareQuorum}, accept " +
            $"{cluster.AcceptQuorum} of {slots} slots"));
        var table = new TextTable("SLOT", "ADDRESS", "STATE");
        foreach (var member in cluster.Members)
        {
            var state = member.State.ToString().ToLowerInvariant();
            table.Add(member.Slot.ToString(CultureInfo.InvariantCulture), member.Address ?? "-", state);
        }

        foreach (var line in table.Lines())
        {
            printer.Line(line);
        }

        if (cluster.Change is { } change)
        {
            printer.Line(string.Create(
                CultureInfo.InvariantCulture,
                $"A change is under way, begun by {change.By}: {change.Registers} registers are copied. Continue it " +
                $"with 'caspaxos cluster resume', or take it back with 'caspaxos cluster abort'."));
        }
    }

    private static async Task<DirectService> ConnectAsync(CommandContext context) =>
        context.Settings is ConnectionSettings.Direct direct
            ? await DirectService.OpenAsync(direct, context.Token)
            : throw CommandFailedException.Usage(
                "This command talks to the stores themselves. Name one or more of them with --direct: the address of " +
                "a node, or the connection string of a database.");

    private static MembershipOptions OptionsOf(CommandContext context) => context.Get(Rate) is >= 1 and var rate
        ? new MembershipOptions { RegistersPerSecond = rate }
        : throw CommandFailedException.Usage($"--rate is {context.Get(Rate)}, but must be 1 or more.");

    private static int Required(CommandContext context, Option<int?> option) =>
        context.Get(option) ?? throw CommandFailedException.Usage($"{option.Name} is missing.");

    private static string RequiredText(CommandContext context, Option<string?> option) =>
        context.Get(option) ?? throw CommandFailedException.Usage($"{option.Name} is missing.");

    /// <summary>Prints how many registers are copied, each time the cluster records it.</summary>
    private sealed class Progress(Printer printer) : IProgress<ConfigurationRecord>
    {
        public void Report(ConfigurationRecord value)
        {
            if (value.Change is { Rewritten: > 0 } change)
            {
                printer.Line($"{change.Rewritten} registers copied");
            }
        }
    }
}
