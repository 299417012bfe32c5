using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// An acceptor that stores its registers as rows of one PostgreSQL database. The acceptor rule is a function in the
/// database. A batch is one call of it, one round trip and one commit (rules 2 and 3). Safe for concurrent use.
/// </summary>
public sealed class PostgresAcceptor : IAcceptor, ISnapshotSource, IDiskAcceptor, IDisposable, IAsyncDisposable
{
    private readonly PostgresAcceptorOptions _options;
    private readonly string _place;
    private readonly SlotServers _servers;
    private readonly SharedConnections _connections;
    private readonly DatabaseSnapshots _snapshots;
    private readonly PostgresWriteTest _writeTest;
    private readonly LockMemory _locks = new();
    private ConnectionLane _lane;
    private bool? _isPatroni;
    private int _disposed;

    /// <summary>Creates an acceptor for a slot. It connects when the first request arrives.</summary>
    /// <param name="connectionString">
    /// Names one host. The options set timeouts, transaction settings and the size of the pool.
    /// </param>
    /// <param name="identity">
    /// The acceptor that the database must hold. No request is sent to a database that holds another one.
    /// </param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <exception cref="ArgumentException">The connection string or an option is wrong.</exception>
    internal PostgresAcceptor(string connectionString, SlotIdentity identity, PostgresAcceptorOptions? options = null)
        : this(
            new SlotDatabase(connectionString ?? throw new ArgumentNullException(nameof(connectionString))),
            identity,
            options ?? new PostgresAcceptorOptions(),
            new SlotServers(false))
    {
    }

    internal PostgresAcceptor(
        SlotDatabase database, SlotIdentity identity, PostgresAcceptorOptions options, SlotServers servers)
    {
        ArgumentNullException.ThrowIfNull(identity);
        options.Validate();
        options = database.Limit(options, identity.Slot);
        Identity = identity;
        _options = options;
        _servers = servers;
        _place = Connections.Place(database.Parse(identity.Slot), identity.Slot);
        _connections = SharedConnections.Rent(database, identity, options, servers);
        _lane = new ConnectionLane(_connections.Pool, options.ConnectionsMax);
        _writeTest = new(this, _place);
        _snapshots = DatabaseSnapshot.NewSet(_connections, _place, this, options);
    }

    /// <summary>The identity of this acceptor.</summary>
    internal SlotIdentity Identity { get; }

    ISnapshotStore ISnapshotSource.Snapshots => _snapshots;

    bool IDiskAcceptor.IsCold => false;

    bool IDiskAcceptor.IsLocked => _locks.IsLocked || _connections.Pool.IsLocked;

    TimeSpan IDiskAcceptor.ScanDebt => TimeSpan.Zero;

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The batch is empty, or mixes lanes or epochs.</exception>
    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var statement = BatchStatement.Of(Identity.Incarnation, batch);
        try
        {
            var purpose = batch[0].Request is AcceptorRequest.Read ? Purpose.Read : Purpose.Write;
            return await RunAsync(statement.ToCommand, statement.ReadAsync, cancellationToken, purpose);
        }
        catch (AcceptorUnavailableException refusal)
            when (batch[0].Request is AcceptorRequest.Erase && PostgresFailures.IsMissingRight(refusal.InnerException))
        {
            // The login may be a client's, which may not erase. The slot itself works.
            var reply = new AcceptorReply.Denied(
                $"{refusal.Message} Deleted registers stay in the database until the login may erase them: " +
                "GRANT caspaxos_eraser TO the login.");
            return [.. batch.Select(_ => reply)];
        }
        catch (AcceptorUnavailableException refusal) when (PostgresFailures.IsMalformed(refusal.InnerException))
        {
            // One call is malformed, and the others must not fail because of it.
            return batch.Count == 1
                ? [new AcceptorReply.Denied(refusal.Message)]
                : await SingleCalls.AskEachAsync(this, batch, cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
            when (failure.InnerException is PostgresException { SqlState: PostgresErrorCodes.DiskFull })
        {
            _connections.WriteProbe.NoteFullDisk(failure);
            throw;
        }
        catch (AcceptorUnavailableException failure)
            when (failure.InnerException is PostgresException { SqlState: PostgresErrorCodes.LockNotAvailable })
        {
            _locks.Note();
            throw;
        }
        finally
        {
            if (batch[0].Request is not AcceptorRequest.Read)
            {
                _connections.Marks.Written();
            }
        }
    }

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The limit is outside 1 to 10,000.</exception>
    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentOutOfRangeException.ThrowIfLessThan(request.Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Limit, 10_000);
        var after = request.After?.ToUtf8();
        while (true)
        {
            var (page, last) = await RunAsync(
                connection => ScanStatement.ToCommand(connection, Identity.Incarnation, request, after),
                reader => ScanStatement.ReadAsync(reader, request),
                cancellationToken,
                Purpose.Scan);
            if (page.Complete || page.Rows.Count > 0)
            {
                return page;
            }

            after = last; // All keys of the page are invalid. They must not hide the registers after them.
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// To adopt a configuration, the login needs the role <c>caspaxos_eraser</c>, as that of a silo has.
    /// </remarks>
    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        while (true)
        {
            var facts = await DescribeAsync(cancellationToken);
            if (PostgresSlotVerifier.FindProblem(facts, Identity) is { } problem)
            {
                throw new AcceptorUnavailableException($"{_place}: {problem}", mayHaveTakenEffect: false);
            }

            var known = facts!.State;
            var adopted = known.Adopt(configuration, _place);
            if (ReferenceEquals(adopted, known) || await StoreAsync(known, adopted, cancellationToken))
            {
                return known.Configuration;
            }
        }
    }

    /// <summary>
    /// Reads the status of the database, for tools and health checks, and tests whether it can write: a server with a
    /// full disk, or one that was made read-only, still answers reads. A process does this test at most once a second.
    /// </summary>
    /// <returns>The status, with a problem if the database cannot be reached, refuses or cannot write.</returns>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            var login = _connections.LoginProbe.FindWarningAsync();
            var pool = _connections.Pool;
            var (problem, facts) = await RunAsync(
                connection => new NpgsqlCommand($"{ServerFacts.Query}; {DatabaseFacts.Query}", connection),
                DatabaseFacts.ReadWithServerAsync,
                cancellationToken);
            if (problem is not null)
            {
                _connections.Renew(pool); // A reload has changed the settings. New connections are refused.
                return new SlotStatus($"{_place} refuses to serve: {problem}");
            }

            problem = PostgresSlotVerifier.FindProblem(facts, Identity)
                ?? await _connections.WriteProbe.AskAsync(_writeTest.WriteAsync, _writeTest.CheckRightsAsync)
                    .WaitAsync(cancellationToken);
            var (epoch, floors) = (facts?.Identity.Configuration?.Epoch, facts?.Floors);
            return new SlotStatus(problem, epoch, floors?.Ballot, floors?.Version, facts?.RowsEstimate)
            {
                Caveat = problem is null && await IsPatroniAsync(cancellationToken) ? ManagedServers.Patroni : null,
                Warning = problem is null
                    ? _connections.WriteProbe.Warning ?? await login ?? await _connections.Marks.FindWarningAsync()
                    : null,
            };
        }
        catch (AcceptorUnavailableException failure)
        {
            return new SlotStatus(failure.Message);
        }
    }

    /// <summary>
    /// Reports the latest mark of this slot to the other slots. Otherwise, if a process ends at once, as tools do, a
    /// copy of the database could lack its changes undetected. Takes at most a second; does not throw.
    /// </summary>
    internal Task SettleAsync() => _connections.Marks.SettleAsync();

    /// <summary>Stores an adopted configuration, unless the database has changed since it was read.</summary>
    private async Task<bool> StoreAsync(StoreState known, StoreState adopted, CancellationToken cancellationToken)
    {
        try
        {
            return await RunAsync(
                connection => ConfigurationStatement.ToCommand(connection, known, adopted),
                ConfigurationStatement.ReadAsync,
                cancellationToken);
        }
        catch (AcceptorUnavailableException refusal) when (PostgresFailures.IsMissingRight(refusal.InnerException))
        {
            throw new AcceptorUnavailableException(
                $"{refusal.Message} The database does not know epoch {adopted.Configuration!.Epoch} of the cluster " +
                "yet. A silo can tell it, or: GRANT caspaxos_eraser TO the login.",
                mayHaveTakenEffect: false,
                refusal);
        }
        finally
        {
            _connections.Marks.Written(); // An older copy of the database would serve an older epoch.
        }
    }

    private Task<DatabaseFacts?> DescribeAsync(CancellationToken cancellationToken) => RunAsync(
        connection => new NpgsqlCommand(DatabaseFacts.Query, connection),
        reader => DatabaseFacts.ReadAsync(reader, CancellationToken.None),
        cancellationToken);

    /// <summary>Asks only once. A login that may not see the settings has a replica that serves all the same.</summary>
    private async Task<bool> IsPatroniAsync(CancellationToken cancellationToken)
    {
        try
        {
            return _isPatroni ??= await RunAsync(
                static connection => new NpgsqlCommand(ManagedServers.PatroniQuery, connection),
                ManagedServers.IsPatroniAsync,
                cancellationToken);
        }
        catch (AcceptorUnavailableException failure) when (PostgresFailures.IsMissingRight(failure.InnerException))
        {
            return _isPatroni ??= false;
        }
    }

    /// <summary>Closes the connections, unless other users in this process share them.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            _snapshots.Dispose();
            _connections.Release(_servers);
        }
    }

    /// <inheritdoc cref="Dispose"/>
    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    internal async Task<T> RunAsync<T>(
        Func<NpgsqlConnection, NpgsqlCommand> toCommand,
        Func<NpgsqlDataReader, Task<T>> readAsync,
        CancellationToken cancellationToken,
        Purpose purpose = Purpose.Upkeep)
    {
        var sent = false;
        var lane = CurrentLane();
        var room = purpose == Purpose.Scan ? lane.ScanRoom : lane.Room;
        try
        {
            var connection = await ConnectAsync(lane, room, purpose, cancellationToken);
            sent = true;
            var session = connection.ProcessID;
            var answer = WatchAsync(lane.Pool, session, lane.ExecuteAsync(room, connection, toCommand, readAsync));
            try
            {
                var patience = purpose == Purpose.Upkeep ? _options.UpkeepMax : Timeout.InfiniteTimeSpan;
                return await answer.WaitAsync(patience, RunningTime.OfProcess, cancellationToken);
            }
            catch (Exception) when (!answer.IsCompleted)
            {
                answer.IgnoreFailure();
                throw;
            }
        }
        catch (OperationCanceledException failure) when (cancellationToken.IsCancellationRequested)
        {
            var effect = sent ? "What was sent may still take effect." : "Nothing was sent.";
            throw new OperationCanceledException(
                $"{_place}: the caller stopped waiting. {effect}", failure, cancellationToken);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            throw PostgresFailures.Describe(_place, failure, sent);
        }
    }

    /// <summary>Goes on after the caller has left, because only the end shows if the connections are good.</summary>
    private async Task<T> WatchAsync<T>(AcceptorPool pool, int session, Task<T> answer)
    {
        try
        {
            return await pool.WaitAsync(answer, session);
        }
        catch (Exception failure)
            when (PostgresFailures.IsStorageTrouble(failure) && PostgresFailures.SpoilsConnections(failure))
        {
            _connections.Renew(pool);
            throw;
        }
    }

    /// <param name="lane">The connections to use.</param>
    /// <param name="room">The limit of connections in use.</param>
    /// <param name="purpose">A scan waits for room until the caller cancels.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    private async Task<NpgsqlConnection> ConnectAsync(
        ConnectionLane lane, SemaphoreSlim room, Purpose purpose, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposed != 0, this);
        using var deadline = RunningTime.Limit(Timeout.InfiniteTimeSpan, cancellationToken);
        if (purpose == Purpose.Scan)
        {
            await room.WaitAsync(cancellationToken);
            deadline.CancelAfter(_options.ConnectTimeout);
        }
        else
        {
            deadline.CancelAfter(_options.ConnectTimeout); // One timeout for both the room and the connection.
            await room.WaitAsync(deadline.Token);
        }

        try
        {
            return await lane.Pool.TakeAsync(purpose, deadline.Token, cancellationToken);
        }
        catch
        {
            room.Release();
            throw;
        }
    }

    /// <summary>
    /// Creates new room for a new pool: statements that hang on the old connections occupy the old room.
    /// </summary>
    private ConnectionLane CurrentLane()
    {
        var lane = Volatile.Read(ref _lane);
        var pool = _connections.Pool;
        if (lane.Pool == pool)
        {
            return lane;
        }

        var fresh = new ConnectionLane(pool, _options.ConnectionsMax);
        var found = Interlocked.CompareExchange(ref _lane, fresh, lane);
        return found == lane ? fresh : found;
    }
}
