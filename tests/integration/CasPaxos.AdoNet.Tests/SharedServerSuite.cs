using System.Data.Common;
using CasPaxos.Acceptors;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using MySqlConnector;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests;

/// <summary>A replica on a server whose settings, logins and pools belong to somebody else.</summary>
public abstract class SharedServerSuite(MariaDb shared) : IDisposable
{
    private readonly TestScope _scope = new();

    public void Dispose()
    {
        _scope.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task An_unsafe_setting_stops_a_running_replica_at_once_and_a_start_until_it_is_corrected()
    {
        var database = await shared.NewDatabaseAsync();
        await Replicas.InitializeAsync(database);
        var acceptor = (await _scope.OpenAsync(database)).AcceptorOf();
        await acceptor.AcceptAsync("a", B(1), "v");
        await shared.Server.ExecuteAsync("SET GLOBAL innodb_flush_log_at_trx_commit = 2");
        try
        {
            await Replicas.RefusalOfAsync(acceptor.AcceptAsync("a", B(2), "w"));
            var start = await Assert.ThrowsAsync<ClusterException>(() => _scope.OpenAsync(database));

            Assert.Contains("innodb_flush_log_at_trx_commit is 2", (await acceptor.StatusAsync(default)).Problem);
            Assert.Contains("Set it to 1.", start.Message);
            Assert.False(start.MayPass);
        }
        finally
        {
            await shared.Server.ExecuteAsync("SET GLOBAL innodb_flush_log_at_trx_commit = 1");
        }

        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task After_an_administrator_has_run_the_script_a_login_needs_only_to_change_rows()
    {
        var owner = await shared.NewDatabaseAsync();
        var (name, user) = (DatabaseServer.NameOf(owner), $"u{Guid.NewGuid():n}"[..20]);
        await shared.Server.ExecuteAsync(
            $"CREATE USER {user}@localhost IDENTIFIED BY 'p'; " +
            $"GRANT SELECT, INSERT, UPDATE, DELETE ON {name}.* TO {user}@localhost");
        var limited = $"{owner};User ID={user};Password=p";

        var refusal = await Assert.ThrowsAsync<ClusterException>(() => Replicas.InitializeAsync(limited));
        await shared.Server.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "mysql", "schema.sql")), name);
        await Replicas.InitializeAsync(limited);

        Assert.Contains("sql/mysql/schema.sql", refusal.Message);
        Assert.True((await (await _scope.OpenAsync(limited)).AcceptorOf().StatusAsync(default)).Serves);
    }

    [Theory]
    [InlineData("")]
    [InlineData(";NoBackslashEscapes=true")]
    public async Task Connections_return_to_the_pool_of_the_application_as_they_were(string setting)
    {
        const string Session = "SELECT CONCAT_WS(' ', @@sql_mode, @@wait_timeout, @@innodb_lock_wait_timeout)";
        var database = await shared.NewDatabaseAsync();
        await Replicas.InitializeAsync(database);
        var source = _scope.AddServer(new MySqlDataSource(
            $"{ConnectionInvariant.Split(database).Remainder};ConnectionReset=false;MaximumPoolSize=3{setting}"));
        var usual = await shared.Server.QueryAsync(Session);

        using (var cluster = await _scope.OpenAsync(DatabaseStores.Of(source, invariant: null, 0, Replicas.Limits)))
        {
            await cluster.AcceptorOf().AcceptAsync(@"a\'", B(1), @"\'\");
            AssertEqual(new AcceptorReply.Report(B(1), Bytes(@"\'\")), await cluster.AcceptorOf().ReadAsync(@"a\'"));
        }

        for (var i = 0; i < 3; i++)
        {
            await using DbCommand command = _scope.AddClient(await source.OpenConnectionAsync()).CreateCommand();
            command.CommandText = Session;
            Assert.Equal(usual, await command.ExecuteScalarAsync());
        }
    }

    [Fact]
    public async Task Two_replicas_on_one_server_are_refused()
    {
        var stores = Replicas.StoresOf(await shared.NewDatabaseAsync(), await shared.NewDatabaseAsync());

        var refusal = await Assert.ThrowsAsync<ClusterException>(
            () => ClusterSlots.InitializeAsync(stores, new(null, null, false, AllowSharedServer: false), default));

        Assert.Contains("server", refusal.Message);
    }

    [Fact]
    public async Task A_connection_string_without_its_invariant_is_told_so()
    {
        var forgetful = $"Server=127.0.0.1;Port={shared.Server.Port};Database=shop;User ID=shop";

        var facts = await Replicas.StoresOf(forgetful)[0].ProbeAsync(default);

        Assert.Contains("begin the connection string with 'Invariant=MySql.Data.MySqlConnector;'", facts.Problem);
        Assert.True(facts.IsRefusing); // So an init does not wait for it.
    }
}

public sealed class SharedMariaDb(OwnMariaDb server) : SharedServerSuite(server), IClassFixture<OwnMariaDb>;

[Trait("Category", "Slow")]
public sealed class SharedMySql(OwnMySql84 server) : SharedServerSuite(server), IClassFixture<OwnMySql84>;
