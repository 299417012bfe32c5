using System.CommandLine;
using CasPaxos.Partitions;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Client;

/// <summary>
/// Makes a cluster from empty nodes or databases (rule 18). It calls each of them over the network, and reads no
/// settings file. So it cannot initialise another store than the one that a node serves.
/// </summary>
internal static class InitCommand
{
    private const int WaitSecondsDefault = 60;
    private const int WaitSecondsMax = 86_400;
    private const string TooFew =
        "It takes three replicas to survive the loss of one. 'caspaxos cluster add' adds a replica.";

    private static readonly Option<bool> Resume = new("--resume")
    {
        Description = "Also finishes an init that was interrupted. It never changes a cluster that is complete.",
    };

    private static readonly Option<int> Wait = new("--wait")
    {
        Description = $"Longest wait for nodes and databases that are still starting; 0 to {WaitSecondsMax}.",
        HelpName = "SECONDS",
        DefaultValueFactory = static _ => WaitSecondsDefault,
    };

    private static readonly Option<bool> AcceptRisk = new(WeightOptions.AcceptRisk.Name)
    {
        Description = $"{WeightOptions.AcceptRisk.Description} Also allows one or two replicas although their " +
            "settings list more nodes.",
    };

    public static Option<int?> Teams { get; } = new("--teams")
    {
        Description = "How many shards the nodes of the new cluster form, in their order. Each shard holds a share " +
            "of the registers. All but the first have three nodes. Default: 1.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "init",
        "Makes a new cluster from running, empty nodes or databases, once. Name all of them with --direct. Refused " +
        "if one of them already belongs to a cluster. It turns the change log of databases on.",
        RunAsync,
        Resume,
        Wait,
        Teams,
        WeightOptions.OfInit,
        AcceptRisk);

    /// <summary>
    /// Makes a cluster whose silos wait for a restore. Does nothing if an earlier run has made it, so that an
    /// interrupted restore can be repeated with the same command line.
    /// </summary>
    public static async Task PrepareRestoreAsync(CommandContext context)
    {
        var settings = context.Settings as ConnectionSettings.Direct ?? throw CommandFailedException.Usage(
            "--init needs --direct with every replica of the new cluster.");
        var stores = DirectService.Find(settings);
        try
        {
            var found = (await ClusterSlots.ProbeAsync(stores, context.Token)).Select(static slot => slot.Identity);
            if (found.Select(static identity => identity?.Complete).OfType<bool>().Distinct().ToList() is [true])
            {
                return;
            }
        }
        finally
        {
            OpenedCluster.Close(stores);
        }

        var init = new ClusterInit(null, null, Resume: true, settings.AllowSharedServer)
        {
            ClusterId = RestoreState.NewClusterId(),
        };
        var (made, warnings) = await MakeAsync(context, ReadSlots(context), init, WaitSecondsDefault, "");
        context.Printer.Note(string.Join('\n', Describe(made, warnings)));
        WarnOfFewCopies(context, made);
    }

    private static async Task<int> RunAsync(CommandContext context)
    {
        var settings = ReadSlots(context);
        var seconds = context.Get(Wait) is >= 0 and <= WaitSecondsMax and var wait
            ? wait
            : throw CommandFailedException.Usage($"--wait must be 0 to {WaitSecondsMax} seconds.");
        var init = new ClusterInit(null, null, context.Get(Resume), settings.AllowSharedServer)
        {
            Weights = WeightOptions.Parse(context.Get(WeightOptions.OfInit)),
            AcceptRisk = context.Get(AcceptRisk),
            ShowLosses = losses => context.Printer.Note(string.Join('\n', LossTable.Lines(losses))),
            OfferChangeLogAsync = ChangeLogCommand.OfferOf(context).MakeAsync,
        };
        var (made, warnings) = await MakeAsync(context, settings, init, seconds, $" with {Resume.Name}");
        var exitCode = context.Finish(
            ExitCodes.Applied,
            new { made.ClusterId, made.Epoch, made.PrepareQuorum, made.AcceptQuorum, made.Members, warnings },
            Describe(made, warnings));
        WarnOfFewCopies(context, made);
        return exitCode;
    }

    /// <summary>The init cannot see how many databases the settings of the silos list.</summary>
    private static void WarnOfFewCopies(CommandContext context, Configuration made)
    {
        if (Redundancy.FindShortage(made) is { } shortage)
        {
            context.Printer.Note(
                $"Warning: {shortage} Only the replicas that this command has named are members, even if the " +
                "settings of the silos list more. To add the others, run 'caspaxos cluster add --with ADDRESS' for " +
                "each, with the same connection options as here.");
        }
    }

    /// <param name="context">The command.</param>
    /// <param name="settings">All slots.</param>
    /// <param name="init">The options.</param>
    /// <param name="seconds">The longest wait for slots that are starting.</param>
    /// <param name="resume">What the advice to run the command again must add.</param>
    private static async Task<(Configuration Made, string[] Warnings)> MakeAsync(
        CommandContext context, ConnectionSettings.Direct settings, ClusterInit init, int seconds, string resume)
    {
        var remedies = DirectService.Remedies with { Resume = resume };
        init = init with { Teams = context.Get(Teams) ?? 1, Remedies = remedies };
        if (init.Teams == 1 && settings.Slots.Count > Configuration.SlotsMax)
        {
            throw CommandFailedException.Usage(
                $"A shard has 1 to {Configuration.SlotsMax} replicas, not {settings.Slots.Count}. Divide them with " +
                "--teams.");
        }

        var stores = DirectService.Find(settings);
        try
        {
            var (made, shared) = await InitWait.RunAsync(
                () => ClusterSlots.InitializeAsync(stores, init, context.Token),
                TimeSpan.FromSeconds(seconds),
                reason => context.Printer.Note($"Waiting, for {seconds} s at most. {reason}"),
                context.Token);
            return (made, made.AcceptQuorum < made.Slots || made.IsWeighted ? [.. shared] : [.. shared, TooFew]);
        }
        catch (ArgumentException wrong) when (init.Teams != 1 || init.Weights is not null)
        {
            throw CommandFailedException.Usage((init.Teams == 1 ? "" : $"--teams is {init.Teams}. ") + wrong.Message);
        }
        catch (ClusterException refused)
        {
            throw Explain(refused);
        }
        catch (OperationCanceledException) when (context.Token.IsCancellationRequested)
        {
            throw new CommandFailedException(ExitCodes.Interrupted, $"Interrupted. Run it again{resume}.");
        }
        finally
        {
            OpenedCluster.Close(stores);
        }
    }

    private static ConnectionSettings.Direct ReadSlots(CommandContext context) => context.Settings switch
    {
        ConnectionSettings.Direct { ClusterId: not null } =>
            throw CommandFailedException.Usage("A new cluster has no id yet. Leave --expect-cluster out."),
        ConnectionSettings.Direct direct => direct,
        ConnectionSettings.Silos { Nodes: { } nodes } silos => new(
            [.. nodes.Addresses.Select(static node => node.OriginalString)],
            nodes,
            silos.AllowSharedServer,
            silos.Origin,
            silos.Timeout),
        ConnectionSettings.Silos { Databases: [_, ..] } silos =>
            new(silos.Databases, Nodes: null, silos.AllowSharedServer, silos.Origin, silos.Timeout),
        _ => throw CommandFailedException.Usage(
            "Name every replica of the new cluster with --direct: the address of its node, as the silos have it in " +
            "their settings, or the connection string of its database."),
    };

    private static string[] Describe(Configuration made, IEnumerable<string> warnings) =>
    [
        $"Cluster {made.ClusterId}, epoch {made.Epoch}: {made.Slots} replicas, {made.PrepareQuorum} " +
        $"{(made.Halves[0].IsWeighted ? "votes " : "")}must promise, {made.AcceptQuorum} must " +
        $"accept{(made.Map is null ? "" : " in shard 0")}.",
        .. made.Members.Select(static (member, slot) => $"Replica {slot}: {member.Address}")
            .Select((line, slot) => made.Map is null ? line : $"{line}, shard {made.TeamOf(slot).Holder.Team}"),
        .. warnings.Concat(DatabaseStores.FindCaveats(made)).Select(static warning => $"Warning: {warning}"),
    ];

    private static CommandFailedException Explain(ClusterException refused) => refused switch
    {
        { AwaitsSlot: true } => new(ExitCodes.Unavailable, $"Unavailable, nothing was changed. {refused.Message}"),
        { MayPass: true } => new(ExitCodes.Failed, refused.Message),
        _ => new(ExitCodes.Refused, $"Refused. {refused.Message}"),
    };
}
