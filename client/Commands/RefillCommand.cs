using System.CommandLine;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using static CasPaxos.Client.ChangeOptions;
using static CasPaxos.Client.CommandLineProgram;

namespace CasPaxos.Client;

/// <summary>Brings back a replica whose database server was promoted or restored.</summary>
internal static class RefillCommand
{
    private static readonly Option<string?> Owner = new("--with")
    {
        Description = "The connection string of the database, with the login of its owner. Default: the replica's " +
            "database as --direct reaches it.",
    };

    private static readonly Option<bool> Consent = new("--accept-loss")
    {
        Description = "States that the former primary has stopped for good, and that the standby had all its " +
            "commits. If it lacked some, acknowledged writes may be lost.",
    };

    private static readonly Option<bool> Degraded = new("--allow-degraded")
    {
        Description = "Confirms the replica although some of the others do not answer.",
    };

    public static Command Create(Option[] ofChanges) => Of(
        "refill",
        "Replaces a replica whose database was promoted or restored by an empty one in the same database, and copies " +
        "all registers to it. Clients continue to work.",
        RefillAsync,
        [Replica, Owner, .. ofChanges]);

    public static Command CreateConfirmation() => Of(
        "confirm-promotion",
        "Lets a promoted standby serve as it is, if promotions have left no quorum for a refill. Needs the login of " +
        "its owner in --direct. Without --accept-loss, it only checks.",
        ConfirmAsync,
        Replica, Consent, Degraded);

    private static Task<int> RefillAsync(CommandContext context)
    {
        var name = ReplicaName.Of(context);
        var owner = context.Get(Owner)?.Trim();
        if (owner is not null && !ConnectionForms.IsMeant(owner))
        {
            throw CommandFailedException.Usage("--with must be a connection string such as Host=db1;Database=app.");
        }

        return ClusterCommand.RunAsync(
            context,
            async (service, changes, report) =>
            {
                var record = await ClusterCommand.DecideAsync(changes.ReadAsync(context.Token));
                var slot = service.FindSlot(name, record);

                // A repeated refill finds its own result at the address, and must still drop the former tables.
                if (name.FindFormer(record, successor: slot) is { } former
                    && (await service.StatusOfAsync(record.Configuration, slot, context.Token)).Serves)
                {
                    slot = former;
                }

                // A script that follows each failover with a refill must not fail because the silos were faster.
                if (record.HasFenced(slot, record.Configuration.Epoch)
                    && (await service.StatusOfAsync(record.Configuration, slot, context.Token)).Serves)
                {
                    context.Printer.Note($"Replica {slot} has rejoined by itself, so nothing was changed.");
                    report.Members(record);
                    return;
                }

                using var store = owner is null ? Find(service, slot) : service.FindNewMember(owner);
                await CheckNeedAsync(context, service, store, slot);
                store.AllowRefill();
                await ClusterCommand.ChangeAsync(context, service, changes, report, new MemberChange(slot), store);
                if (!context.Get(DryRun))
                {
                    await DropFormerAsync(context, store, changes, slot);
                }
            },
            owner);
    }

    /// <summary>If the slot has left, the command is repeated, and means the member that has joined last.</summary>
    private static NewMember Find(DirectService service, int slot)
    {
        var known = service.Client.Configuration;
        var member = slot >= 0 && known.All.Contains(slot)
            ? known.Members[slot]
            : known.Members.FirstOrDefault(one => one.Since > 1 && one.Since == known.Epoch - 1);
        return member == default
            ? throw Refuse($"The cluster has no replica {slot}.")
            : service.FindMember(member.Address ?? "")
                ?? throw Refuse($"The database of replica {slot} is not known here. Name it with --with.");
    }

    /// <summary>The database in <c>--with</c> may not be that of the replica, but its standby.</summary>
    private static async Task CheckNeedAsync(CommandContext context, DirectService service, NewMember store, int slot)
    {
        var known = service.Client.Configuration;
        if (slot < 0 || !known.All.Contains(slot) || known.Changing.IsJoint
            || !(await service.StatusOfAsync(known, slot, context.Token)).Serves)
        {
            return;
        }

        var needless = $"Replica {slot} serves at {known.Members[slot].Address}, so it needs no refill.";
        var facts = await store.ProbeAsync(context.Token);
        var isEmpty = facts is { Problem: null, Identity: null };
        if (facts.Identity?.Incarnation == known.Incarnations[slot] || (isEmpty && context.Get(DryRun)))
        {
            throw Refuse($"{needless} To move it to another database, use 'caspaxos cluster replace'.");
        }

        if (isEmpty)
        {
            context.Printer.Note($"Warning: {needless} It is replaced by the empty database at {store.Address}.");
        }
    }

    private static async Task DropFormerAsync(
        CommandContext context, NewMember store, MembershipChanges changes, int slot)
    {
        const string Kept = "The former data of the replica is still in its database.";
        try
        {
            if (await changes.ReadAsync(context.Token) is not { Change: null, Configuration: var current })
            {
                context.Printer.Note($"{Kept} Repeat the refill of replica {slot} without --detach to drop it.");
                return;
            }

            await store.DropFormerAsync(current, context.Token);
        }
        catch (Exception failure)
            when (failure is ClusterException or AcceptorUnavailableException or RegisterException)
        {
            context.Printer.Note($"Warning: {Kept} {SlotFacts.Rename(failure.Message, "The database")}");
        }
    }

    private static async Task<int> ConfirmAsync(CommandContext context)
    {
        var name = ReplicaName.Of(context);
        var settings = context.FindStores();
        var confirmation = new PromotionConfirmation(DirectService.Find(settings), DirectService.FindOthers(settings))
        {
            ClusterId = settings.ClusterId,
            AllowDegraded = context.Get(Degraded),
        };
        var slot = 0;
        bool hasQuorum;
        try
        {
            slot = await name.FindAsync(settings, context.Token);
            hasQuorum = await confirmation.RunAsync(slot, onlyCheck: !context.Get(Consent), context.Token);
        }
        catch (ClusterException refused)
        {
            throw Refuse(refused.Message);
        }
        catch (AcceptorUnavailableException failure)
        {
            var reason = SlotFacts.Rename(failure.Message, $"Replica {slot}");
            throw failure.MayHaveTakenEffect
                ? new CommandFailedException(ExitCodes.Unknown, $"It may be confirmed or not. {reason}")
                : Refuse(reason);
        }

        if (!context.Get(Consent))
        {
            throw Refuse(
                $"No replica knows of a commit that replica {slot} lacks, but none can vouch for the last seconds " +
                "before the promotion. If the former primary has stopped for good, and its standby was synchronous " +
                "or had caught up, repeat the command with --accept-loss.");
        }

        if (hasQuorum)
        {
            await RecordAsync(context, slot);
        }

        var next = hasQuorum
            ? "The cluster has a quorum. Refill each other promoted replica with 'caspaxos cluster refill'."
            : "The cluster has no quorum yet. Confirm another promoted replica, or bring one back.";
        return context.Finish(
            ExitCodes.Applied, new { slot, hasQuorum }, [$"Replica {slot} may serve again. {next}"]);
    }

    /// <summary>Adds the confirmation to the history, for whoever later looks for the cause of a loss.</summary>
    private static async Task RecordAsync(CommandContext context, int slot)
    {
        try
        {
            await using var service = await context.ConnectDirectAsync();
            await new MembershipChanges(service.Client, new()).Commands.RecordAsync(
                static record => record, Job.Operator, $"promotion of replica {slot} confirmed", context.Token);
        }
        catch (Exception failure) when (failure is CommandFailedException or RegisterException)
        {
            context.Printer.Note($"Warning: the history may lack the confirmation. {failure.Message}");
        }
    }

    private static CommandFailedException Refuse(string why) =>
        new(ExitCodes.Refused, $"Refused, nothing was changed. {why}");
}
