using System.Text;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// Three replicas in ADO.NET grain storage move into tables of their own, in the same databases, as
/// docs/runbooks/leave-grain-storage.md says.
/// </summary>
[Trait("Category", "Slow")]
public sealed class StorageWayOutTests : IAsyncLifetime
{
    private static readonly RegisterKey Counter = new("counter");

    private readonly Guid[] _incarnations = [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()];
    private readonly List<IAsyncDisposable> _servers = [];
    private readonly List<string> _databases = [];
    private readonly TestScope _scope = new();
    private string _invariant = "Npgsql";
    private TestCluster? _cluster;

    private IRegisterClient Registers => _cluster!.Client.GetRegisterClient();

    private TestSilo Silo => _cluster!.Silo;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
        _scope.Dispose();
    }

    [Fact]
    public async Task On_PostgreSQL_all_three_move_although_one_has_lost_its_table()
    {
        StorageServer.Need();
        var servers = await Task.WhenAll(Enumerable.Range(0, 3).Select(
            _ => PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true })));
        _servers.AddRange(servers);
        _databases.AddRange(servers.Select(server => server.ConnectionString()));
        await Task.WhenAll(_databases.Select(database => StorageServer.RunAsync(database, StorageServer.Script())));

        await MoveAsync(registers: 100, () => servers[0].ExecuteAsync("TRUNCATE OrleansStorage"));
    }

    [Theory]
    [InlineData(false, 1050)] // More than one step of a change.
    [InlineData(true, 100)]
    public async Task On_MariaDB_and_MySQL_all_three_move(bool isMySql, int registers)
    {
        var reason = isMySql ? MariaDbServer.MySqlSkipReason : MariaDbServer.SkipReason;
        Skip.For(reason);
        var server = await (isMySql ? MariaDbServer.StartMySqlAsync() : MariaDbServer.StartAsync());
        _servers.Add(server);
        _invariant = MariaDbServer.Invariant;
        for (var slot = 0; slot < 3; slot++)
        {
            _databases.Add(await server.CreateStorageAsync($"replica{slot}") + ";Maximum Pool Size=20");
        }

        await MoveAsync(registers, static () => Task.CompletedTask);
    }

    private static byte[] ValueOf(RegisterKey key) => Encoding.UTF8.GetBytes($"value of {key}");

    private async Task MoveAsync(int registers, Func<Task> harm)
    {
        using (var host = StorageSlotHost.Build(silo => Configure(silo, hasOld: true, hasNew: false)))
        {
            await host.Services.InitializeCasPaxosAsync();
        }

        await StartAsync(hasOld: true);
        var keys = Enumerable.Range(0, registers).Select(i => new RegisterKey($"data/{i:0000}")).ToList();
        await Parallel.ForEachAsync(
            keys,
            new ParallelOptions { MaxDegreeOfParallelism = 32 },
            async (key, stop) => await Eventually.ReachedAsync(
                () => Registers.PutAsync(key, ValueOf(key), cancellationToken: stop),
                outcome => outcome is Outcome.Applied));
        await harm();

        using var moved = new CancellationTokenSource();
        var counting = CountAsync(moved.Token);
        await ReplaceAllAsync();
        await moved.CancelAsync();
        var (applied, unknown) = await counting;
        await StartAsync(hasOld: false);

        var listed = await Registers.ListAllAsync(new ListQuery("data/") { WithValues = true }).ToListAsync();
        Assert.Equal(keys, listed.Select(register => register.Key));
        Assert.All(listed, register => Assert.Equal(ValueOf(register.Key), register.Value.ToArray()));
        var counted = Assert.IsType<Outcome.Applied>(await Registers.GetAsync(Counter)).Current.Payload;
        Assert.InRange(int.Parse(counted.Span), Math.Max(applied, 1), applied + unknown);
        var created = await Registers.ListAllAsync(new ListQuery("a/")).CountAsync();
        Assert.InRange(created, applied, applied + unknown);
        await Silo.GetRequiredService<CasPaxosAdmin>().BackupAsync(_scope.PathOf("backup"));
    }

    private async Task ReplaceAllAsync()
    {
        var members = Silo.GetRequiredService<IRegisterCluster>();
        var settings = Silo.GetRequiredService<Microsoft.Extensions.Options.IOptions<CasPaxosOptions>>().Value;
        for (var slot = 0; slot < 3; slot++)
        {
            await members.BeginAsync(new MemberChange(slot, settings.Slots[3 + slot].FindAddress(Silo, slot)));
            await Eventually.HoldsAsync(async () => (await members.ReadAsync()).Change is null);
        }
    }

    /// <summary>Counts, and creates a register for each number, behind the progress of a change.</summary>
    private async Task<(int Applied, int Unknown)> CountAsync(CancellationToken stop)
    {
        var (applied, unknown) = (0, 0);
        while (!stop.IsCancellationRequested)
        {
            Outcome[] both =
            [
                await Registers.IncrementAsync(Counter, 1, cancellationToken: default),
                await Registers.IncrementAsync(new($"a/{applied + unknown}"), 1, cancellationToken: default),
            ];
            _ = both.All(outcome => outcome is Outcome.Applied) ? applied++ : unknown++;
            await Task.Delay(50, CancellationToken.None);
        }

        return (applied, unknown);
    }

    private async Task StartAsync(bool hasOld)
    {
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _cluster = await StorageSlotHost.StartAsync(2, (silo, _) => Configure(silo, hasOld, hasNew: true));
    }

    private void Configure(ISiloBuilder silo, bool hasOld, bool hasNew)
    {
        List<CasPaxosSlotOptions> slots = [];
        foreach (var (slot, database) in _databases.Index().Where(_ => hasOld))
        {
            silo.AddCasPaxosAdoNetSlot(
                $"db{slot}", storage => (storage.Invariant, storage.ConnectionString) = (_invariant, database));
            slots.Add(new() { GrainStorage = $"db{slot}", Incarnation = _incarnations[slot] });
        }

        slots.AddRange(_databases.Where(_ => hasNew).Select(
            database => new CasPaxosSlotOptions { Invariant = _invariant, ConnectionString = database }));
        silo.AddCasPaxos(options =>
        {
            slots.ForEach(options.Slots.Add);
            options.AllowSharedServer = _servers.Count == 1;
            options.MemberChangeRest = TimeSpan.FromSeconds(5);
        });
    }
}
