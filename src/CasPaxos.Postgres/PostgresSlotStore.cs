using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>A slot with a PostgreSQL database of its own. The init creates its incarnation.</summary>
internal sealed class PostgresSlotStore : ISlotStore
{
    private const string WriteIdentity = """
        WITH known AS (
            INSERT INTO caspaxos.configuration (epoch, content) SELECT $5, $7 WHERE $7 IS NOT NULL)
        INSERT INTO caspaxos.identity
            (format_version, complete, cluster_id, incarnation, epoch, is_member, configuration,
             system_identifier, timeline, database_oid, identity_oid, register_oid)
        SELECT $1, $2, $3, $4, $5, $6, $7,
               (SELECT system_identifier FROM pg_control_system()),
               ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint,
               (SELECT oid FROM pg_database WHERE datname = current_database()),
               'caspaxos.identity'::regclass, 'caspaxos.register'::regclass
        """;

    private readonly SlotDatabase _database;
    private readonly int _slot;
    private readonly PostgresAcceptorOptions _options;
    private readonly string _place;

    /// <param name="database">How to connect to the database.</param>
    /// <param name="slot">The slot's number, or the position of the database in the application's list.</param>
    /// <param name="options">Limits.</param>
    /// <exception cref="ArgumentException">The connection string or the data source is invalid.</exception>
    public PostgresSlotStore(SlotDatabase database, int slot, PostgresAcceptorOptions options)
    {
        _database = database with { Index = database.Index ?? slot };
        _slot = slot;
        _options = database.Limit(options, slot);
        var settings = database.Parse(slot);
        _place = Connections.Place(settings, slot);
        Address = Connections.Address(settings);
    }

    /// <summary>
    /// Returns the store of a member at another address, which is not in the application's list. It uses the login and
    /// the settings of a store in the list: that of the same slot, or the first one.
    /// </summary>
    /// <param name="given">The stores in the list. They may be of several kinds.</param>
    /// <param name="address">See <see cref="Address"/>.</param>
    /// <param name="slot">The slot of the member.</param>
    /// <returns>Null if the address is of another kind of store, or if no login is known.</returns>
    public static PostgresSlotStore? Find(IReadOnlyList<ISlotStore> given, string address, int slot)
    {
        var known = given.ElementAtOrDefault(slot) as PostgresSlotStore
            ?? given.OfType<PostgresSlotStore>().FirstOrDefault();
        if (known is null || Connections.At(address, known._database.Parse(slot)) is not { } connectionString)
        {
            return null;
        }

        var database = new SlotDatabase(connectionString) { Index = known._database.Index };
        return new PostgresSlotStore(database, slot, known._options);
    }

    /// <inheritdoc/>
    public string Address { get; }

    /// <inheritdoc/>
    public Guid? Incarnation => null;

    /// <inheritdoc/>
    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        var facts = new SlotFacts(_slot, _place) { HowToClear = "drop the schema caspaxos in a PostgreSQL database" };
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(_options.ConnectTimeout + _options.StatementTimeout + _options.AnswerGrace);
        try
        {
            using var pool = ConnectionPool.Open(_database, _options, verify: null);
            await using var connection = await pool.TakeAsync(deadline.Token);
            var server = await ServerFacts.ReadAsync(connection, deadline.Token);

            // The queries that follow fail on a replica, so they are skipped on a server that has a problem.
            var database = server.Problem is null ? await DatabaseFacts.ReadAsync(connection, deadline.Token) : null;
            var problem = server.Problem ?? await FindPutBackAsync(connection, database?.Identity, deadline.Token);

            // An init must find this before it writes to any slot. A member may still answer reads.
            problem ??= server.IsReadOnly && database?.Identity is not { Complete: true }
                ? $"it is read-only. {ServerFacts.ReadOnlyRemedy}"
                : null;
            return facts with
            {
                Problem = problem is null ? null : $"{_place}: {problem}",
                Server = server.Name,
                Store = $"{server.Name}, database {server.DatabaseOid}",
                Identity = database?.Identity,
            };
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            return facts with
            {
                Problem = PostgresFailures.Describe(_place, failure, sent: false).Message,
                IsRefusing = failure is PostgresException { IsTransient: false }, // Such as a wrong password.
            };
        }
    }

    /// <inheritdoc/>
    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) =>
        RunAsync(connection => CreateAsync(connection, identity, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) =>
        RunAsync(connection => CompleteAsync(connection, configuration, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers)
    {
        var identity = new SlotIdentity(configuration.ClusterId, slot, configuration.Incarnations[slot]);
        var acceptor = new PostgresAcceptor(_database, identity, _options, servers);
        return new OpenedSlot(acceptor, identity.Incarnation, CanList: true, acceptor.StatusAsync);
    }

    /// <summary>
    /// Reads why this database was found to be an old copy, which never serves again; null if it was not.
    /// </summary>
    private static async Task<string?> FindPutBackAsync(
        NpgsqlConnection connection, StoredIdentity? identity, CancellationToken deadline) =>
        identity is { Complete: true, Unreadable: null }
            ? (await new PostgresMarks(connection, identity.Incarnation, deadline).ReadAsync()).PutBack
            : null;

    private static async Task CreateAsync(
        NpgsqlConnection connection, StoredIdentity identity, CancellationToken cancellationToken)
    {
        // One transaction, so that the tables and the identity exist together or not at all.
        await using var transaction = await connection.BeginTransactionAsync(cancellationToken);
        if (!await AreTablesThereAsync(connection, cancellationToken))
        {
            await using var scripts = new NpgsqlCommand(SqlScripts.Everything(), connection);
            await scripts.ExecuteNonQueryAsync(cancellationToken);
        }

        var state = new StoreState(identity.Incarnation, identity.Configuration).Of(row: null);
        await using var write = new NpgsqlCommand(WriteIdentity, connection)
        {
            Parameters =
            {
                new NpgsqlParameter<int> { TypedValue = SqlScripts.FormatVersion },
                new NpgsqlParameter<bool> { TypedValue = identity.Complete },
                new NpgsqlParameter<Guid> { TypedValue = identity.ClusterId },
                new NpgsqlParameter<Guid> { TypedValue = identity.Incarnation },
                new NpgsqlParameter<long> { TypedValue = state.Epoch },
                new NpgsqlParameter<bool> { TypedValue = !state.IsRemoved },
                ConfigurationStatement.ToParameter(identity.Configuration),
            },
        };
        await write.ExecuteNonQueryAsync(cancellationToken);
        await transaction.CommitAsync(cancellationToken);
    }

    /// <summary>
    /// True if the tables exist because an administrator has applied the scripts. Then they must be empty.
    /// </summary>
    private static async Task<bool> AreTablesThereAsync(
        NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using var look = new NpgsqlCommand(
            "SELECT to_regclass('caspaxos.register') IS NOT NULL AND to_regclass('caspaxos.identity') IS NOT NULL",
            connection);
        if (!(bool)(await look.ExecuteScalarAsync(cancellationToken))!)
        {
            return false;
        }

        await using var count = new NpgsqlCommand(
            "SELECT EXISTS (SELECT FROM caspaxos.register) OR EXISTS (SELECT FROM caspaxos.identity)", connection);
        return (bool)(await count.ExecuteScalarAsync(cancellationToken))!
            ? throw new ClusterException(
                $"{connection.DataSource}/{connection.Database} has tables of an acceptor that are not empty.")
            : true;
    }

    private async Task CompleteAsync(
        NpgsqlConnection connection, Configuration configuration, CancellationToken cancellationToken)
    {
        await using var command = new NpgsqlCommand(
            "UPDATE caspaxos.identity SET complete = true WHERE configuration = $1", connection);
        command.Parameters.Add(ConfigurationStatement.ToParameter(configuration));
        if (await command.ExecuteNonQueryAsync(cancellationToken) != 1)
        {
            throw new ClusterException($"{_place}: the identity was written, but is missing or another one now.");
        }
    }

    private async Task RunAsync(Func<NpgsqlConnection, Task> step, CancellationToken cancellationToken)
    {
        try
        {
            using var pool = ConnectionPool.Open(_database, _options, verify: null);
            await using var connection = await pool.TakeAsync(cancellationToken);
            await step(connection);
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            throw PostgresFailures.Describe(_place, failure, sent: true);
        }
    }

    private static bool IsTrouble(Exception failure, CancellationToken cancellationToken) =>
        PostgresFailures.IsStorageTrouble(failure) && !cancellationToken.IsCancellationRequested;
}
