using System.Data.Common;
using System.Transactions;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>The logins, the passwords and the pools belong to somebody else, who changes them.</summary>
public abstract class LoginSuite(FailingServers servers) : FailureSuite(servers)
{
    private const string Secret = "hunter2-and-more";

    private readonly string _user = NewName();

    [Fact]
    public async Task A_wrong_password_is_named_as_a_refusal_and_a_closed_port_is_not()
    {
        await StartAsync();

        var wrong = await Replicas.StoresOf(Login(_user, "wrong"))[0].ProbeAsync(default);
        var closed = await Replicas.StoresOf($"{Login(_user)};Port={Scope.NextPort()}")[0].ProbeAsync(default);

        Assert.Equal((true, false), (wrong.IsRefusing, closed.IsRefusing));
        Assert.Contains(Admin.WrongPassword, wrong.Problem);
        Assert.Matches("Connection refused|Unable to connect", closed.Problem); // MySQL's drivers hide the cause.
    }

    [Fact]
    public async Task No_message_has_a_password()
    {
        await StartAsync();
        var texts = new List<string>();

        foreach (var mistake in (string[])
            ["Database=missing", "User ID=nobody", $"Port={Scope.NextPort()}", "SSL Mode=VerifyFull", "Nonsense=1"])
        {
            var text = $"{Login(_user)};{mistake}";
            texts.Add($"{await Assert.ThrowsAnyAsync<Exception>(() => Scope.OpenAsync(text))}");
            texts.Add($"{await Assert.ThrowsAnyAsync<Exception>(() => Replicas.InitializeAsync(text))}");
        }

        var cluster = await Scope.OpenAsync($"{Login(_user)};Port={Ways[0].Port}");
        await AcceptAsync(cluster, 1, "v", 0);
        Ways[0].Mode = ProxyMode.Refuse;
        for (var attempt = 0; attempt < 3; attempt++)
        {
            texts.Add($"{await FailAsync(cluster.Slots[0].Acceptor.ReadAsync("a"))}");
        }

        texts.Add($"{await StatusAsync(cluster)}");
        Assert.All(texts, text => Assert.DoesNotContain(Secret, text, StringComparison.Ordinal));
    }

    /// <summary>The steps of the security page: make a second login, use it, and lock the first one out.</summary>
    [Fact]
    public async Task A_password_is_rotated_without_a_gap_by_a_second_login()
    {
        await StartAsync();
        var before = await Scope.OpenAsync(Login(_user));
        await AcceptAsync(before, 1, "v", 0);

        var second = await CreateLoginAsync(NewName());
        var after = await Scope.OpenAsync(Login(second));
        await AcceptAsync(after, 2, "w", 0);
        await AcceptAsync(before, 3, "x", 0);
        await Admin.SetPasswordAsync(_user, "gone");
        await Admin.EndSessionsAsync(_user);

        await HasAsync(after.Slots[0].Acceptor, 3, "x");
        await RefusedAsync(before.Slots[0].Acceptor, Admin.WrongPassword, mayServe: true);
    }

    [Fact]
    public async Task A_login_that_loses_its_rights_fails_without_effect_and_serves_again_after_a_grant()
    {
        await StartAsync();
        var cluster = await Scope.OpenAsync(Login(_user));
        await AcceptAsync(cluster, 1, "v", 0);

        await Admin.SetSiloRightsAsync(_user, Database, granted: false);
        await Admin.EndSessionsAsync(_user); // MySQL applies the rights to a database only to new sessions.
        await RefusedAsync(cluster.Slots[0].Acceptor, "denied", mayServe: true);
        var write = await FailAsync(cluster.Slots[0].Acceptor.AcceptAsync("a", B(2), "w"));
        await Admin.SetSiloRightsAsync(_user, Database, granted: true);

        Assert.False(write.MayHaveTakenEffect);
        await HasAsync(cluster.Slots[0].Acceptor, 1, "v");
    }

    [Fact]
    public async Task A_member_that_the_settings_lack_is_found_with_whichever_login_it_takes()
    {
        await StartThreeAsync();

        var cluster = await Scope.OpenAsync($"{Databases[0]};Password=wrong", Databases[1]);

        Assert.EndsWith($":{Ways[2].Port}/{Database}_2", cluster.Slots[2].Address);
        await HasAsync(cluster.Slots[2].Acceptor, 1, "old");
    }

    [Fact]
    public async Task A_data_source_is_asked_for_the_new_password_when_its_connections_are_lost()
    {
        await StartAsync();
        var password = Secret;
        var cluster = await OpenAsync(Admin.CreateDataSource(Database, _user, () => password));
        await AcceptAsync(cluster, 1, "v", 0);

        await Admin.SetPasswordAsync(_user, password = "second");
        await Admin.EndSessionsAsync(_user);

        await AcceptAsync(cluster, 2, "w", 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Every_new_connection_of_a_data_source_is_verified()
    {
        await StartAsync();
        var cluster = await OpenAsync(Admin.CreateDataSource(Database, _user, Secret));
        await AcceptAsync(cluster, 1, "v", 0);

        await Admin.PromoteAsync();

        await RefusedAsync(cluster.Slots[0].Acceptor, "restored or promoted");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_inside_a_transaction_that_rolls_back_stays(bool byDataSource)
    {
        await StartAsync();
        var cluster = await (byDataSource
            ? OpenAsync(Admin.CreateDataSource(Database, _user, Secret))
            : Scope.OpenAsync(Login(_user)));

        using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await AcceptAsync(cluster, 1, "v", 0);
        }

        await HasAsync((await OpenAsync()).Slots[0].Acceptor, 1, "v");
    }

    [Fact]
    public async Task A_replica_that_is_closed_leaves_no_session_behind()
    {
        await StartAsync();
        var cluster = await Scope.OpenAsync(Login(_user));
        await AcceptAsync(cluster, 1, "v", 0);
        Assert.NotEqual(0, await Admin.CountSessionsAsync(_user));

        cluster.Dispose();

        await Eventually.ReachedAsync(() => Admin.CountSessionsAsync(_user), static sessions => sessions == 0);
    }

    private async Task StartAsync()
    {
        await CreateDatabaseAsync();
        await Replicas.InitializeAsync(Owner);
        await CreateLoginAsync(_user);
    }

    private async Task<string> CreateLoginAsync(string user)
    {
        await Admin.CreateLoginAsync(user, Secret);
        await Admin.SetSiloRightsAsync(user, Database, granted: true);
        return user;
    }

    private string Login(string user, string password = Secret) =>
        WithDriver(Admin.ConnectionString(Database, user, password));

    private Task<OpenedCluster> OpenAsync(DbDataSource source) =>
        Scope.OpenAsync(DatabaseStores.Of(Scope.AddServer(source), invariant: null, slot: 0, Replicas.Limits));
}

public sealed class LoginOnPostgres(PostgresServers servers) : LoginSuite(servers), IClassFixture<PostgresServers>;

public sealed class LoginOnMariaDb(MariaDbServers servers) : LoginSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class LoginOnMySql(MySqlServers84 servers) : LoginSuite(servers), IClassFixture<MySqlServers84>;

[Trait("Category", "Slow")]
public sealed class LoginOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : LoginSuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class LoginOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : LoginSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
