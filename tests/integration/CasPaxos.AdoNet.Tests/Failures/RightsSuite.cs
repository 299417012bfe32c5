using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>An administrator changes logins and rights while the connections of a replica stay open.</summary>
public abstract class RightsSuite(FailingServers servers) : FailureSuite(servers)
{
    private const string Secret = "hunter2-and-more";
    private const string LockedOut = "New connections to its database fail";

    private readonly string _user = NewName();
    private string? _source;

    private bool IsPostgres => Admin is PostgresAdmin;

    [Fact]
    public async Task A_changed_password_is_a_warning_also_for_a_process_with_another_login()
    {
        var silo = await StartAsync();

        await Admin.SetPasswordAsync(_user, "second");

        Assert.Contains(Admin.WrongPassword, await WarningAsync(silo, LockedOut));
        await Eventually.HoldsAsync(async () =>
        {
            await StatusAsync(silo);
            using var command = await OpenAsync();
            return (await StatusAsync(command)).Warning?.Contains("refuses new connections of a silo") == true;
        });
        await AcceptAsync(silo, 2, "w", 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_changed_password_of_a_data_source_is_a_warning()
    {
        (await StartAsync()).Dispose();
        var source = Scope.AddServer(Admin.CreateDataSource(Database, _user, Secret));
        var silo = await Scope.OpenAsync(DatabaseStores.Of(source, invariant: null, slot: 0, Replicas.Limits));
        Assert.Null((await StatusAsync(silo)).Warning);

        await Admin.SetPasswordAsync(_user, "second");

        Assert.Contains(Admin.WrongPassword, await WarningAsync(silo, LockedOut));
    }

    [Fact]
    public async Task A_new_password_is_read_from_its_source_when_the_connections_are_lost()
    {
        var silo = await StartAsync();

        await Admin.SetPasswordAsync(_user, "second");
        _source = Login(_user, "second");
        await Admin.EndSessionsAsync(_user);

        await AcceptAsync(silo, 2, "w", 0);
    }

    [Fact]
    public async Task A_second_login_in_the_source_replaces_the_sessions_of_the_first()
    {
        var silo = await StartAsync();

        _source = $"{Login(await CreateLoginAsync(NewName()))};Database=elsewhere";

        await Eventually.HoldsAsync(async () =>
            await StatusAsync(silo) is { Serves: true, Warning: null } && await Admin.CountSessionsAsync(_user) == 0);
        await HasAsync(silo.Slots[0].Acceptor, 1, "v");
    }

    [Theory]
    [InlineData("Password=wrong")]
    [InlineData($"Nonsense={Secret}")]
    public async Task A_text_that_does_not_work_is_a_warning_and_the_former_one_stays(string mistake)
    {
        var silo = await StartAsync();

        _source = $"{Login(_user)};{mistake}";

        Assert.DoesNotContain(Secret, await WarningAsync(silo, "The former one stays in use"));
        await Admin.EndSessionsAsync(_user);
        await AcceptAsync(silo, 2, "w", 0);
    }

    /// <summary>These apply only to new sessions.</summary>
    [Fact]
    public async Task A_login_that_could_not_write_after_a_restart_is_a_warning()
    {
        var silo = await StartAsync();

        await Admin.QueryAsync(IsPostgres
            ? $"ALTER ROLE {_user} SET default_transaction_read_only = on"
            : $"REVOKE INSERT ON {Database}.* FROM {_user}@localhost");

        Assert.Matches("read_only|INSERT", await WarningAsync(silo, LockedOut));
    }

    [Fact]
    public async Task A_locked_login_is_a_warning()
    {
        var silo = await StartAsync();

        await Admin.QueryAsync(
            IsPostgres ? $"ALTER ROLE {_user} NOLOGIN" : $"ALTER USER {_user}@localhost ACCOUNT LOCK");

        await WarningAsync(silo, LockedOut);
    }

    [Fact]
    public async Task A_change_log_whose_owner_has_lost_a_right_is_named_until_it_is_turned_off()
    {
        await CreateDatabaseAsync();
        var owner = Login(await CreateOwnerAsync());
        var incarnation = (await Replicas.InitializeAsync(owner)).Incarnations[0];
        await ((IChangeLogStore)Replicas.StoresOf(owner)[0]).ResetChangeLogAsync(incarnation, isWanted: true, default);
        var silo = await Scope.OpenAsync(Login(await CreateLoginAsync(NewName())));
        await AcceptAsync(silo, 1, "v", 0);

        await Admin.QueryAsync(
            IsPostgres
                ? $"REVOKE INSERT ON caspaxos_log.change FROM {_user}"
                : $"REVOKE TRIGGER ON {Database}.* FROM {_user}@localhost",
            Database);

        await ProblemAsync(silo, "change log");
        if (!IsPostgres)
        {
            var log = DatabaseSnapshots.LogOf(silo.Slots[0].Acceptor)!;
            Assert.True(await log.LookAsync(epoch: 1, default) is { Exists: true, History: null });
        }

        await ((IChangeLogStore)Replicas.StoresOf(Owner)[0]).ResetChangeLogAsync(incarnation, isWanted: false, default);
        await Eventually.ReachedAsync(() => StatusAsync(silo), static status => status.Serves);
        await AcceptAsync(silo, 2, "w", 0);
    }

    /// <summary>Makes a replica, and opens it with the login of a silo, which has a source.</summary>
    private protected async Task<OpenedCluster> StartAsync()
    {
        await CreateDatabaseAsync();
        await Replicas.InitializeAsync(Owner);
        var store = OldestDrivers.Use(
            Login(await CreateLoginAsync(_user)), text => DatabaseStores.Of(text, 0, Replicas.Limits, () => _source));
        var silo = await Scope.OpenAsync(store);
        await AcceptAsync(silo, 1, "v", 0);
        return silo;
    }

    private static async Task<string> WarningAsync(OpenedCluster cluster, string text) =>
        (await Eventually.ReachedAsync(() => StatusAsync(cluster), status => status.Warning?.Contains(text) == true))
            .Warning!;

    private async Task<string> CreateLoginAsync(string user)
    {
        await Admin.CreateLoginAsync(user, Secret);
        await Admin.SetSiloRightsAsync(user, Database, granted: true);
        return user;
    }

    private async Task<string> CreateOwnerAsync()
    {
        await Admin.CreateLoginAsync(_user, Secret);
        await Admin.QueryAsync(IsPostgres
            ? $"ALTER ROLE {_user} CREATEROLE; ALTER DATABASE {Database} OWNER TO {_user}"
            : $"GRANT ALL ON {Database}.* TO {_user}@localhost; SET GLOBAL log_bin_trust_function_creators = 1");
        return _user;
    }

    private string Login(string user, string password = Secret) =>
        WithDriver(Admin.ConnectionString(Database, user, password));
}

public sealed class RightsOnPostgres(PostgresServers servers) : RightsSuite(servers), IClassFixture<PostgresServers>
{
    [Fact]
    public async Task A_revoked_function_is_named_with_its_grant()
    {
        var silo = await StartAsync();

        await Admin.QueryAsync("REVOKE EXECUTE ON FUNCTION caspaxos.accept_one FROM caspaxos_acceptor", Database);

        await ProblemAsync(silo, "GRANT EXECUTE ON FUNCTION caspaxos.accept_one TO caspaxos_acceptor");
    }

    /// <summary>The table of release 0.8 has no replica identity.</summary>
    [Theory]
    [InlineData("CREATE PUBLICATION everything FOR ALL TABLES")]
    [InlineData("CREATE PUBLICATION everything FOR ALL TABLES; ALTER TABLE caspaxos.probe REPLICA IDENTITY DEFAULT")]
    [InlineData("REVOKE EXECUTE ON FUNCTION caspaxos.prove_write FROM caspaxos_acceptor")]
    public async Task What_stops_only_the_test_write_leaves_the_replica_well_until_it_cannot_write(string change)
    {
        var silo = await StartAsync();

        await Admin.QueryAsync(change, Database);

        Assert.True(await StatusAsync(silo) is { Serves: true, Warning: null });
        await Admin.BreakTestWriteAsync(Database, broken: true);
        await Admin.QueryAsync(
            "CREATE TRIGGER fail BEFORE UPDATE ON caspaxos.opening EXECUTE FUNCTION fail()", Database);
        await ProblemAsync(silo, "No space left on device");
    }
}

public sealed class RightsOnMariaDb(MariaDbServers servers) : RightsSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class RightsOnMySql(MySqlServers84 servers) : RightsSuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class RightsOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : RightsSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
