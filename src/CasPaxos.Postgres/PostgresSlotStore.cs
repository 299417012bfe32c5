using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>A slot with a PostgreSQL database of its own. The init creates its incarnation.</summary>
internal sealed class PostgresSlotStore : IRefillableStore, IRejoinableStore, IChangeLogStore
{
    private readonly SlotDatabase _database;
    private readonly int _slot;
    private readonly PostgresAcceptorOptions _options;
    private readonly string _place;
    private Guid? _firstIncarnation;
    private volatile bool _hasRejoined;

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
    /// Returns the store of a member at another address, which is not in the application's list. It tries the logins
    /// and the settings of the stores in the list, because it is not known which of them the member has replaced.
    /// </summary>
    /// <param name="given">The stores in the list. They may be of several kinds.</param>
    /// <param name="address">See <see cref="Address"/>.</param>
    /// <param name="slot">The slot of the member.</param>
    /// <returns>Null if the address is of another kind of store, or if no login is known.</returns>
    public static PostgresSlotStore? Find(IReadOnlyList<ISlotStore> given, string address, int slot)
    {
        var known = given.OfType<PostgresSlotStore>()
            .OrderBy(one => (one.Address != address, one != given.ElementAtOrDefault(slot))).ToList();
        var logins = known.Select(one => one._database.At(address, slot)).OfType<SlotDatabase>()
            .DistinctBy(login => known[0]._options.ConfigureDataSource is null ? login with { Index = null } : login)
            .Reverse().ToList();
        return logins is []
            ? null
            : new PostgresSlotStore(
                logins.Aggregate(static (rest, login) => login with { Fallback = rest }), slot, known[0]._options);
    }

    /// <inheritdoc/>
    public string Address { get; }

    /// <inheritdoc/>
    public Guid? Incarnation => null;

    /// <summary>The pool of the application may keep connections to a former primary. These are new ones.</summary>
    private SlotDatabase Fresh =>
        _database.DataSource is null ? _database : _database.WithoutBorrowing() with { Fallback = _database };

    private SlotDatabase Current => _hasRejoined ? Fresh : _database;

    /// <inheritdoc/>
    public async Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken)
    {
        var facts = new SlotFacts(_slot, _place) { HowToClear = "drop the schema caspaxos in a PostgreSQL database" };
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(_options.ConnectTimeout + _options.StatementTimeout + _options.AnswerGrace);
        try
        {
            using var pool = ConnectionPool.Open(Current, _options, verify: null);
            return await pool.UseAsync(connection => ProbeAsync(connection, facts, deadline.Token), deadline.Token);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            if (await ProductCheck.IsOtherProductAsync(failure, _database.Parse(_slot), deadline.Token))
            {
                return facts with { Problem = $"{_place}: {ProductCheck.Advice}.", IsRefusing = true };
            }

            if (!PostgresFailures.IsStorageTrouble(failure))
            {
                throw;
            }

            return facts with
            {
                Problem = PostgresFailures.Describe(_place, failure, sent: false).Message,
                IsRefusing = failure is PostgresException { IsTransient: false }, // Such as a wrong password.
            };
        }
    }

    /// <inheritdoc/>
    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken) => RunAsync(
        connection => AcceptorSchema.CreateAsync(connection, identity, cancellationToken),
        AcceptorSchema.Rights,
        cancellationToken);

    /// <inheritdoc/>
    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken) => RunAsync(
        async connection =>
        {
            if (!await AcceptorSchema.CompleteAsync(connection, configuration, cancellationToken))
            {
                throw new ClusterException($"{_place}: the identity was written, but is missing or another one now.");
            }
        },
        AcceptorSchema.Rights,
        cancellationToken);

    /// <inheritdoc/>
    public Task RefillAsync(Guid former, StoredIdentity identity, CancellationToken cancellationToken) => RunAsync(
        connection => FormerTables.SetAsideAsync(connection, former, identity, cancellationToken),
        FormerTables.Rights,
        cancellationToken);

    /// <inheritdoc/>
    public Task DropFormerAsync(Configuration current, CancellationToken cancellationToken) => RunAsync(
        connection => FormerTables.DropAsync(connection, current, cancellationToken),
        FormerTables.Rights,
        cancellationToken);

    /// <inheritdoc/>
    public Task ConfirmPromotionAsync(Guid incarnation, CancellationToken cancellationToken) => RunAsync(
        connection => AcceptorSchema.AdoptTimelineAsync(connection, incarnation, cancellationToken),
        FormerTables.Rights,
        cancellationToken);

    /// <inheritdoc/>
    public Task ResetChangeLogAsync(Guid incarnation, bool isWanted, CancellationToken cancellationToken) => RunAsync(
        connection => PostgresChangeLog.ResetAsync(connection, _place, incarnation, isWanted, cancellationToken),
        FormerTables.Rights,
        cancellationToken);

    /// <inheritdoc/>
    public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers)
    {
        var identity = new SlotIdentity(configuration.ClusterId, slot, configuration.Incarnations[slot]);
        _hasRejoined |= identity.Incarnation != (_firstIncarnation ??= identity.Incarnation);
        var acceptor = new PostgresAcceptor(Current, identity, _options, servers);
        return new OpenedSlot(acceptor, identity.Incarnation, CanList: true, acceptor.StatusAsync)
        {
            LacksTls = LacksTls,
        };
    }

    /// <inheritdoc/>
    public IRejoinTables OpenForRejoin() => new PostgresRejoin(
        ConnectionPool.Open(Fresh, _options, verify: null),
        _place,
        _options,
        (connection, deadline) => ProbeAsync(connection, new(_slot, _place), deadline));

    /// <summary>The application's callback may be what demands TLS.</summary>
    private bool LacksTls()
    {
        var builder = new NpgsqlDataSourceBuilder(_database.Parse(_slot).ConnectionString);
        _options.ConfigureDataSource?.Invoke(_database.Index.GetValueOrDefault(), builder);
        return DatabaseTls.IsLacking(builder.ConnectionStringBuilder.ConnectionString);
    }

    /// <summary>Prepares to read the membership, as a client does.</summary>
    public PostgresMembershipReader OpenForClient() => new(_database, _options, new SlotFacts(_slot, _place));

    private async Task<SlotFacts> ProbeAsync(NpgsqlConnection connection, SlotFacts facts, CancellationToken deadline)
    {
        var server = await ServerFacts.ReadAsync(connection, deadline);

        // The queries that follow fail on a replica, so they are skipped on a server that has a problem.
        var identity = server.Problem is null ? (await DatabaseFacts.ReadAsync(connection, deadline))?.Identity : null;
        var opening = identity is { Complete: true, Unreadable: null }
            ? await new PostgresMarks(connection, identity.Incarnation, deadline).ReadAsync()
            : null;
        var problem = server.Problem
            ?? (opening?.PutBack is { } why ? $"{why} {DatabaseFailures.HowToRefill}" : null);

        // An init must find this before it writes to any slot. A member may still answer reads.
        var readOnly = server.IsReadOnly ? $"it is read-only. {ServerFacts.ReadOnlyRemedy}" : null;
        var isNew = server.Problem is null && identity is not { Complete: true };
        problem ??= isNew ? readOnly : null;
        return facts with
        {
            Caveat = isNew ? await ManagedServers.FindCaveatAsync(connection, deadline) : null,
            Problem = problem is null ? null : $"{_place}: {problem}",
            ServerProblem = server.Problem ?? readOnly,
            Server = server.Name,
            Store = $"{server.Name}, database {server.DatabaseOid}",
            Identity = identity,
            Opening = opening,
        };
    }

    /// <param name="step">Changes the database.</param>
    /// <param name="rights">Says which rights the step needs.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    private async Task RunAsync(Func<NpgsqlConnection, Task> step, string rights, CancellationToken cancellationToken)
    {
        try
        {
            using var pool = ConnectionPool.Open(Current, _options, verify: null);
            await pool.UseAsync(
                async connection =>
                {
                    await step(connection);
                    return true;
                },
                cancellationToken);
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            var trouble = PostgresFailures.Describe(_place, failure, sent: true);
            throw PostgresFailures.IsMissingRight(failure)
                ? new AcceptorUnavailableException($"{trouble.Message} {rights}", mayHaveTakenEffect: false, failure)
                : trouble;
        }
    }

    private static bool IsTrouble(Exception failure, CancellationToken cancellationToken) =>
        PostgresFailures.IsStorageTrouble(failure) && !cancellationToken.IsCancellationRequested;
}
