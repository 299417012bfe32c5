using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet.Tests.Failures;

public sealed class ChangeLogOnPostgres(PostgresServers servers)
    : ChangeLogSuite(servers), IClassFixture<PostgresServers>;

public sealed class ChangeLogOnMariaDb(MariaDbServers servers) : ChangeLogSuite(servers), IClassFixture<MariaDbServers>
{
    [Fact]
    public Task A_log_that_needs_a_login_is_made_only_on_request_and_gives_way_to_writes() => OutliveLoginAsync();

    [Theory]
    [InlineData("TRIGGER ON caspaxos_register")]
    [InlineData("INSERT ON caspaxos_change")]
    public Task A_log_whose_definer_lacks_a_right_gives_way_to_writes(string right) => OutliveRightsAsync(right);

    [Fact]
    public Task A_log_that_a_silo_could_not_drop_is_made_only_on_request() => OfferOnlyWhatSilosCanDropAsync();
}

[Trait("Category", "Slow")]
public sealed class ChangeLogOnMySql(MySqlServers84 servers) : ChangeLogSuite(servers), IClassFixture<MySqlServers84>
{
    [Fact]
    public Task A_log_that_needs_a_login_is_made_only_on_request_and_gives_way_to_writes() => OutliveLoginAsync();

    [Theory]
    [InlineData("TRIGGER ON caspaxos_register")]
    [InlineData("INSERT ON caspaxos_change")]
    public Task A_log_whose_definer_lacks_a_right_gives_way_to_writes(string right) => OutliveRightsAsync(right);

    [Fact]
    public Task A_log_that_a_silo_could_not_drop_is_made_only_on_request() => OfferOnlyWhatSilosCanDropAsync();

    /// <summary>Only this server of the tests has a binary log.</summary>
    [Fact]
    public async Task A_binary_log_needs_rows_and_a_further_right()
    {
        await StartAsync();
        var user = NewName();
        await Admin.CreateLoginAsync(user, "secret");
        await ResetAsync(isWanted: false);
        await Admin.QueryAsync($"GRANT ALL ON {Database}.* TO {user}@localhost");

        var denied = await Assert.ThrowsAsync<ClusterException>(
            () => ResetAsync(isWanted: true, Admin.ConnectionString(Database, user, "secret")));

        Assert.Contains("SET GLOBAL log_bin_trust_function_creators", denied.Message, StringComparison.Ordinal);
        await WhileAsync(
            on => Admin.QueryAsync($"SET GLOBAL binlog_format = '{(on ? "STATEMENT" : "ROW")}'"),
            async () => Assert.Contains(
                "ROW or MIXED", (await Assert.ThrowsAsync<ClusterException>(() => ResetAsync(true))).Message));
        await ResetAsync(isWanted: true);
    }
}

[Trait("Category", "Slow")]
public sealed class ChangeLogOnMariaDbWithOldestDriver(MariaDbServersWithOldestDriver servers)
    : ChangeLogSuite(servers), IClassFixture<MariaDbServersWithOldestDriver>;

[Trait("Category", "Slow")]
public sealed class ChangeLogOnMySqlWithItsOwnDriver(MySqlServersWithTheirOwnDriver servers)
    : ChangeLogSuite(servers), IClassFixture<MySqlServersWithTheirOwnDriver>;
