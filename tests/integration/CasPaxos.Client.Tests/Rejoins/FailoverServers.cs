using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Client.Tests;

/// <summary>
/// A cluster on three servers, and a fourth that takes their copies. Each replica's address is a proxy, which a
/// failover points at another server. Open connections stay. Silos have no more rights than the manual names.
/// </summary>
internal sealed class FailoverServers(TestScope scope, DatabaseAdmin[] servers) : IAsyncDisposable
{
    public const string Database = "shop";

    private const string Login = "silo";
    private const string Password = "secret";

    private readonly TcpProxy[] _addresses = [.. servers[..3].Select(one => scope.AddServer(new TcpProxy(one.Port)))];
    private OpenedCluster _opened = null!;
    private string _settings = "";

    /// <summary>The server at the address of a replica. Number 3 is the one without an address.</summary>
    public DatabaseAdmin this[int slot] => servers[slot];

    /// <summary>A client in the test's process. It runs no jobs.</summary>
    public RegisterClient Client { get; private set; } = null!;

    /// <summary>The options that let a command find the cluster.</summary>
    public string[] Direct => [.. Enumerable.Range(0, 3).SelectMany(slot => new[] { "--direct", OwnerOf(slot) })];

    /// <param name="product">The product of all servers.</param>
    /// <param name="isAurora">True to let the servers look like Aurora, which cannot show a promotion.</param>
    public static async Task<FailoverServers> StartAsync(DatabaseProduct product, bool isAurora = false)
    {
        Skip.For(DatabaseAdmin.SkipReasonOf(product));
        var scope = new TestScope();
        var cluster = new FailoverServers(scope, await Task.WhenAll(
            Enumerable.Range(0, 4).Select(async _ => scope.AddServer(await DatabaseAdmin.StartAsync(product)))));
        await cluster.InitializeAsync(isAurora);
        return cluster;
    }

    /// <summary>The silos' connection string for the address of a replica.</summary>
    public string AddressOf(int slot) => At(slot, ServerOf(slot)) + _settings;

    /// <summary>The silos' connection string for a server itself.</summary>
    public string ServerOf(int slot) => servers[slot].ConnectionString(Database, Login, Password);

    /// <summary>Starts a silo that is alone in its Orleans cluster, and so a caretaker.</summary>
    /// <param name="second">How it reaches replica 1; null for its address.</param>
    /// <param name="configure">Adds providers and options.</param>
    public async Task<IServiceProvider> StartSiloAsync(string? second = null, Action<ISiloBuilder>? configure = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(scope.NextPort(), scope.NextPort());
            foreach (var connection in new[] { AddressOf(0), second ?? AddressOf(1), AddressOf(2) })
            {
                silo.AddCasPaxos(options => options.Slots.Add(new() { ConnectionString = connection }));
            }

            configure?.Invoke(silo);
        });
        var host = scope.AddSilo(builder.Build(), static host => host.StopAsync());
        await host.StartAsync();
        return host.Services;
    }

    /// <summary>Returns the job of a silo, for a test that runs it by hand.</summary>
    public Rejoiner NewRejoiner(Action<int, long>? onFenced = null) =>
        new(Client, known => _opened.Open(known), _opened.Members.FindNew) { PageSize = 3, OnFenced = onFenced };

    public IRejoinTables TablesOf(int slot) =>
        ((IRejoinableStore)_opened.Open(Client.Configuration)[slot]!.Store!).OpenForRejoin();

    public IAcceptor AcceptorOf(int slot) => _opened.Open(Client.Configuration)[slot]!.Acceptor;

    /// <summary>Starts the fourth server from a copy of a replica's files, as a promoted standby.</summary>
    public async Task PromoteAsync(string copy)
    {
        File.Delete(Path.Combine(copy, "postmaster.pid")); // It names the primary, which still runs.
        await servers[3].ReplaceFilesAsync(copy);

        // Each MariaDB server counts its ids by itself, and a standby never has that of its primary.
        var standby = DatabaseStores.Of(ServerOf(3), 3, PatientOptions.Acceptors);
        do
        {
            await servers[3].PromoteAsync();
        }
        while ((await standby.ProbeAsync(default)).Identity!.Displaced is null);
    }

    /// <summary>Points an address at the fourth server. The former one keeps running, and is the fourth now.</summary>
    public void Switch(int slot)
    {
        (servers[slot], servers[3]) = (servers[3], servers[slot]);
        Point(slot, servers[slot].Port);
    }

    /// <summary>Points an address at any server.</summary>
    public void Point(int slot, int port) => _addresses[slot].TargetPort = port;

    public async Task<CliResult> SucceedAsync(params string[] arguments)
    {
        var result = await Cli.RunAsync([.. arguments, .. Direct]);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result;
    }

    public Task PutAsync(string key, string value) =>
        ApplyAsync(() => Client.PutAsync(new RegisterKey(key), System.Text.Encoding.UTF8.GetBytes(value)));

    /// <summary>Deletes a register, and erases it from all replicas.</summary>
    public async Task EraseAsync(string key)
    {
        await ApplyAsync(() => Client.ExecuteAsync(new RegisterKey(key), new Changes.Change.Delete(null)));
        await Eventually.HoldsAsync(async () =>
        {
            await Client.EraseDeletedAsync(key, TimeSpan.Zero);
            return (await Task.WhenAll(servers[..3].Select(one => one.CountRegistersAsync(Database, key)))).Sum() == 0;
        });
    }

    /// <summary>Returns the value; null if the register is absent.</summary>
    public async Task<string?> GetAsync(string key) =>
        await ApplyAsync(() => Client.GetAsync(new RegisterKey(key))) is { Exists: true } found
            ? System.Text.Encoding.UTF8.GetString(found.Payload.Span)
            : null;

    public Task<Reconfiguration.ConfigurationRecord> ReadRecordAsync() =>
        new MembershipChanges(Client, new()).ReadAsync(default);

    /// <summary>Waits until a replica serves with another incarnation.</summary>
    public Task RejoinedAsync(int slot, Guid former) => Eventually.ReachedAsync(
        async () =>
        {
            await Client.Configurations.ExchangeAsync(default);
            return Client.Configuration.Incarnations[slot] == former ? "no fence" : await ProblemOfAsync(slot);
        },
        static problem => problem is null);

    /// <summary>Returns why a replica does not serve; null if it does.</summary>
    public async Task<string?> ProblemOfAsync(int slot) =>
        (await _opened.Open(Client.Configuration)[slot]!.StatusAsync(default)).Problem;

    public ValueTask DisposeAsync() => scope.DisposeAsync();

    private static async Task<Snapshot> ApplyAsync(Func<Task<Outcome>> call) =>
        ((Outcome.Applied)await Eventually.ReachedAsync(call, static outcome => outcome is Outcome.Applied)).Current;

    private string OwnerOf(int slot) => At(slot, servers[slot].ConnectionString(Database)) + _settings;

    private string At(int slot, string connection) => connection.Replace(
        $"Port={servers[slot].Port}", $"Port={_addresses[slot].Port}", StringComparison.Ordinal);

    private async Task InitializeAsync(bool isAurora)
    {
        _settings = isAurora ? ";SslMode=" + (servers[0] is PostgresAdmin ? "Disable" : "None") : "";
        foreach (var (server, address) in servers.Zip(_addresses))
        {
            await server.QueryAsync($"CREATE DATABASE {Database}");
            await server.CreateLoginAsync(Login, Password);
            await (isAurora ? Aurora.ImitateAsync(server, Database, address) : Task.CompletedTask);
        }

        await ClusterSlots.InitializeAsync(StoresOf(OwnerOf), new(null, null, false, false), default);
        await Task.WhenAll(servers[..3].Select(static one => one.SetSiloRightsAsync(Login, Database, granted: true)));
        _opened = await ClusterSlots.OpenAsync(StoresOf(AddressOf), DatabaseStores.Find, false, default);
        scope.AddClient(_opened);
        Client = new(
            _opened.Configuration,
            stripes: 1,
            (known, _) => [.. _opened.Open(known).Select(static IAcceptor? (slot) => slot?.Acceptor)],
            static _ => 0,
            options: PatientOptions.Client);

        static ISlotStore[] StoresOf(Func<int, string> connection) =>
            [.. Enumerable.Range(0, 3).Select(i => DatabaseStores.Of(connection(i), i, PatientOptions.Acceptors))];
    }
}
