using System.Collections.Immutable;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The embedded stores of a cluster, all in this process and in one temporary folder.</summary>
internal sealed class TestStores : IAsyncDisposable
{
    private readonly SlotServers _servers = new(sharingAllowed: true);
    private readonly SqliteAcceptor?[] _acceptors;

    private TestStores(string folder, ImmutableArray<SqliteAcceptorOptions> options, Configuration configuration)
    {
        (Folder, Options, Configuration) = (folder, options, configuration);
        _acceptors = new SqliteAcceptor?[options.Length];
    }

    public string Folder { get; }

    public ImmutableArray<SqliteAcceptorOptions> Options { get; private set; }

    public Configuration Configuration { get; }

    public SqliteAcceptor this[int slot] =>
        _acceptors[slot] ?? throw new InvalidOperationException($"Slot {slot} is closed.");

    /// <summary>The acceptor of a cluster with one slot.</summary>
    public SqliteAcceptor Acceptor => this[0];

    /// <summary>
    /// Options for tests: a small store, long timeouts, and any file system. After every few commits, a generation of
    /// recent rows begins, so that each test also covers the rows in the table.
    /// </summary>
    public static SqliteAcceptorOptions OptionsFor(string path) => new()
    {
        Path = path,
        AllowAnyFileSystem = true,
        ReserveBytes = 0,
        GenerationBytes = 500,
        IsCold = false,
        Memory = new Storage.StoreMemory(64 << 20),
        AnswerTimeout = TimeSpan.FromSeconds(60),
    };

    /// <summary>A new folder for the files of one test.</summary>
    /// <param name="inMemory">True for a file system in memory, for tests that open stores thousands of times.</param>
    public static string NewFolder(bool inMemory = false) => inMemory
        ? MemoryFolder.Create("caspaxos-sqlite-").FullName
        : Directory.CreateTempSubdirectory("caspaxos-sqlite-").FullName;

    /// <summary>Initialises a cluster and opens it.</summary>
    /// <param name="slots">How many slots.</param>
    /// <param name="configure">Changes the options of each store.</param>
    /// <param name="inMemory">See <see cref="NewFolder"/>.</param>
    public static async Task<TestStores> CreateAsync(
        int slots = 1, Func<SqliteAcceptorOptions, SqliteAcceptorOptions>? configure = null, bool inMemory = false)
    {
        var folder = NewFolder(inMemory);
        ImmutableArray<SqliteAcceptorOptions> options =
        [
            .. Enumerable.Range(0, slots).Select(slot =>
            {
                var usual = OptionsFor(Path.Combine(folder, $"slot{slot}", "registers.db"));
                return configure?.Invoke(usual) ?? usual;
            }),
        ];
        var (configuration, _) = await ClusterSlots.InitializeAsync(
            Slots(options), new ClusterInit(null, null, Resume: false, AllowSharedServer: true), default);
        var stores = new TestStores(folder, options, configuration);
        stores.Open();
        return stores;
    }

    public static List<ISlotStore> Slots(IEnumerable<SqliteAcceptorOptions> options) =>
        [.. options.Select((one, slot) => new SqliteSlotStore(one, slot))];

    /// <summary>Opens the given slots, or all of them, at the same time.</summary>
    public void Open(params int[] slots)
    {
        foreach (var slot in OrAll(slots))
        {
            _acceptors[slot] = new SqliteAcceptor(Options[slot], Configuration, slot, _servers);
        }
    }

    /// <summary>Makes another acceptor object for a slot in this process.</summary>
    public SqliteAcceptor Another(int slot = 0) =>
        new(Options[slot], Configuration, slot, new SlotServers(sharingAllowed: true));

    /// <summary>Opens the store of a member that joins these slots.</summary>
    public SqliteAcceptor Join(SqliteAcceptorOptions options, Configuration joint) =>
        new(options, joint, Options.Length, _servers);

    /// <summary>Closes the given slots, or all of them.</summary>
    public async Task CloseAsync(params int[] slots)
    {
        foreach (var slot in OrAll(slots))
        {
            if (Interlocked.Exchange(ref _acceptors[slot], null) is { } acceptor)
            {
                await acceptor.DisposeAsync();
            }
        }
    }

    /// <summary>Closes all slots and opens them again.</summary>
    public async Task ReopenAsync(Func<SqliteAcceptorOptions, SqliteAcceptorOptions>? configure = null)
    {
        await CloseAsync();
        Options = configure is null ? Options : [.. Options.Select(configure)];
        Open();
    }

    public async ValueTask DisposeAsync()
    {
        await CloseAsync();
        Directory.Delete(Folder, recursive: true);
    }

    private IEnumerable<int> OrAll(int[] slots) => slots.Length > 0 ? slots : Enumerable.Range(0, Options.Length);
}
