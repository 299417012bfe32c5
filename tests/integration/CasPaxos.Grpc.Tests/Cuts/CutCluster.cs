using System.Net;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Grpc.Serving;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;

namespace CasPaxos.Grpc.Tests.Cuts;

/// <summary>
/// Real stores: a node with its file for each letter n, and a database for each letter p. The databases share a server,
/// and each is behind a proxy of its own.
/// </summary>
internal sealed class CutCluster : IAsyncDisposable
{
    /// <summary>The slot of the node that may join.</summary>
    public const int Spare = 3;

    private static readonly PeerOptions Peers = TestCluster.Patient with { AllowSharedServer = true };

    private static readonly PostgresAcceptorOptions Databases = new()
    {
        AllowSharedServer = true,
        StatementTimeout = TimeSpan.FromSeconds(30),
        ConnectTimeout = TimeSpan.FromSeconds(30),
    };

    private readonly TemporaryFolder _folder = new("caspaxos-cut-");
    private readonly Dictionary<int, TcpProxy> _proxies = [];
    private readonly Dictionary<int, (SharedStore Store, HostedSlot Slot, AcceptorServer Server)> _nodes = [];
    private readonly List<OpenedCluster> _opened = [];
    private readonly int[] _ports = [FreePorts.Next(), FreePorts.Next(), FreePorts.Next(), FreePorts.Next()];
    private readonly string _kinds;
    private readonly long _savedBytesMax;

    private CutCluster(string kinds, long savedBytesMax) => (_kinds, _savedBytesMax) = (kinds, savedBytesMax);

    /// <summary>The node whose reads count as slow from its next start on.</summary>
    public int? ColdSlot { get; set; }

    public PostgresServer? Server { get; private set; }

    public RegisterClient Client { get; private set; } = null!;

    /// <summary>The files of the snapshots that the nodes have.</summary>
    public string[] SavedFiles => Directory.GetFiles(_folder.PathOf(), "*.saved-*", SearchOption.AllDirectories);

    private TimeSpan RollAfter { get; init; }

    /// <summary>Without a <paramref name="rollAfter"/>, the snapshots of databases keep their transactions.</summary>
    public static async Task<CutCluster> StartAsync(
        string kinds, long savedBytesMax = long.MaxValue, TimeSpan? rollAfter = null)
    {
        Skip.For(kinds != "nnn" ? PostgresBinaries.SkipReason : null);
        var cluster = new CutCluster(kinds, savedBytesMax) { RollAfter = rollAfter ?? Timeout.InfiniteTimeSpan };
        foreach (var (slot, _) in kinds.Index().Where(static one => one.Item == 'p'))
        {
            cluster.Server ??= await PostgresServer.StartAsync();
            await cluster.Server.CreateDatabaseAsync($"slot{slot}");
            cluster._proxies[slot] = new TcpProxy(cluster.Server.Port);
        }

        await ClusterSlots.InitializeAsync(
            [.. kinds.Select((kind, slot) => kind == 'n' ? cluster.FindOwn(slot) : cluster.Find(slot))],
            new ClusterInit(null, null, Resume: false, AllowSharedServer: true),
            default);
        for (var slot = 0; slot < kinds.Length; slot++)
        {
            await cluster.StartAsync(slot);
        }

        cluster.Client = await cluster.ConnectAsync();
        return cluster;
    }

    /// <summary>Returns the values of a cut as text.</summary>
    public static async Task<Dictionary<string, string>> ReadAsync(
        Cut cut, int limit, RegisterKey? after = null, Func<Task>? afterPage = null)
    {
        var values = new Dictionary<string, string>();
        do
        {
            var page = await cut.ReadAsync(after, limit, default);
            Assert.Empty(page.Unreadable);
            foreach (var register in page.Registers)
            {
                Assert.False(register.Key <= after);
                values.Add((after = register.Key).Value.Text, Encoding.UTF8.GetString(register.Value.Span));
            }

            after = page.Next;
            await (afterPage?.Invoke() ?? Task.CompletedTask);
        }
        while (after is not null);
        return values;
    }

    /// <summary>Opens the slots as another process would.</summary>
    /// <param name="login">A login of the server; null for its superuser.</param>
    public async Task<RegisterClient> ConnectAsync(string? login = null)
    {
        var cluster = await ClusterSlots.OpenAsync(
            [.. _kinds.Select((_, slot) => Find(slot, login))], static (_, _, _) => null, true, default);
        _opened.Add(cluster);
        return new RegisterClient(
            cluster.Configuration,
            [.. cluster.Slots.Select(static slot => slot.Acceptor)],
            new ChangeCatalog(32 * 1024 * 1024),
            new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });
    }

    /// <summary>Starts an empty node, and makes <see cref="Client"/> one that follows changes of the members.</summary>
    public async Task<Member> StartSpareAsync()
    {
        await StartAsync(Spare);
        var configuration = Client.Configuration;
        using var joining = new NewMember(Find(Spare), new SlotServers(true));
        var member = await joining.CheckAsync(configuration.ClusterId, default);
        await joining.PrepareAsync(configuration.ClusterId, member, default);
        var cluster = await ClusterSlots.OpenAsync([Find(0), Find(1)], (_, _, slot) => Find(slot), true, default);
        _opened.Add(cluster);
        Client = new RegisterClient(
            configuration,
            stripes: 1,
            (members, _) => [.. cluster.Open(members).Select(static slot => slot?.Acceptor)],
            static _ => 0,
            options: new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });
        return member;
    }

    /// <summary>Returns how far a running node has passed the journal of a peer.</summary>
    public async Task<long?> ReadPositionAsync(int slot, int peer)
    {
        var stores = Client.Configuration.Incarnations;
        var own = await _nodes[slot].Slot.FindAcceptorAsync(Wire.WireValues.ToWire(stores[slot]), default);
        return await ((IFollowingStore)IJournalSource.Of(own)!).ReadPositionAsync(stores[peer], default);
    }

    /// <summary>Lets a running node catch up, as its silo would.</summary>
    public async Task<CatchUp> FollowAsync(int slot, Action<int, long>? copied = null)
    {
        ISlotStore[] stores = [FindOwn(slot), .. Enumerable.Range(0, 3).Except([slot]).Select(other => Find(other))];
        var members = new OpenedMembers(new FoundStores(stores, (_, _, other) => Find(other)), new SlotServers(true));
        members.Know(await stores[0].ProbeAsync(default));
        _opened.Add(new OpenedCluster(members, Client.Configuration, []));
        var catchUp = new CatchUp(
            Client.Configuration, configuration => members.Open(configuration), TimeSpan.FromMilliseconds(100))
        {
            Copied = copied,
        };
        catchUp.Start();
        return catchUp;
    }

    /// <summary>
    /// Does work whose writes a slot misses for certain. If it is only stopped and started again, a late request may
    /// still reach it.
    /// </summary>
    public async Task WithoutAsync(int missing, Func<Task> work)
    {
        var usual = Client;
        Client = new RegisterClient(
            usual.Configuration,
            [.. _kinds.Select(IAcceptor (_, slot) => slot == missing ? new MissingAcceptor("away") : AcceptorOf(slot))],
            new ChangeCatalog(32 * 1024 * 1024),
            new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) });
        await work();
        Client = usual;
    }

    public async Task ApplyAsync(string key, Change change) =>
        Assert.IsType<Outcome.Applied>(await Client.ExecuteAnyAsync(new(key), change, timeout: null, default));

    public Task PutAsync(string key, string value) => ApplyAsync(key, new Change.Put(Encoding.UTF8.GetBytes(value)));

    /// <summary>Writes registers between "a" and "z", and returns them.</summary>
    public async Task<Dictionary<string, string>> FillAsync(int count)
    {
        var values = Enumerable.Range(0, count).ToDictionary(static i => $"m/{i:0000}", static i => $"first {i}");
        foreach (var batch in values.Chunk(1000))
        {
            await Task.WhenAll(batch.Select(one => PutAsync(one.Key, one.Value)));
        }

        return values;
    }

    public Task SetChangeLogsAsync(bool isWanted) => Task.WhenAll(_proxies.Keys.Select(slot =>
        ((IChangeLogStore)Find(slot)).ResetChangeLogAsync(Client.Configuration.Incarnations[slot], isWanted, default)));

    public string FolderOf(int slot) => _folder.PathOf($"{slot}");

    public IAcceptor AcceptorOf(int slot) =>
        Client.Configurations.Stripes[0].Find(Client.Configuration, slot)!.Acceptor;

    public ISnapshotStore SnapshotsOf(int slot) => ((ISnapshotSource)AcceptorOf(slot)).Snapshots!;

    /// <summary>Returns the accepted ballot of each key at a slot.</summary>
    public async Task<Dictionary<string, Ballot>> BallotsAsync(int slot, string prefix = "")
    {
        var ballots = new Dictionary<string, Ballot>();
        for (ScanPage? page = null; page is not { Complete: true };)
        {
            var request = new ScanRequest(Client.Configuration.Epoch, prefix, page?.Rows[^1].Key, Limit: 1_000);
            page = await AcceptorOf(slot).ScanAsync(request, default);
            page.Rows.ToList().ForEach(row => ballots[row.Key.Text] = row.AcceptedBallot);
        }

        return ballots;
    }

    public async Task StartAsync(int slot)
    {
        if (_proxies.TryGetValue(slot, out var proxy))
        {
            proxy.Mode = ProxyMode.Pass;
            return;
        }

        ISlotStore[] stores = [FindOwn(slot), .. Enumerable.Range(0, 3).Except([slot]).Select(other => Find(other))];
        var members = new OpenedMembers(new FoundStores(stores, (_, _, other) => Find(other)), new SlotServers(true));
        var hosted = new HostedSlot(stores[0], members);
        var options = new AcceptorServerOptions
        {
            Listen = new IPEndPoint(IPAddress.Loopback, _ports[slot]),
            Security = Peers.Security,
            FrameBytesMax = 64 * 1024 * 1024, // More than the clients accept.
        };
        var server = new AcceptorServer(hosted, options, NullLoggerFactory.Instance);
        _nodes.Add(slot, (SharedStore.Rent(OptionsOf(slot)), hosted, server));
        await server.StartAsync();
    }

    /// <summary>Stops a node, or ends all sessions of a database.</summary>
    public async Task StopAsync(int slot)
    {
        if (_proxies.TryGetValue(slot, out var proxy))
        {
            proxy.Mode = ProxyMode.Refuse;
            proxy.CutAll();
        }
        else if (_nodes.Remove(slot, out var node))
        {
            await node.Server.StopAsync();
            await node.Server.DisposeAsync();
            await node.Slot.DisposeAsync();
            await node.Store.ReleaseAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _opened.ForEach(static cluster => cluster.Dispose());
        foreach (var slot in _nodes.Keys.ToList())
        {
            await StopAsync(slot);
        }

        foreach (var part in _proxies.Values.Append<IAsyncDisposable?>(Server))
        {
            await (part?.DisposeAsync() ?? ValueTask.CompletedTask);
        }

        _folder.Dispose();
    }

    public SqliteAcceptorOptions OptionsOf(int slot) => new()
    {
        Path = _folder.PathOf($"{slot}", "registers.db"),
        AllowAnyFileSystem = true,
        AnswerTimeout = TimeSpan.FromSeconds(30),
        ReserveBytes = 0,
        GenerationBytes = 8 * 1024, // So that rows move into the table during a scan.
        SavedBytesMax = _savedBytesMax,
        IsCold = slot == ColdSlot ? true : null,
    };

    private SqliteSlotStore FindOwn(int slot) => new(OptionsOf(slot), slot, $"http://127.0.0.1:{_ports[slot]}");

    private ISlotStore Find(int slot, string? login = null)
    {
        if (!_proxies.TryGetValue(slot, out var proxy))
        {
            return new GrpcSlotStore(TestCluster.AddressOf(_ports[slot]), slot, Peers);
        }

        var settings = new NpgsqlConnectionStringBuilder(login ?? Server!.ConnectionString())
        {
            Port = proxy.Port,
            Database = $"slot{slot}",
        };
        return new PostgresSlotStore(
            new SlotDatabase(settings.ConnectionString), slot, Databases with { RollAfter = RollAfter });
    }
}
