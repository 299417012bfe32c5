using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Postgres;
using CasPaxos.Registers.Slots;
using Orleans.Configuration;

namespace CasPaxos.Silo;

/// <summary><c>init</c>: creates a cluster from new, empty slots.</summary>
internal static class InitCommand
{
    /// <summary>
    /// How to initialise slots in grain storage. Only an application that has the storages can do it.
    /// </summary>
    private const string Elsewhere =
        "call services.InitializeCasPaxosAsync() once, in the application that adds the grain storages";

    /// <summary>How long an init waits for a node whose settings would not let it start.</summary>
    private static readonly TimeSpan DoubtfulWaitMax = TimeSpan.FromSeconds(3);

    public static async Task<int> RunAsync(
        bool resume, IReadOnlyList<string> arguments, Action<ISiloBuilder>? configure = null)
    {
        using var stop = new StopSignal();
        try
        {
            var builder = SiloApplication.CreateBuilder(arguments);
            var configuration = builder.Configuration;
            var host = SiloSettings.Read(configuration);
            if (host.Clustering == ClusteringKind.Nodes)
            {
                await InitializeNodesAsync(builder, host, resume, configure, stop.Token);
                return ExitCodes.Done;
            }

            var registers = SiloSettings.ReadRegisters(configuration);
            CheckPlaces(registers, configuration);
            foreach (var slot in registers.Slots)
            {
                slot.ConnectionString = SiloSettings.ConnectionStringOf(slot, configuration);
            }

            await RunAsync(host, registers, resume, stop.Token);
            return ExitCodes.Done;
        }
        catch (Exception wrong) when (wrong is SettingsException or ArgumentException)
        {
            return ConsoleText.Complain(wrong.Message, ExitCodes.WrongSettings);
        }
        catch (OrleansConfigurationException wrong)
        {
            return ConsoleText.Complain(SettingsException.From(wrong).Message, ExitCodes.WrongSettings);
        }
        catch (Exception refused) when (refused is ClusterException or SlotStoreException or ClusteringException)
        {
            return ConsoleText.Complain(refused.Message, ExitCodes.NotStarted);
        }
        catch (OperationCanceledException)
        {
            return ConsoleText.Complain("interrupted; run it again with --resume to finish.", ExitCodes.Failed);
        }
#pragma warning disable CA1031 // .NET and Orleans refuse their own settings with exceptions of any type.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return ConsoleText.Complain($"the init failed: {ConsoleText.Describe(failure)}", ExitCodes.Failed);
        }
    }

    /// <summary>Initialises the membership tables and the slots, and says on the console what was done.</summary>
    public static async Task RunAsync(
        SiloHostOptions host, CasPaxosOptions registers, bool resume, CancellationToken cancellationToken)
    {
        var connectionStrings = ConnectionStrings(registers);
        var init = new ClusterInit(PrepareQuorum: null, AcceptQuorum: null, resume, registers.AllowSharedServer);
        if (host.ClusteringDatabases.Count > 0)
        {
            Console.WriteLine("Databases of the membership:");
            await InitializeAsync([.. host.ClusteringDatabases], init, cancellationToken);
        }

        if (!string.IsNullOrWhiteSpace(host.ClusteringConnectionString))
        {
            var place = await ClusteringTables.ApplyAsync(host.ClusteringConnectionString, cancellationToken);
            Console.WriteLine($"Membership tables are in {place}.");
        }

        if (connectionStrings.Count == 0)
        {
            Console.WriteLine($"The replicas are in grain storage: {Elsewhere}.");
            return;
        }

        var offer = new ChangeLogOffer(static warning => Console.WriteLine($"Warning: {warning}"), cancellationToken);
        init = init with { OfferChangeLogAsync = offer.MakeAsync };
        await InitializeAsync(connectionStrings, init, cancellationToken);
    }

    private static async Task InitializeAsync(
        IReadOnlyList<string> connectionStrings, ClusterInit init, CancellationToken cancellationToken)
    {
        var limits = new PostgresInitOptions().Limits;
        var (made, warnings) = await ClusterSlots.InitializeAsync(
            [.. connectionStrings.Select((text, slot) => DatabaseStores.Of(text, slot, limits))],
            init,
            cancellationToken);
        Tell(made, warnings);
    }

    /// <summary>
    /// Initialises a cluster with nodes, which already run and wait for it. Some of its slots may be databases.
    /// </summary>
    private static async Task InitializeNodesAsync(
        WebApplicationBuilder builder,
        SiloHostOptions host,
        bool resume,
        Action<ISiloBuilder>? configure,
        CancellationToken cancellationToken)
    {
        var tls = SiloTls.Load(host.Tls);
        var own = builder.Configuration.GetSection(SiloSettings.ClusterSection);
        var lacksDirectory = !string.IsNullOrWhiteSpace(own[nameof(CasPaxosClusterOptions.Node)])
            && string.IsNullOrWhiteSpace(own[nameof(CasPaxosClusterOptions.DataDirectory)]);
        builder.Logging.ClearProviders(); // This command prints the errors itself.
        builder.UseOrleans(silo =>
        {
            silo.UseCasPaxosCluster(own);
            silo.AddCasPaxos(builder.Configuration.GetSection(SiloSettings.RegistersSection));
            silo.Configure<CasPaxosClusterOptions>(cluster =>
            {
                // The running node has its file open. So this command calls every node over the network, also the one
                // on this machine.
                (cluster.Node, cluster.DataDirectory, cluster.Listen, cluster.CanBeSpare) = (null, null, null, false);
                cluster.Tls = SiloSettings.NodeTls(cluster, tls);
            });

            if (lacksDirectory)
            {
                silo.Configure<CasPaxosOptions>(static registers => registers.StartTimeout = DoubtfulWaitMax);
            }

            // Grain storages store each state under the service id.
            silo.Configure<ClusterOptions>(names => names.ServiceId = host.ServiceId);
            configure?.Invoke(silo);
        });
        await using var application = builder.Build();
        var options = new CasPaxosStorageInitOptions { Resume = resume };
        try
        {
            Tell(await application.Services.InitializeCasPaxosAsync(options, cancellationToken), []);
        }
        catch (SlotStoreException absent) when (lacksDirectory && absent.MayPass)
        {
            // The init itself needs no directory, so it succeeds if the node runs with other settings.
            throw new SettingsException(
            [
                $"{SiloSettings.ClusterSection}:{nameof(CasPaxosClusterOptions.DataDirectory)}: is missing. A node " +
                "does not start without its own directory for its store, on a local disk.",
                absent.Message,
            ]);
        }
    }

    /// <summary>A slot without a connection string would be taken for one in grain storage.</summary>
    private static void CheckPlaces(CasPaxosOptions registers, IConfiguration configuration)
    {
        var errors = registers.Slots.Index()
            .Where(slot => string.IsNullOrWhiteSpace(SiloSettings.ConnectionStringOf(slot.Item, configuration))
                && slot.Item is { IsInGrainStorage: false, ServiceKey: null })
            .Select(static slot => string.IsNullOrWhiteSpace(slot.Item.ConnectionName)
                ? $"CasPaxos:Slots:{slot.Index}:ConnectionString: is missing. Set it, or a ConnectionName."
                : $"ConnectionStrings:{slot.Item.ConnectionName}: is missing, but is the ConnectionName of replica " +
                    $"{slot.Index}.")
            .ToList();
        if (errors.Count > 0)
        {
            throw new SettingsException(errors);
        }
    }

    private static void Tell(Configuration made, IEnumerable<string> warnings)
    {
        Console.WriteLine(
            $"Cluster {made.ClusterId}, epoch {made.Epoch}: {made.Slots} replicas, {made.PrepareQuorum} must " +
            $"promise, {made.AcceptQuorum} must accept.");
        for (var slot = 0; slot < made.Slots; slot++)
        {
            Console.WriteLine($"Replica {slot}: incarnation {made.Incarnations[slot]}.");
        }

        foreach (var warning in warnings.Concat(DatabaseStores.FindCaveats(made)))
        {
            Console.WriteLine($"Warning: {warning}");
        }
    }

    private static List<string> ConnectionStrings(CasPaxosOptions registers)
    {
        var slots = registers.Slots;
        if (slots.Count is 0 or > Configuration.SlotsMax)
        {
            throw new SettingsException(
                [$"CasPaxos:Slots: there are {slots.Count} replicas, but must be 1 to {Configuration.SlotsMax}."]);
        }

        var connectionStrings = slots.Select(slot => slot.ConnectionString).OfType<string>().ToList();
        if (connectionStrings.Count == 0 || connectionStrings.Count == slots.Count)
        {
            return connectionStrings;
        }

        var others = slots.Index().Where(slot => slot.Item.ConnectionString is null).Select(slot => slot.Index);
        throw new SettingsException(
        [
            $"CasPaxos:Slots: replica {string.Join(", ", others)} has no ConnectionString and no known " +
            "ConnectionName, but all replicas must be initialised together. If it is in grain storage, " +
            $"{Elsewhere}: this initialises the replicas in databases too.",
        ]);
    }
}
