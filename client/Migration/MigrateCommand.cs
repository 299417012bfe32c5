using System.CommandLine;
using CasPaxos.Postgres;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>Upgrades the PostgreSQL databases of a cluster from format 1.</summary>
internal static class MigrateCommand
{
    private static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "Checks the databases and all their rows, and reports what would happen. Changes nothing.",
    };

    private static readonly Option<bool> OthersInGrainStorage = new("--others-in-grain-storage")
    {
        Description = "The replicas that --direct does not name are in grain storage. Needed if the others " +
            "are not a quorum.",
    };

    public static Command Create() => CommandLineProgram.Of(
        "migrate",
        "Upgrades PostgreSQL databases of format 1 while the silos are stopped. Name each database of the cluster " +
        "with --direct. If the command is interrupted, repeat it. It does not change current databases.",
        RunAsync,
        DryRun, OthersInGrainStorage, Job.Rate);

    private static async Task<int> RunAsync(CommandContext context)
    {
        var settings = context.Settings as ConnectionSettings.Direct ?? throw CommandFailedException.Usage(
            "This command talks to the databases themselves. Name each of them with --direct, or in CASPAXOS_DIRECT.");
        Job.ReadRate(context, Job.Rate); // Checks --rate before anything is changed.
        List<MigratedDatabase> databases =
            [.. settings.Databases.Select((text, index) => new MigratedDatabase(text, index, settings.Timeout))];
        Migrator? migrator = null;
        try
        {
            await InspectAsync(context, settings, databases);
            List<MigratedDatabase> slots = [.. databases.Where(static one => one.Identity is not null)];
            List<MigratedDatabase> pending = [.. slots.Where(static one => one.IsPending)];
            if (pending.Count == 0)
            {
                return MigrationReport.Print(context, databases, migrator: null, [], context.Get(DryRun));
            }

            var cluster = MigrationChecks.FindCluster(slots, settings.ClusterId);
            migrator = new Migrator(context, pending, cluster);
            var warnings = new List<string>();
            var quorum = FindQuorum(context, settings, databases, cluster, warnings);
            await CheckAsync(context, slots, warnings, migrator);
            await (context.Get(DryRun) ? migrator.RehearseAsync() : migrator.RunAsync(quorum, slots));
            if (quorum is null && migrator.Counts.Values.Any(static counts => counts.GrainsWithReminders > 0))
            {
                migrator.Problems.Add("Reminders are not converted: they need a quorum of replicas in PostgreSQL.");
            }

            return MigrationReport.Print(context, databases, migrator, [.. warnings.Distinct()], context.Get(DryRun));
        }
        catch (Exception failure) when (failure is not OutputFailedException && migrator is { HasBegun: true })
        {
            throw Job.Stopped(context, failure, option: null);
        }
        catch (Exception refused) when (refused is ClusterException or PostgresException)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"Refused, nothing was changed. {CommandRunner.Sentence(refused)}");
        }
        finally
        {
            await Task.WhenAll(databases.Select(static database => database.DisposeAsync().AsTask()));
        }
    }

    private static async Task InspectAsync(
        CommandContext context, ConnectionSettings.Direct settings, List<MigratedDatabase> databases)
    {
        foreach (var database in databases)
        {
            try
            {
                await database.OpenAsync(context.Token);
                await database.InspectAsync(context.Token);
            }
            catch (Exception failure) when (failure is NpgsqlException or TimeoutException)
            {
                throw new CommandFailedException(
                    failure is PostgresException { IsTransient: false } ? ExitCodes.Failed : ExitCodes.Unavailable,
                    $"Nothing was changed. {database.Address}: {PostgresFailures.Reason(failure, sent: false)}\n" +
                    "Bring the database back, or correct its connection string. To migrate without it, leave it out.");
            }
        }

        if (databases.Exists(static database => database.IsPending))
        {
            ClusterDecisions.FindSharedServers(
                databases.Select(static one => one.Facts), settings.AllowSharedServer, DirectService.Remedies);
        }

        foreach (var database in databases.Where(database => database.IsPending && !context.Get(DryRun)))
        {
            await database.LockAsync(context.Token);
            await database.InspectAsync(context.Token); // Another command may have been at work until now.
        }
    }

    /// <summary>Returns how to reach a quorum; null if too many slots are in grain storage for that.</summary>
    /// <exception cref="ClusterException">Too few slots are named.</exception>
    private static ConnectionSettings.Direct? FindQuorum(
        CommandContext context,
        ConnectionSettings.Direct settings,
        List<MigratedDatabase> databases,
        Configuration cluster,
        List<string> warnings)
    {
        List<MigratedDatabase> slots = [.. databases.Where(static one => one.Identity is not null)];
        var named = slots.Select(slot => cluster.FindSlot(slot.Identity!.Incarnation)).OfType<int>()
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot));
        var othersAreKnown = context.Get(OthersInGrainStorage) || settings.Slots.Count >= cluster.Slots;
        if (!othersAreKnown)
        {
            warnings.Add(
                $"Only {settings.Slots.Count} of {cluster.Slots} replicas are named. Silos convert replicas in grain " +
                "storage themselves. Another database of format 1 does not serve until you repeat the command " +
                "with it.");
        }

        // Only after a migration can a node be a member. Whether it completes a quorum shows when it is asked.
        if (cluster.IsReadQuorum(named) || settings.Nodes is not null)
        {
            return settings with
            {
                Slots = [.. slots.Select(static one => one.ForProtocol), .. settings.Slots.Where(NodeAccess.IsAddress)],
            };
        }

        return othersAreKnown ? null : throw new ClusterException(
            $"Cluster {cluster.ClusterId} has {cluster.Slots} replicas, but --direct names {settings.Slots.Count}, " +
            "which is no quorum. Name all its databases. If the other replicas are in grain storage, add " +
            $"{OthersInGrainStorage.Name}.");
    }

    private static async Task CheckAsync(
        CommandContext context, List<MigratedDatabase> slots, List<string> warnings, Migrator migrator)
    {
        var old = slots.FindAll(static database => database.Stage == MigrationStage.Old);
        foreach (var database in slots.Where(static database => database.IsPending))
        {
            await MigrationChecks.CheckRightsAsync(database, context.Token);
            migrator.Problems.AddRange(
                await MigrationChecks.CheckKeysAsync(database, hasBegun: old.Count < slots.Count, context.Token));
        }

        if (await MigrationChecks.FindUsersAsync(old, context.Token) is { } users)
        {
            // A dry run is most useful before the silos are stopped.
            warnings.Add(context.Get(DryRun) ? users : throw new ClusterException(users));
        }
    }
}
