using System.Text;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace CasPaxos.AdoNet.Tests;

/// <summary>What can be shown of the dialect without a server. <see cref="OnSqlServer"/> runs it on one.</summary>
public sealed class SqlServerTests
{
    private static readonly SqlServerDialect Dialect = SqlServerDialect.Instance;

    private static readonly string[] Healthy =
        ["db0", "app", "fork", "2027-01-01", "DISABLED", "ON", "READ_WRITE", "11", "1", "2", "3", "-7"];

    private static readonly string Client = File.ReadAllText(Checkout.PathOf("sql/sqlserver/client.sql"));

    public static TheoryData<string> Statements =>
        [Dialect.Schema, .. Commands, Dialect.ReadMembership, Client, Client.Split("EXEC ('")[1].Split("');")[0]];

    public static string[] Commands =>
    [
        Dialect.CreateHead, Dialect.RaiseMark, Dialect.Hear, Dialect.Recall, Dialect.Flush,
        Dialect.Rollback, Dialect.Read(0), Dialect.Read(2), Dialect.Scan(10, withValues: true),
        Dialect.Scan(10, withValues: false), Dialect.Write(1), Dialect.Write(3), Dialect.ReplaceHead(0),
        Dialect.ReplaceHead(2), SqlDialect.AnyRows, Dialect.TableNames, Dialect.Rename("old"),
        SqlServerDialect.Facts(isAzure: false), SqlServerDialect.Facts(isAzure: true),
        Dialect.Check(new(Hash: -7, Run: 0) { HidesHistory = true }),
        $"{Dialect.Check(new(Hash: -7, Run: 0))}; {Dialect.Write(1)}",
    ];

    [Theory]
    [MemberData(nameof(Statements))]
    public void A_statement_has_the_syntax_of_SQL_Server_2016(string sql)
    {
        var script = (TSqlScript)new TSql130Parser(true).Parse(new StringReader(sql), out var errors);

        Assert.Empty(errors.Select(static error => $"{error.Line}: {error.Message}"));
        Assert.NotEmpty(Assert.Single(script.Batches).Statements);
    }

    [Theory]
    [InlineData("Invariant=Microsoft.Data.SqlClient;Server=127.0.0.1,{0};Database=app", false)]
    [InlineData("Invariant=MySqlConnector;Server=127.0.0.1;Port={0};Database=app", true)]
    public async Task The_change_log_is_refused_before_a_server_is_asked(string database, bool isPossible)
    {
        await using var scope = new TestScope();
        var store = Replicas.StoresOf(database.Replace("{0}", $"{scope.NextPort()}", StringComparison.Ordinal))[0];
        var members = Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]);
        var servers = new SlotServers(sharingAllowed: false);
        var acceptor = scope.AddClient(store.Open(members, 0, servers).Acceptor);
        var registers = new RegisterClient(members, [acceptor]);

        var logs = await new ClusterLogs(registers, TimeSpan.FromMinutes(1))
            .SetAsync(isWanted: true, _ => new NewMember(store, servers), default);

        Assert.Equal(isPossible, ClusterLogs.ArePossible(registers));
        Assert.Equal(isPossible ? ChangeLogState.Unknown : ChangeLogState.Unsupported, Assert.Single(logs).State);
    }

    [Fact]
    public void The_largest_batch_stays_within_the_parameters_of_a_command()
    {
        var tokens = new TSql130Parser(true).GetTokenStream(
            new StringReader(Dialect.Write(OptimisticReplica.CallsMax)), out _);

        Assert.InRange(
            tokens.Where(static token => token.TokenType == TSqlTokenType.Variable).DistinctBy(one => one.Text).Count(),
            OptimisticReplica.CallsMax * 4,
            2098);
    }

    [Fact]
    public void Stored_keys_keep_their_order_and_end_in_no_zero_which_the_server_would_ignore()
    {
        string[] ordered = ["\0", "\0\0", "a", "a\0", "a\u0001", "\uFFFD", "\U0010FFFF"];

        var stored = ordered.Select(static key => Dialect.ToStored(Encoding.UTF8.GetBytes(key))).ToList();

        Assert.Equal(
            stored.Select(Convert.ToHexString).Order(StringComparer.Ordinal), stored.Select(Convert.ToHexString));
        Assert.DoesNotContain((byte)0, stored.SelectMany(static key => key));
        Assert.Equal(ordered, stored.Select(static key => Encoding.UTF8.GetString(Dialect.FromStored(key))));
    }

    [Theory]
    [InlineData(4, "FORCED", "ALTER DATABASE [app] SET DELAYED_DURABILITY = DISABLED")]
    [InlineData(5, "OFF", "ALTER DATABASE [app] SET ALLOW_SNAPSHOT_ISOLATION ON")]
    [InlineData(2, "", "GRANT VIEW ANY DATABASE")]
    [InlineData(6, "READ_ONLY", "Connect to the primary")]
    public void A_setting_that_rules_a_database_out_is_named_with_its_remedy(int column, string value, string remedy)
    {
        string[] facts = [.. Healthy];
        facts[column] = value;

        Assert.Null(SqlServerDialect.ToState(Healthy).Problem);
        Assert.Contains(remedy, SqlServerDialect.ToState(facts).Problem);
    }

    [Fact]
    public void Azure_SQL_Database_hides_its_history_and_is_not_asked_for_the_views_that_it_lacks()
    {
        var azure = SqlServerDialect.ToState(Healthy, isAzure: true);

        Assert.Equal((true, null), (azure.HidesHistory, azure.Problem));
        Assert.False(SqlServerDialect.ToState(Healthy).HidesHistory);
        Assert.DoesNotMatch(
            "database_recovery_status|tempdb", SqlServerDialect.Facts(isAzure: true) + Dialect.Check(azure.Signature));
    }

    [Fact]
    public void Containers_whose_names_are_cut_to_the_same_one_are_different_servers()
    {
        string[] other = [.. Healthy];
        other[3] = "2027-01-02";

        Assert.NotEqual(SqlServerDialect.ToState(Healthy).Name, SqlServerDialect.ToState(other).Name);
        Assert.Equal("db0 2027-01-01 1 2 3", SqlServerDialect.ToState(Healthy).Start); // The head stores it.
    }

    [Fact]
    public void A_write_outwaits_the_deadlock_monitor_and_its_caller_outwaits_the_write()
    {
        var database = new AdoNetDatabase(AdoNetDriver.Find("Microsoft.Data.SqlClient"), "Server=db0;Database=app");

        Assert.Contains("SET LOCK_TIMEOUT 6000;", Dialect.Write(1));
        Assert.Equal(TimeSpan.FromSeconds(8), DatabaseStores.LimitsOf(new(), database).AnswerTimeout);
    }

    [Fact]
    public void A_data_source_whose_driver_would_reconnect_unnoticed_is_refused()
    {
        using var source = Microsoft.Data.SqlClient.SqlClientFactory.Instance.CreateDataSource("Server=db0;Database=a");

        var refusal = Assert.Throws<ArgumentException>(
            () => Orleans.Direct.DatabaseStores.Of(source, invariant: null, slot: 0, Replicas.Limits));

        Assert.Contains("ConnectRetryCount=0", refusal.Message);
    }

    [Fact]
    public void A_cluster_with_such_a_replica_is_told_that_it_has_never_run()
    {
        var store = Replicas.StoresOf("Invariant=Microsoft.Data.SqlClient;Server=tcp:db0,1433;Database=app")[0];
        var configuration = new Configuration(Guid.NewGuid(), 1, [new Member(Guid.NewGuid(), store.Address)], 1, 1);

        Assert.Equal(
            $"A replica is at sqlserver://tcp:db0,1433/app. {SqlServerDialect.NeverRun}",
            Assert.Single(Orleans.Direct.DatabaseStores.FindCaveats(configuration)));
    }
}
