using CasPaxos.Acceptors;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Orleans.Tests;

/// <summary>
/// A replica in ADO.NET grain storage does not serve from a database that lacks writes (rule 5, trap T-A12). No test
/// pauses after its last write, because that write must be noticed too.
/// </summary>
public abstract class StorageLostWritesSuite(string invariant) : IAsyncLifetime
{
    protected const string Lost = "lacks writes that it has confirmed";
    protected const string Moved = "on another server than before";

    private readonly CasPaxosOptions _options = StorageReplicas.Options();
    private StorageReplicas? _silo;

    protected List<string> Databases { get; } = [];

    private protected StorageReplicas Silo => _silo!;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _silo?.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_table_that_is_restored_in_the_running_server_refuses_and_the_original_may_return(bool restarts)
    {
        await BeginAsync();
        await RunAsync(1, "CREATE TABLE old AS SELECT * FROM OrleansStorage");
        await AcceptAsync(B(2), "new", 0, 1);
        await RunAsync(1, "CREATE TABLE original AS SELECT * FROM OrleansStorage");

        await RestoreAsync("old");
        await (restarts ? StartSiloAsync() : Task.CompletedTask);

        await Silo.RefusedAsync(1, Lost);
        Assert.Contains(Lost, (await Silo.Cluster.Slots[1].StatusAsync(default)).Problem, StringComparison.Ordinal);
        await RestoreAsync("original");
        await ReadsAsync(1, B(2), "new");
    }

    [Fact]
    public async Task A_silo_that_has_not_seen_the_lost_writes_learns_of_them_from_the_other_replicas()
    {
        await BeginAsync();
        Silo.Cluster.Dispose(); // Its marks stand still, so the copy has all that the idle silo can know.
        using var idle = await StorageReplicas.OpenAsync(invariant, Databases, _options, isFirst: false);
        await idle.AnswerAsync(1, ReadCall("a"));
        await RunAsync(1, "CREATE TABLE old AS SELECT * FROM OrleansStorage");
        await StartSiloAsync();
        await AcceptAsync(B(2), "new", 0, 1);
        Silo.Cluster.Dispose();

        await RestoreAsync("old");
        await Task.Delay(TimeSpan.FromSeconds(1.1)); // The answers of the other replicas expire.

        await idle.RefusedAsync(1, Lost);
    }

    [Fact]
    public async Task An_operator_who_accepts_the_loss_deletes_the_marks_while_no_silo_runs()
    {
        await BeginAsync();
        await RunAsync(1, "CREATE TABLE old AS SELECT * FROM OrleansStorage");
        await AcceptAsync(B(2), "new", 0, 1);
        await RestoreAsync("old");
        await Silo.RefusedAsync(1, Lost);
        Silo.Cluster.Dispose();

        await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => RunAsync(
            slot,
            "DELETE FROM OrleansStorage " +
            "WHERE GrainTypeString IN ('caspaxos.marks', 'caspaxos.heard', 'caspaxos.server') " +
            $"AND GrainIdExtensionString LIKE '%{_options.Slots[slot].Incarnation:N}%'")));
        await StartSiloAsync();

        await ReadsAsync(1, B(1), "old");
    }

    [Fact]
    public async Task Silos_that_write_at_once_refuse_nothing()
    {
        await BeginAsync();
        using var other = await StorageReplicas.OpenAsync(invariant, Databases, _options, isFirst: false);

        var replies = await Task.WhenAll(Enumerable.Range(0, 60).Select(
            i => (i % 2 == 0 ? Silo : other)[i % 3].AcceptAsync($"key/{i}", B(1), "v")));

        Assert.All(replies, reply => Assert.IsType<AcceptorReply.Accepted>(reply));
    }

    /// <summary>Starts the servers, and fills <see cref="Databases"/>.</summary>
    protected abstract Task StartServersAsync();

    protected abstract Task RunAsync(int slot, string sql);

    protected async Task BeginAsync()
    {
        await StartServersAsync();
        await StartSiloAsync();
        await AcceptAsync(B(1), "old", 0, 1, 2);
    }

    protected async Task StartSiloAsync()
    {
        _silo?.Dispose();
        _silo = await Eventually.ReachedAsync(TryOpenAsync, opened => opened is not null);
    }

    protected async Task AcceptAsync(Ballot ballot, string value, params int[] slots)
    {
        foreach (var slot in slots)
        {
            Assert.IsType<AcceptorReply.Accepted>(await Silo.AnswerAsync(slot, AcceptCall("a", ballot, value)));
        }
    }

    protected async Task ReadsAsync(int slot, Ballot ballot, string value) =>
        AssertEqual(new AcceptorReply.Report(ballot, Bytes(value)), await Silo.AnswerAsync(slot, ReadCall("a")));

    private async Task<StorageReplicas?> TryOpenAsync()
    {
        try
        {
            return await StorageReplicas.OpenAsync(invariant, Databases, _options, isFirst: _silo is null);
        }
        catch (SlotStoreException failure) when (failure.MayPass)
        {
            return null; // All silos of a test share their pools, whose connections may be those of a stopped server.
        }
    }

    private Task RestoreAsync(string table) => RunAsync(
        1, $"BEGIN; DELETE FROM OrleansStorage; INSERT INTO OrleansStorage SELECT * FROM {table}; COMMIT");
}

/// <summary>The suite on three PostgreSQL servers, with standbys.</summary>
public sealed class StorageLostWritesPostgresTests() : StorageLostWritesSuite("Npgsql")
{
    private PostgresServer[] _servers = [];

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task A_promoted_standby_that_lacks_the_last_write_refuses(bool restarts)
    {
        await BeginAsync();
        var standby = await _servers[1].BackUpAsync();
        await _servers[2].StopAsync();
        await AcceptAsync(B(2), "new", 0, 1);
        await (restarts ? Task.Run(Silo.Cluster.Dispose) : Task.CompletedTask);
        await _servers[0].StopAsync();
        await _servers[1].StopAsync();
        await _servers[2].RestartAsync();

        await PromoteAsync(standby);
        await (restarts ? StartSiloAsync() : Task.CompletedTask);

        // Only the stopped replica, and the silo that wrote, know what is missing.
        await Silo.RefusedAsync(1, restarts ? Moved : Lost);
        await _servers[0].RestartAsync();
        await Silo.RefusedAsync(1, Lost);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task A_promoted_standby_that_lacks_nothing_serves_when_all_replicas_or_an_operator_say_so(bool byHand)
    {
        await BeginAsync();
        await _servers[0].StopAsync();
        await _servers[1].StopAsync();

        await PromoteAsync(_servers[1].DataFolder);
        await Silo.RefusedAsync(1, Moved);
        var problem = (await Silo.Cluster.Slots[1].StatusAsync(default)).Problem!;
        await (byHand
            ? RunAsync(1, problem[problem.IndexOf("DELETE", StringComparison.Ordinal)..])
            : _servers[0].RestartAsync());

        await ReadsAsync(1, B(1), "old");
        await _servers[2].StopAsync();
        await _servers[0].RestartAsync();
        await AcceptAsync(B(2), "new", 1);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Two_of_three_serve_after_a_crash_of_all_servers_and_the_silo()
    {
        await BeginAsync();
        await Task.WhenAll(_servers.Select(server => server.KillAsync()));

        await Task.WhenAll(_servers[1].RestartAsync(), _servers[2].RestartAsync());
        await ReadsAsync(1, B(1), "old");
        await StartSiloAsync();

        await AcceptAsync(B(2), "new", 1, 2);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_replica_serves_beside_one_that_hangs_and_is_not_blamed_for_two()
    {
        await BeginAsync();

        await _servers[0].PauseAsync();
        await AcceptAsync(B(2), "new", 1, 2);
        await _servers[0].ResumeAsync();
        await Task.WhenAll(_servers[0].KillAsync(), _servers[2].KillAsync());

        Assert.Null((await Silo.Cluster.Slots[1].StatusAsync(default)).Problem);
    }

    protected override async Task StartServersAsync()
    {
        StorageServer.Need();
        _servers = await Task.WhenAll(Enumerable.Range(0, 3).Select(
            _ => PostgresServer.StartAsync(new PostgresServerOptions { InMemory = true })));
        Databases.AddRange(_servers.Select(server => server.ConnectionString()));
        await Task.WhenAll(Databases.Select(database => StorageServer.RunAsync(database, StorageServer.Script())));
    }

    protected override Task RunAsync(int slot, string sql) => _servers[slot].ExecuteAsync(sql);

    /// <summary>Starts a data folder as a standby at the address of the stopped server 1, and promotes it.</summary>
    private async Task PromoteAsync(string folder)
    {
        if (folder != _servers[1].DataFolder)
        {
            _servers[1].ReplaceData(folder);
        }

        // The file must belong to the server's user, and this one is not needed.
        var signal = Path.Combine(_servers[1].DataFolder, "standby.signal");
        File.Move(Path.Combine(_servers[1].DataFolder, "pg_ident.conf"), signal);
        await _servers[1].RestartAsync();
        await RunAsync(1, "SELECT pg_promote()");
    }
}

/// <summary>The suite on MariaDB. The replicas share one server.</summary>
[Collection(MariaDbFixture.Collection)]
[Trait("Category", "Slow")]
public sealed class StorageLostWritesMariaDbTests(MariaDbFixture shared)
    : StorageLostWritesSuite(MariaDbFixture.Invariant)
{
    [Fact]
    public async Task The_replicas_serve_after_a_crash_of_the_server()
    {
        await BeginAsync();

        await shared.Server!.RestartAsync();

        await ReadsAsync(1, B(1), "old");
    }

    [Fact]
    public async Task Replicas_on_a_server_with_another_id_do_not_vouch_for_each_other()
    {
        await BeginAsync();

        await RunAsync(1, "SET GLOBAL server_id = 77");

        foreach (var vouched in (int[])[0, 2])
        {
            await Silo.RefusedAsync(1, Moved);
            await Silo.RefusedAsync(vouched, Moved);
            var problem = (await Silo.Cluster.Slots[vouched].StatusAsync(default)).Problem!;
            await RunAsync(vouched, problem[problem.IndexOf("DELETE", StringComparison.Ordinal)..]);
        }

        await ReadsAsync(1, B(1), "old");
    }

    protected override async Task StartServersAsync()
    {
        for (var slot = 0; slot < 3; slot++)
        {
            Databases.Add(await shared.NewDatabaseAsync());
        }
    }

    protected override Task RunAsync(int slot, string sql) =>
        shared.Server!.ExecuteAsync(sql, new MySqlConnector.MySqlConnectionStringBuilder(Databases[slot]).Database);
}
