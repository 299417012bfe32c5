using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// An Orleans cluster whose membership, grain states, reminders and directory are in its own registers. Its stores and
/// silos come and go. The settings of a silo name the members at its first start, and are never corrected.
/// </summary>
internal sealed class MemberCluster(ReplicaKind kind, SiloNetwork? network) : SiloProcessCluster(
    new() { Store = kind, Network = network, HasProxies = true, Program = MixedSilo.Program, Settings = Common })
{
    /// <summary>The most silos that a run starts.</summary>
    public const int SilosMax = 32;

    /// <summary>The token of clients and operators.</summary>
    public const string Token = "a-token-of-clients-that-are-only-tests";

    private static readonly Dictionary<string, string> Common = CampaignDefaults.Drop(
        new()
        {
            ["Logging:Console:FormatterName"] = "simple",
            ["Logging:Console:FormatterOptions:TimestampFormat"] = "HH:mm:ss.fff ",
            ["Silo:ProbeTimeout"] = "00:00:02",
            ["CasPaxos:Cluster:GrainDirectory"] = "Registers",
            ["CasPaxos:Access:0:Name"] = "campaign",
            ["CasPaxos:Access:0:Token"] = Token,
            ["CasPaxos:Access:0:Rights"] = "Write, Admin",
        },
        "Silo:ProbeTimeout", "CasPaxos:Cluster:GrainDirectory");

    private readonly List<TestReplica> _storages = [];
    private readonly List<DatabaseReplica> _databases = [];
    private int _storagesUsed;

    /// <summary>Two silos without a slot. They host the grains of the application, and serve its clients.</summary>
    public IReadOnlyList<SiloProcess> Front { get; private set; } = [];

    private bool HasOnlyDatabases => Options.Store is ReplicaKind.Postgres or ReplicaKind.AdoNet;

    /// <summary>Starts three stores and the silos. Three inits race, and exactly one must succeed (T-M5).</summary>
    /// <param name="spareStorages">How many grain storages will join. Silos must know them from their start.</param>
    public async Task CreateAsync(int spareStorages)
    {
        while (Options.Store == ReplicaKind.Mixed && _storages.Count <= spareStorages)
        {
            _storages.Add(await AddStorageAsync());
        }

        var hasOnlyNodes = Options.Store == ReplicaKind.Embedded;
        Members.Add(HasOnlyDatabases ? await NewDatabaseAsync() : AddNode());
        Members.Add(hasOnlyNodes ? AddNode() : await NewDatabaseAsync());
        Members.Add(hasOnlyNodes ? AddNode() : await NewStoreAsync(_storages.FirstOrDefault()));
        await Task.WhenAll(Members.OfType<NodeReplica>().Select(JoinAsync));
        var exitCodes = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => StartInit().WaitForExitAsync()));
        Expect.That(exitCodes.Count(code => code == 0) == 1, $"three inits ended with {string.Join(", ", exitCodes)}");
        await StartFrontAsync();
    }

    /// <summary>Starts an empty store. In a mix, nodes and databases take each other's places.</summary>
    public async Task<TestReplica> NewStoreAsync(TestReplica? replaced = null) =>
        replaced is StorageReplica ? _storages[_storagesUsed++]
        : HasOnlyDatabases || (Options.Store == ReplicaKind.Mixed && replaced is NodeReplica) ? await NewDatabaseAsync()
        : await JoinAsync(AddNode());

    /// <summary>Starts a silo without a slot, and waits until it is ready.</summary>
    public async Task<SiloProcess> StartSiloAsync(IEnumerable<TestReplica> seeds, params (string, string)[] settings)
    {
        var silo = AddSilo();
        Introduce(silo, SeedsFor(seeds), namesSlots: true);
        silo.Set(settings.ToDictionary());
        await silo.RestartAsync();
        return silo;
    }

    /// <summary>Kills all silos and stores, and starts the current members and new silos.</summary>
    public async Task RestartAsync()
    {
        await Task.WhenAll(Silos.Select(silo => silo.KillAsync()));
        await Task.WhenAll(Members.Select(member => member.HurtAsync(ReplicaHarm.Killed)));
        await Task.WhenAll(Members.Select(member => member.HealAsync(ReplicaHarm.Killed)));
        await StartFrontAsync();
    }

    /// <summary>Starts <c>caspaxos cluster</c> on the members and a further store.</summary>
    public SiloProcess StartChange(string arguments, TestReplica also) =>
        StartCommand($"cluster {arguments}", Members.Append(also).Select(static store => store.Seed));

    private async Task StartFrontAsync()
    {
        Front = await Task.WhenAll(
            Enumerable.Range(0, 2).Select(_ => StartSiloAsync(Members, (MixedSilo.HostsGrains, "true"))));
        await Task.WhenAll(Members.Select(member => member.WaitUntilReadyAsync()));
    }

    /// <summary>Each round of three begins with the next product, so that they take each other's places.</summary>
    private async Task<TestReplica> NewDatabaseAsync()
    {
        _databases.Add(await AddDatabaseAsync((_databases.Count + (_databases.Count / 3)) % 3));
        return _databases[^1];
    }

    private async Task<TestReplica> JoinAsync(NodeReplica node)
    {
        Introduce(node.Silo, SeedsFor(Members.Union([node])), namesSlots: true);
        await node.StartAsync();
        return node;
    }

    /// <summary>Adds the grain storages that will join, and for each driver a login that opens later ones.</summary>
    private List<TestReplica> SeedsFor(IEnumerable<TestReplica> seeds) =>
    [
        .. seeds.Union(_storages.Skip(_storagesUsed - 1)),
        .. Enumerable.Reverse(_databases).ExceptBy(seeds.OfType<DatabaseReplica>().Select(IsPostgres), IsPostgres),
    ];

    private static bool IsPostgres(DatabaseReplica database) => database.Product == DatabaseProduct.Postgres;
}
