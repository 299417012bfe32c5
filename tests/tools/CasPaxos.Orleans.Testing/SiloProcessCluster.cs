using System.Diagnostics;
using System.Globalization;
using System.Net;
using CasPaxos.Silo;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>Options of a <see cref="SiloProcessCluster"/>.</summary>
public sealed record SiloProcessClusterOptions
{
    /// <summary>
    /// The number of silos. Silo 0 belongs to slot 0, and so on. Silos without a slot of the same number belong to
    /// none. Default 3.
    /// </summary>
    public int Silos { get; init; } = 3;

    /// <summary>Settings of all silos. They replace the settings of the test harness.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    /// <summary>Returns settings of one silo, by its number. They replace all other settings.</summary>
    public Func<int, IReadOnlyDictionary<string, string>> SettingsOf { get; init; } =
        _ => new Dictionary<string, string>();

    /// <summary>Returns the command that starts a silo, by its number, for example in a network namespace.</summary>
    public Func<int, IReadOnlyList<string>> LauncherOf { get; init; } = _ => [];

    /// <summary>
    /// The program of the silos. Its commands are <c>run</c>, and <c>init</c> for slots that only this program knows.
    /// Null for the host in <c>silo</c>.
    /// </summary>
    public string? Program { get; init; }

    /// <summary>Returns the address of a node, by its number. Null for addresses on the loopback interface.</summary>
    public Func<int, Uri>? NodeAddressOf { get; init; }

    /// <summary>The database with the membership tables. Null for a new database on the server of slot 0.</summary>
    public string? MembershipConnectionString { get; init; }

    /// <summary>Configures the clients of these silos, for example with TLS.</summary>
    public Action<IClientBuilder> ConfigureClient { get; init; } = static _ => { };

    /// <summary>Stores the membership table in registers, and not in tables of a database. Default false.</summary>
    public bool MembershipInRegisters { get; init; }
}

/// <summary>
/// A cluster of silos, each in a process of its own. They store the registers in the servers of a <see
/// cref="PostgresTestCluster"/>, or in their own files.
/// </summary>
public sealed partial class SiloProcessCluster : IAsyncDisposable
{
    private readonly TestScope _scope;

    private SiloProcessCluster(
        TestScope scope, IReadOnlyList<SiloProcess> silos, IReadOnlyList<IPEndPoint> gateways, string membership)
    {
        _scope = scope;
        Silos = silos;
        Gateways = gateways;
        MembershipConnectionString = membership;
    }

    /// <summary>The Orleans cluster id and service id of all silos and clients.</summary>
    public const string ClusterId = "caspaxos-test";

    /// <summary>
    /// The secret with which silos authenticate to each other, unless the settings contain another one.
    /// </summary>
    public const string ClusterSecret = TestNodes.ClusterSecret;

    /// <summary>The secret with which clients authenticate when they ask nodes for gateways.</summary>
    public const string ClientSecret = "a secret of clients that are only tests";

    internal Action<IClientBuilder> ConfigureClient { get; private init; } = static _ => { };

    /// <summary>The silos, in the order of their slots.</summary>
    public IReadOnlyList<SiloProcess> Silos { get; }

    /// <summary>The addresses for Orleans clients, in the order of the silos.</summary>
    public IReadOnlyList<IPEndPoint> Gateways { get; }

    /// <summary>The addresses of the HTTP APIs, in the order of the silos.</summary>
    public IReadOnlyList<Uri> HttpUrls => [.. Silos.Select(silo => silo.HttpUrl!)];

    /// <summary>The database with the membership tables. Not used if the membership table is in registers.</summary>
    public string MembershipConnectionString { get; }

    /// <summary>The addresses of the nodes, in the order of the slots. Empty if the registers are in servers.</summary>
    public IReadOnlyList<Uri> Nodes { get; private init; } = [];

    /// <summary>Starts silos that store the registers in PostgreSQL, and waits until all are ready.</summary>
    /// <param name="postgres">The databases of the slots. The caller must dispose them.</param>
    /// <param name="options">Null for the defaults.</param>
    public static Task<SiloProcessCluster> StartAsync(
        PostgresTestCluster postgres, SiloProcessClusterOptions? options = null) =>
        StartAsync(new TestScope("silos"), postgres, options ?? new()); // Made here, the scope sees the test fail.

    private static async Task<SiloProcessCluster> StartAsync(
        TestScope scope, PostgresTestCluster postgres, SiloProcessClusterOptions options)
    {
        var membership = options.MembershipConnectionString
            ?? postgres.Servers[0].ConnectionString($"membership_{Guid.NewGuid():n}");
        if (!options.MembershipInRegisters)
        {
            await ClusteringTables.ApplyAsync(membership, CancellationToken.None);
        }

        var cluster = Start(
            scope, membership, [], options, number => SettingsOf(scope, postgres, options, membership, number));
        return await cluster.WhenReadyAsync(Task.CompletedTask);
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
        options ??= new SiloProcessClusterOptions();
        var scope = new TestScope("nodes");
        var addressOf = options.NodeAddressOf ?? (_ => new Uri($"http://127.0.0.1:{scope.NextPort()}"));
        Uri[] nodes = [.. Enumerable.Range(0, slots).Select(addressOf)];
        var cluster = Start(scope, "", nodes, options, number => NodeSettings(scope, nodes, options, number));
        return cluster.WhenReadyAsync(options.Program is { } program
            ? InitializeAsync(program, NodeSettings(scope, nodes, options, slots), scope)
            : TestNodes.InitializeAsync(nodes));
    }

    /// <summary>Initialises a cluster with the program of its silos, as an operator does.</summary>
    private static async Task InitializeAsync(
        string program, Dictionary<string, string> settings, TestScope scope)
    {
        await using var init = SiloProcess.Start(
            settings, scope.PathOf("init.log"), "init", program: program);
        if (await init.WaitForExitAsync() != 0)
        {
            throw new InvalidOperationException($"The cluster was not initialised: {init.ReadLog()}");
        }
    }

    /// <summary>Returns the folder with the store of a node.</summary>
    public string DataDirectoryOf(int slot) => DataDirectoryOf(_scope, slot);

    private static string DataDirectoryOf(TestScope scope, int slot) => scope.PathOf($"node-{slot}");

    private static SiloProcessCluster Start(
        TestScope scope,
        string membership,
        IReadOnlyList<Uri> nodes,
        SiloProcessClusterOptions options,
        Func<int, Dictionary<string, string>> settingsOf)
    {
        var settings = Enumerable.Range(0, options.Silos).Select(settingsOf).ToArray();
        var silos = settings
            .Select((each, number) => scope.AddSilo(SiloProcess.Start(
                each,
                scope.PathOf($"silo-{number}.log"),
                launcher: options.LauncherOf(number),
                program: options.Program)))
            .ToArray();
        return new SiloProcessCluster(scope, silos, [.. silos.Select(silo => silo.Gateway)], membership)
        {
            Nodes = nodes,
            ConfigureClient = options.ConfigureClient,
        };
    }

    private async Task<SiloProcessCluster> WhenReadyAsync(Task initialised)
    {
        try
        {
            await Task.WhenAll(Silos.Select(silo => silo.WaitUntilReadyAsync()));
            await initialised;
            return this;
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <summary>Kills all silos and removes their logs, unless the test has failed.</summary>
    public ValueTask DisposeAsync() => _scope.DisposeAsync();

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

    private static Dictionary<string, string> NodeSettings(
        TestScope scope, Uri[] nodes, SiloProcessClusterOptions options, int number)
    {
        var settings = CommonSettings(number, scope);
        var node = number < nodes.Length ? number : default(int?);
        foreach (var (name, value) in TestNodes.SettingsOf(nodes, node, DataDirectoryOf(scope, number)))
        {
            settings[name] = value;
        }

        settings["CasPaxos:Cluster:ClientSecrets:0"] = ClientSecret;
        return AddOptions(settings, options, number);
    }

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

    private static Dictionary<string, string> SettingsOf(
        TestScope scope, PostgresTestCluster postgres, SiloProcessClusterOptions options, string membership, int number)
    {
        var settings = CommonSettings(number, scope);
        settings["Silo:Clustering"] = nameof(ClusteringKind.CasPaxos);
        settings["CasPaxos:ClusterSecrets:0"] = ClusterSecret;
        if (!options.MembershipInRegisters)
        {
            settings["Silo:Clustering"] = nameof(ClusteringKind.AdoNet);
            settings["Silo:ClusteringConnectionString"] = membership;
        }

        for (var slot = 0; slot < postgres.ConnectionStrings.Count; slot++)
        {
            settings[$"CasPaxos:Slots:{slot}:ConnectionString"] = postgres.ConnectionStrings[slot];
        }

        if (number < postgres.ConnectionStrings.Count)
        {
            settings["CasPaxos:Slot"] = Text(number);
        }

        return AddOptions(settings, options, number);
    }

    private static Dictionary<string, string> AddOptions(
        Dictionary<string, string> settings, SiloProcessClusterOptions options, int number)
    {
        foreach (var (name, value) in options.Settings.Concat(options.SettingsOf(number)))
        {
            settings[name] = value;
        }

        return settings;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
