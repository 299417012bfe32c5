using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Postgres.Tests;

/// <summary>The only acceptor of a cluster with one slot, and its database.</summary>
internal sealed class TestAcceptor : IAcceptor, IAsyncDisposable
{
    /// <summary>Long timeouts, because the machine may be busy. For tests that are not about timeouts.</summary>
    public static readonly PostgresAcceptorOptions Patient = PatientOptions.Acceptors with { ConnectionsMax = 8 };

    private readonly PostgresCluster _cluster;
    private readonly NpgsqlDataSource _inspector;

    private TestAcceptor(string connectionString, PostgresCluster cluster)
    {
        ConnectionString = connectionString;
        _cluster = cluster;
        _inspector = NpgsqlDataSource.Create(Connections.Parse(connectionString, slot: 0).ConnectionString);
    }

    public string ConnectionString { get; }

    public Configuration Configuration => _cluster.Configuration;

    public PostgresAcceptor Acceptor => _cluster.Acceptors[0];

    public static async Task<TestAcceptor> CreateAsync(string connectionString, PostgresAcceptorOptions? options = null)
    {
        await PostgresCluster.InitializeAsync([connectionString]);
        return new TestAcceptor(
            connectionString, await PostgresCluster.OpenAsync([connectionString], options ?? Patient));
    }

    public async Task<AcceptorReply> AskAsync(AcceptorCall call) =>
        Assert.Single(await Acceptor.AskAsync([call], default));

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(params AcceptorCall[] batch) =>
        Acceptor.AskAsync(batch, default);

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
        Acceptor.AskAsync(batch, cancellationToken);

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        Acceptor.ScanAsync(request, cancellationToken);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        Acceptor.ConfigureAsync(configuration, cancellationToken);

    /// <summary>Reads the stored row directly, without the acceptor.</summary>
    public async Task<AcceptorRow?> RowAsync(string key)
    {
        await using var command = _inspector.CreateCommand(
            """
            SELECT promised_counter, promised_proposer, accepted_counter, accepted_proposer, value
              FROM caspaxos.register WHERE key = $1
            """);
        command.Parameters.Add(new NpgsqlParameter { Value = new RegisterKey(key).ToUtf8() });
        await using var reader = await command.ExecuteReaderAsync();
        return await reader.ReadAsync()
            ? new AcceptorRow(
                new Ballot(reader.GetInt64(0), new ProposerId(reader.GetGuid(1))),
                new Ballot(reader.GetInt64(2), new ProposerId(reader.GetGuid(3))),
                reader.GetFieldValue<byte[]>(4))
            : null;
    }

    /// <summary>Reads the stored epoch and floors directly.</summary>
    public async Task<(long Epoch, Ballot Floor, long VersionFloor)> MarksAsync()
    {
        await using var command = _inspector.CreateCommand(
            "SELECT epoch, floor_counter, floor_proposer, version_floor FROM caspaxos.identity");
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        var floor = new Ballot(reader.GetInt64(1), new ProposerId(reader.GetGuid(2)));
        return (reader.GetInt64(0), floor, reader.GetInt64(3));
    }

    /// <summary>Runs statements as superuser, without the acceptor.</summary>
    public async Task ExecuteAsync(string sql)
    {
        await using var command = _inspector.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Gives the database a configuration of a newer epoch, with the same member.</summary>
    public Task IntroduceAsync(long epoch) => ConfigureAsync(
        new Configuration(Configuration.ClusterId, epoch, Configuration.Members, prepareQuorum: 1, acceptQuorum: 1),
        default);

    /// <summary>Opens another connection as superuser, for a second session during a transaction.</summary>
    public async Task<NpgsqlConnection> ConnectAsync() => await _inspector.OpenConnectionAsync();

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await _inspector.DisposeAsync();
    }
}
