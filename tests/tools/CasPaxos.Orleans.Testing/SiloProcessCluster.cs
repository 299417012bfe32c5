using System.Diagnostics;
using System.Globalization;
using System.Net;
using CasPaxos.Silo;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>
/// A cluster of silos, each in a process of its own, and if wanted in a network namespace. They store the registers in
/// their own files, or in database servers.
/// </summary>
public partial class SiloProcessCluster(SiloProcessClusterOptions options) : IAsyncDisposable
{
    private readonly List<SiloProcess> _silos = [];

    /// <summary>The Orleans cluster id and service id of all silos and clients.</summary>
    public const string ClusterId = "caspaxos-test";

    /// <summary>
    /// The secret with which silos authenticate to each other, unless the settings contain another one.
    /// </summary>
    public const string ClusterSecret = TestNodes.ClusterSecret;

    /// <summary>The secret with which clients authenticate when they ask nodes for gateways.</summary>
    public const string ClientSecret = "a secret of clients that are only tests";

    public SiloProcessClusterOptions Options => options;

    /// <summary>Owns the silos, servers and commands, and has the folder with their logs.</summary>
    public TestScope Scope { get; } = new("nodes");

    /// <summary>The silos, in the order of their slots.</summary>
    public IReadOnlyList<SiloProcess> Silos => _silos;

    /// <summary>The replicas that settings and commands name. Empty on a <see cref="PostgresTestCluster"/>.</summary>
    public List<TestReplica> Members { get; } = [];

    /// <summary>How long a silo may take to become ready.</summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromMinutes(3);

    /// <summary>The addresses for Orleans clients, in the order of the silos.</summary>
    public IReadOnlyList<IPEndPoint> Gateways => [.. Silos.Select(static silo => silo.Gateway)];

    /// <summary>The addresses of the HTTP APIs, in the order of the silos.</summary>
    public IReadOnlyList<Uri> HttpUrls => [.. Silos.Select(silo => silo.HttpUrl!)];

    /// <summary>The database with the membership tables. Not used if the membership table is in registers.</summary>
    public string MembershipConnectionString { get; private set; } = "";

    /// <summary>The addresses of the nodes, in the order of the slots. Empty if the registers are in servers.</summary>
    public IReadOnlyList<Uri> Nodes => [.. Members.OfType<NodeReplica>().Select(static node => node.Location)];

    internal Action<IClientBuilder> ConfigureClient => options.ConfigureClient;

    /// <summary>Starts silos that store the registers in PostgreSQL, and waits until all are ready.</summary>
    /// <param name="postgres">The databases of the slots. The caller must dispose them.</param>
    /// <param name="options">Null for the defaults.</param>
    public static Task<SiloProcessCluster> StartAsync(
        PostgresTestCluster postgres, SiloProcessClusterOptions? options = null)
    {
        var cluster = new SiloProcessCluster(options ?? new()); // Made here, its scope sees the test fail.
        return cluster.UnlessFailedAsync(cluster.StartOnAsync(postgres));
    }

    /// <summary>
    /// Starts silos that store the registers in their own files. Initialises the cluster over the network, and waits
    /// until all silos are ready.
    /// </summary>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="slots">The number of slots. The first silos are their nodes.</param>
    public static Task<SiloProcessCluster> StartNodesAsync(
        SiloProcessClusterOptions? options = null, int slots = 3)
    {
        var cluster = new SiloProcessCluster((options ?? new()) with { Replicas = slots });
        return cluster.UnlessFailedAsync(
            cluster.StartAsync(options?.Program is null ? null : cluster.InitializeWithProgramAsync));
    }

    /// <summary>Starts the silos, prepared unless they are, initialises the cluster, and waits for them.</summary>
    /// <param name="initialize">Null for <see cref="InitializeAsync"/>.</param>
    public async Task StartAsync(Func<Task>? initialize = null)
    {
        await (Silos.Count == 0 ? PrepareAsync() : Task.CompletedTask);
        _silos.ForEach(options.IsSupervised ? static silo => silo.Release() : static silo => silo.Start());
        Task[] both = [WaitUntilReadyAsync(Silos), (initialize ?? InitializeAsync)()];
        await await Task.WhenAny(both); // If one fails, the other would wait for minutes.
        await Task.WhenAll(both);
    }

    /// <summary>Makes a cluster of the members.</summary>
    public Task InitializeAsync() => Members is [] ? Task.CompletedTask
        : options.Store == ReplicaKind.Embedded ? TestNodes.InitializeAsync(Nodes)
        : options.Store == ReplicaKind.Mixed ? InitializeWithProgramAsync()
        : RunCommandAsync("init");

    /// <summary>Initialises the cluster with the program of its silos.</summary>
    public async Task InitializeWithProgramAsync()
    {
        await using var init = StartInit();
        if (await init.WaitForExitAsync() != 0)
        {
            throw new InvalidOperationException($"The cluster was not initialised: {init.ReadLog()}");
        }
    }

    public Task WaitUntilReadyAsync(IEnumerable<SiloProcess> silos) =>
        Task.WhenAll(silos.Select(silo => silo.WaitUntilReadyAsync(StartTimeout)));

    /// <summary>Kills all silos and removes their logs, unless the test has failed.</summary>
    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Scope.DisposeAsync();
    }

    /// <summary>
    /// Starts all silos that have ended. Waits until every silo sees all silos as active, all slots serve, and the
    /// acceptors of each slot are on the silo of this slot.
    /// </summary>
    /// <exception cref="InvalidOperationException">This took too long. The message says what is wrong.</exception>
    public async Task HealAsync()
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            // A silo may also end while we wait, because it learns that the others have declared it dead.
            foreach (var silo in Silos.Where(silo => silo.Id is null))
            {
                silo.Start();
            }

            var problem = await FindProblemAsync();
            if (problem is null)
            {
                return;
            }

            if (Stopwatch.GetElapsedTime(began) > TimeSpan.FromSeconds(240))
            {
                throw new InvalidOperationException($"The cluster does not recover: {problem}");
            }

            await Task.Delay(100);
        }
    }

    /// <summary>
    /// Returns a problem that a silo reports; null if there is none. First waits up to 30 seconds for the problem to
    /// pass. It uses the same clients during this time, because it is expensive to create them.
    /// </summary>
    private async Task<string?> FindProblemAsync()
    {
        try
        {
            await Task.WhenAll(Silos.Select(silo => silo.WaitUntilReadyAsync()));
            await using var clients = await SiloClients.OfEachAsync(this, [.. Enumerable.Range(0, Silos.Count)]);
            foreach (var client in clients.Clients)
            {
                var began = Stopwatch.GetTimestamp();
                var status = await client.StatusAsync().WaitAsync(TimeSpan.FromSeconds(5));
                while (!IsWhole(status, Silos.Count))
                {
                    if (Silos.Any(silo => silo.Id is null)
                        || Stopwatch.GetElapsedTime(began) > TimeSpan.FromSeconds(30))
                    {
                        return Describe(status);
                    }

                    await Task.Delay(100);
                    status = await client.StatusAsync().WaitAsync(TimeSpan.FromSeconds(5));
                }
            }

            return null;
        }
#pragma warning disable CA1031 // Silos that start or end can cause any exception. The caller tries again.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return failure.Message;
        }
    }

    /// <summary>Formats a status for messages.</summary>
    public static string Describe(ServiceStatus status) => string.Join(
        "; ",
        status.Silos.Select(silo => $"{silo.Name} {silo.Address} {silo.State}")
            .Concat(status.Slots.Select(slot => $"slot {slot.Slot}: {slot.Problem ?? "serves"} at {Place(slot)}")));

    private static string Place(SlotStatusInfo slot) =>
        string.Join(", ", slot.Acceptors.Select(acceptor => $"{acceptor.Silo}{(acceptor.AtHome ? " (home)" : "")}"));

    private static bool IsWhole(ServiceStatus status, int silos) =>
        status.Silos.Count(silo => silo.State == "Active") == silos
        && status.Slots.All(slot =>
            slot.Serves && (slot.Slot >= silos || slot.Acceptors.All(acceptor => acceptor is { AtHome: true })));

    /// <summary>Returns the names of a silo, and free ports for it.</summary>
    /// <param name="number">The number of the silo.</param>
    /// <param name="scope">Lends the ports. Without one, they stay taken until the process ends.</param>
    public static Dictionary<string, string> CommonSettings(int number, TestScope? scope = null)
    {
        Func<int> nextPort = scope is null ? FreePorts.Next : scope.NextPort;
        return CampaignDefaults.Drop(
            new()
            {
                ["Silo:SiloPort"] = Text(nextPort()),
                ["Silo:GatewayPort"] = Text(nextPort()),
                ["Silo:HttpUrl"] = $"http://127.0.0.1:{nextPort()}",
                ["Silo:ClusterId"] = ClusterId,
                ["Silo:ServiceId"] = ClusterId,
                ["Silo:Name"] = $"silo-{number}",
                ["Silo:DrainTime"] = "00:00:00",
            },
            "Silo:DrainTime");
    }

    private async Task StartOnAsync(PostgresTestCluster postgres)
    {
        MembershipConnectionString = options.MembershipConnectionString
            ?? $"{postgres.ConnectionStrings[0]};Database=membership_{Guid.NewGuid():n}";
        var settings = postgres.ConnectionStrings.Index()
            .ToDictionary(static slot => $"CasPaxos:Slots:{slot.Index}:ConnectionString", static slot => slot.Item);
        settings["Silo:Clustering"] = nameof(ClusteringKind.CasPaxos);
        settings["CasPaxos:ClusterSecrets:0"] = ClusterSecret;
        if (!options.MembershipInRegisters)
        {
            await ClusteringTables.ApplyAsync(MembershipConnectionString, CancellationToken.None);
            settings["Silo:Clustering"] = nameof(ClusteringKind.AdoNet);
            settings["Silo:ClusteringConnectionString"] = MembershipConnectionString;
        }

        for (var number = 0; number < options.Silos; number++)
        {
            Apply(AddSilo(), settings);
            var hasSlot = number < postgres.ConnectionStrings.Count;
            Configure(Silos[number], hasSlot ? [("CasPaxos:Slot", Text(number))] : []);
        }

        await StartAsync();
    }

    private async Task<SiloProcessCluster> UnlessFailedAsync(Task start)
    {
        try
        {
            await start;
            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
