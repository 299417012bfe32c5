using System.Data.Common;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Records;
using CasPaxos.Registers.Slots;
using CasPaxos.Testing;
using CasPaxos.Testing.Databases;
using Microsoft.Extensions.DependencyInjection;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>An Orleans client finds the silos with a login that can do nothing else.</summary>
public abstract class ClientLoginSuite(FailingServers servers) : FailureSuite(servers)
{
    private const string Password = "only-a-test";

    private static readonly RegisterKey Table = new("membership/shop/shop");
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(2);

    private readonly string _user = NewName();

    private bool IsPostgres => Admin is PostgresAdmin;

    [Theory]
    [InlineData("client")]
    [InlineData("reader")]
    [InlineData("silo")]
    public async Task A_client_reads_the_newest_list_of_a_quorum_and_writes_nothing_back(string rights)
    {
        var cluster = await StartAsync(rights);
        var reader = ReaderOf(Login(0), Login(1), Login(2));
        var before = await reader.ReadAsync(Long, default);
        await WriteAsync(cluster, 1, "old", 0, 1, 2);
        await WriteAsync(cluster, 2, "new", 0, 1);
        Ways[0].Mode = ProxyMode.Refuse;

        var after = await reader.ReadAsync(Long, default);

        Assert.False(before.Exists);
        Assert.Equal("new", TextOf(after));
        var behind = await AskAsync(cluster.Slots[2].Acceptor, ReadCall(Table.Text));
        Assert.Equal(B(1), Assert.IsType<AcceptorReply.Report>(behind).AcceptedBallot);
    }

    [Fact]
    public async Task A_client_finds_the_members_that_its_settings_lack_and_outlives_those_that_they_have()
    {
        var cluster = await StartAsync("client");
        await WriteAsync(cluster, 1, "old", 0, 1, 2);
        var reader = ReaderOf(Login(0));
        var before = await reader.ReadAsync(Long, default);
        Ways[0].Mode = ProxyMode.Refuse;
        await WriteAsync(cluster, 2, "new", 1, 2);

        var after = await reader.ReadAsync(Long, default);

        Assert.Equal(("old", "new"), (TextOf(before), TextOf(after)));
    }

    [Fact]
    public async Task The_login_of_a_client_can_neither_read_nor_change_other_registers()
    {
        await StartAsync("client");
        await using var source = Admin.CreateDataSource(Database, _user, Password);
        string[] forbidden = IsPostgres
            ?
            [
                "SELECT * FROM caspaxos.register", "DELETE FROM caspaxos.register",
                "SELECT caspaxos.read_one(NULL, 1, 'a')",
                "SELECT caspaxos.accept_one(NULL, 1, 'a', 9, NULL, 'x', 0, NULL)",
            ]
            :
            [
                "SELECT * FROM caspaxos_register", "DELETE FROM caspaxos_register",
                "UPDATE caspaxos_membership SET record = 'x'",
            ];

        await using var other = source.CreateCommand(IsPostgres
            ? "SELECT count(value) FROM caspaxos.read_membership('a')"
            : "SELECT count(*) FROM caspaxos_membership WHERE register_key = 'a'");

        Assert.Equal(0L, await other.ExecuteScalarAsync());
        foreach (var statement in forbidden)
        {
            await using var command = source.CreateCommand(statement);
            var refusal = await Assert.ThrowsAnyAsync<DbException>(() => command.ExecuteNonQueryAsync());
            Assert.Matches("denied|not updatable", refusal.Message);
        }
    }

    [Fact]
    public async Task A_login_without_the_right_is_told_the_script()
    {
        await StartAsync("none");
        var reader = ReaderOf(Login(0), Login(1), Login(2));

        await Eventually.ReachedAsync(
            () => Assert.ThrowsAsync<RegisterGrainUnavailableException>(() => reader.ReadAsync(TimeSpan.Zero, default)),
            static refusal => refusal.Message.Contains("client.sql", StringComparison.Ordinal));
    }

    private static string TextOf(Snapshot table) => Encoding.UTF8.GetString(table.Payload.Span);

    private static async Task WriteAsync(OpenedCluster cluster, long version, string text, params int[] slots)
    {
        var record = RegisterRecord.None with { Version = version, IsTombstone = false, Payload = Bytes(text) };
        var value = RecordCodec.Encode(record).Bytes;
        new ValueChecksum(Table).Write(value.Span, B(version));
        foreach (var slot in slots)
        {
            var accept = new AcceptorRequest.Accept(1, B(version), value, default);
            Assert.IsType<AcceptorReply.Accepted>(await AskAsync(cluster.Slots[slot].Acceptor, new(Table, accept)));
        }
    }

    private async Task<OpenedCluster> StartAsync(string rights)
    {
        var cluster = await StartThreeAsync();
        await Admin.CreateLoginAsync(_user, Password);
        await Others.CreateLoginAsync(_user, Password);
        await GrantAsync(Admin, Database, rights);
        await GrantAsync(Others, $"{Database}_1", rights);
        await GrantAsync(Others, $"{Database}_2", rights);
        return cluster;
    }

    /// <summary>The databases are those of a release without the script, which only a client's rights need.</summary>
    private async Task GrantAsync(DatabaseAdmin server, string database, string rights)
    {
        if (IsPostgres)
        {
            await server.QueryAsync("DROP FUNCTION caspaxos.read_membership", database);
        }

        var script = File.ReadAllText(Checkout.PathOf($"sql/{(IsPostgres ? "postgres" : "mysql")}/client.sql"));
        await (rights switch
        {
            "client" => RunAsync(
                $"{script} {script} GRANT caspaxos_client TO {_user}",
                $"{script} GRANT SELECT ON caspaxos_membership TO {_user}@localhost"),
            "reader" => RunAsync(
                $"GRANT pg_read_all_data TO {_user}", $"GRANT SELECT ON {database}.* TO {_user}@localhost"),
            "silo" => server.SetSiloRightsAsync(_user, database, granted: true),
            _ => Task.CompletedTask,
        });

        Task RunAsync(string postgres, string mysql) => server.QueryAsync(IsPostgres ? postgres : mysql, database);
    }

    private string Login(int slot) => $"{Databases[slot]};User ID={_user};Password={Password}";

    private MembershipReader ReaderOf(params string[] databases)
    {
        var options = new ClientOptions();
        Array.ForEach(databases, options.ConnectionStrings.Add);
        return Scope.AddClient(new MembershipReader(options, Table, new ServiceCollection().BuildServiceProvider()));
    }

    private sealed class ClientOptions : DirectRegisterOptions;
}

public sealed class ClientLoginOnPostgres(PostgresServers servers)
    : ClientLoginSuite(servers), IClassFixture<PostgresServers>;

public sealed class ClientLoginOnMariaDb(MariaDbServers servers)
    : ClientLoginSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class ClientLoginOnMySql(MySqlServers84 servers)
    : ClientLoginSuite(servers), IClassFixture<MySqlServers84>;
