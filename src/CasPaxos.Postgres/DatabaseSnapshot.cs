using System.Data;
using System.Globalization;
using CasPaxos.ChangeLogs;
using CasPaxos.Cuts;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Maintenance;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// A snapshot of a database (rules 31 and 33). One session holds the guard alone, by an erasure of nothing. Meanwhile a
/// second one begins a <see cref="SnapshotTransaction"/>. The server ends both sessions if this process is silent. Each
/// write of a register passes all its versions since the oldest transaction began, so a long snapshot moves on to new
/// transactions. Safe for concurrent use.
/// </summary>
/// <remarks>Like <see cref="PostgresAcceptor"/>, it never cancels a statement.</remarks>
#pragma warning disable CA2213 // The semaphore has no handle, and late callers still use it.
internal sealed class DatabaseSnapshot : IDatabaseSnapshot
{
    /// <summary>How long a silo with default settings waits for a lock.</summary>
    private static readonly TimeSpan WriterPatienceMax = TimeSpan.FromMilliseconds(750);

    /// <summary>The reads of the backup wait meanwhile.</summary>
    private static readonly TimeSpan RollTimeMax = TimeSpan.FromSeconds(5);

    /// <summary>A table of so few pages is saved whole, which is cheaper than to follow its log.</summary>
    private const int SmallPages = 10;

    private const string Columns = SnapshotTransaction.Columns;

    private const string NoIdentity = "it has no identity.";

    private const string Rights = $"""
        SELECT has_function_privilege('caspaxos.erase(uuid, bigint, bytea[], bigint[], uuid[], bigint[])', 'EXECUTE'),
               bool_and(has_column_privilege('caspaxos.register', name, 'SELECT'))
          FROM string_to_table('{Columns}', ', ') AS name
        """;

    private readonly SemaphoreSlim _turn = new(1);
#pragma warning restore CA2213
    private readonly SharedConnections _connections;
    private readonly AcceptorPool _pool;
    private readonly string _place;
    private readonly Guid _incarnation;
    private readonly long _epoch;
    private readonly TimeSpan _writerPatience;
    private readonly TimeSpan _connectTimeout;
    private readonly TimeSpan _rollAfter;
    private readonly Hold _hold;
    private NpgsqlConnection? _guard;
    private NpgsqlTransaction? _holding;
    private RollingSnapshot? _rows;
    private bool _mayBeSmall;
    private string _end = "its snapshot has ended.";

    private DatabaseSnapshot(
        SharedConnections connections, string place, Guid incarnation, long epoch, PostgresAcceptorOptions options)
    {
        (_pool, _place, _incarnation, _epoch, _hold) = (connections.Pool, place, incarnation, epoch, new Hold(epoch));
        _connections = connections;
        _connectTimeout = options.ConnectTimeout * 2;
        _rollAfter = options.RollAfter;

        // The command has a longer timeout than the silos, so their patience limits the hold too.
        _writerPatience = TimeSpans.Min(Connections.LockTimeoutOf(options), WriterPatienceMax);
    }

    private SnapshotTransaction? Transaction => (SnapshotTransaction?)_rows?.Transaction;

    private RollingSnapshot KeptRows => _hold.IsKept ? _rows! : throw Refuse(_end);

    /// <summary>Makes the set for the snapshots that this process takes of a database.</summary>
    public static DatabaseSnapshots NewSet(
        SharedConnections connections, string place, PostgresAcceptor acceptor, PostgresAcceptorOptions options)
    {
        // Writers queue behind a fence that waits, and a command is more patient than they are.
        var hurriedLog = new ChangeLog(new PostgresChangeLog(acceptor) { FenceWaitMax = WriterPatienceMax / 5 });
        var set = new SnapshotSet(
            OpenAsync,
            reason => new AcceptorUnavailableException(
                $"{place}: {reason} In a database, it also ends with the process that took it.",
                mayHaveTakenEffect: false),
            TimeProvider.System)
        {
            IsDatabase = true,
        };
        return new(set, new PostgresChangeLog(acceptor));

        async Task<IStoreSnapshot> OpenAsync(long epoch)
        {
            var snapshot = new DatabaseSnapshot(connections, place, acceptor.Identity.Incarnation, epoch, options);
            try
            {
                await snapshot.RunAsync(() => snapshot.ConnectAsync(hurriedLog));
                return snapshot;
            }
            catch (AcceptorUnavailableException failure)
                when (failure.InnerException is { } cause && PostgresFailures.SpoilsConnections(cause))
            {
                connections.Renew(snapshot._pool); // The other idle connections may be broken too.
                throw;
            }
        }
    }

    public static string Milliseconds(TimeSpan time) =>
        Math.Max(1, (long)time.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);

    public Task HoldAsync(TimeSpan limit) => RunAsync(async () =>
    {
        if (_guard is null || _holding is not null)
        {
            throw Refuse("it has had this hold before.");
        }

        // A writer may wait while the guard is requested, and while it is held. Its lock timeout must cover both. The
        // hold may take most of it, because it lasts two round trips, and the request waits only for a commit.
        var most = TimeSpans.Min(limit, _writerPatience * 0.8);
        var wait = TimeSpans.Min(most, _writerPatience - most);
        _holding = await _guard.BeginTransactionAsync(IsolationLevel.ReadCommitted);
        await ExecuteAsync(_guard, string.Create(CultureInfo.InvariantCulture, $$"""
            {{Poolers.PreambleOf(_guard)}}
            SET LOCAL lock_timeout = {{Milliseconds(wait)}};
            SET LOCAL idle_in_transaction_session_timeout = {{Milliseconds(most)}};
            SELECT FROM caspaxos.erase('{{_incarnation}}', {{_epoch}}, '{}', '{}', '{}', '{}')
            """));

        return (await Transaction!.BeginAsync() is { } facts ? _hold.Begin(facts.State) : NoIdentity) is { } refusal
            ? throw Refuse(refusal)
            : true;
    });

    public async Task<bool> ReleaseAsync()
    {
        try
        {
            return await RunAsync(async () =>
            {
                if (_hold.StopsChanges)
                {
                    await _holding!.CommitAsync(); // Fails if the server has ended the session, and so the hold.
                    await EndGuardAsync();
                    Detached.Run(RollAsync).IgnoreFailure(); // A failure ends the snapshot, and the next read names it.
                }
                else if (_hold.IsKept && Transaction is not null)
                {
                    await Transaction.KeepAliveAsync();
                }

                return _hold.Release();
            });
        }
        catch (AcceptorUnavailableException)
        {
            return false; // A statement that fails ends its transaction.
        }
    }

    public Task<CutPage> ReadAsync(RegisterKey? after, int limit) => RunAsync(() => KeptRows.ReadAsync(after, limit));

    public Task<IReadOnlyList<CutRow>> ReadKeysAsync(IReadOnlyList<RegisterKey> keys) =>
        RunAsync(() => KeptRows.ReadKeysAsync(keys));

    public void Dispose() => _ = Detached.Start(() => RunAsync(() =>
    {
        _hold.End();
        return Task.FromResult(true);
    }));

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Other replicas save rows too, and the file of the backup may need the same disk.</summary>
    private static long FindSpareBytes() => new DriveInfo(Path.GetTempPath()).AvailableFreeSpace / 32;

    private async Task<bool> ConnectAsync(ChangeLog log)
    {
        using var deadline = new CancellationTokenSource(_connectTimeout);
        _guard = await _pool.TakeAsync(deadline.Token);
        var facts = await DatabaseFacts.ReadAsync(_guard, CancellationToken.None);
        if (FindRefusal(facts) is { } refusal)
        {
            throw Refuse(refusal);
        }

        await RequireRightsAsync();
        _mayBeSmall = facts!.RowsEstimate < SmallPages * JournalPage.KeysMax;

        // The hold waits for all writers that have begun, so the first transaction has each change up to here.
        var start = await FindPositionAsync(log, deadline.Token);
        var saved = new SavedRows(ScratchFile.Create, MemoryBudget.OfProcess.SavedRowBytes, FindSpareBytes);
        _rows = new(await ConnectReaderAsync(), saved, log, _epoch, start);
        return true;
    }

    /// <returns>Null if the log is off, or cannot be read now.</returns>
    private async Task<long?> FindPositionAsync(ChangeLog log, CancellationToken deadline)
    {
        try
        {
            var view = await log.LookAsync(_epoch, deadline);
            return view.History is null ? null : ChangeLogRules.PositionOf(view, view.Last);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<SnapshotTransaction> ConnectReaderAsync()
    {
        using var deadline = new CancellationTokenSource(_connectTimeout);
        var pool = _connections.Pool; // A lost connection may have replaced the first one.
        return new(pool, await pool.TakeAsync(deadline.Token));
    }

    private string? FindRefusal(DatabaseFacts? facts) => facts is null ? NoIdentity : _hold.FindRefusal(facts.State);

    private async Task RollAsync()
    {
        var pause = _rollAfter;
        await Task.Delay(pause);
        await WhileKeptAsync((rows, deadline) => rows.TrySaveAllAsync(_mayBeSmall ? SmallPages : 0, deadline));
        while (await WhileKeptAsync(RollOnceAsync))
        {
            await Task.Delay(pause);
        }

        // A roll that fails may have taken the last sessions of a server or a pooler from the silos.
        async Task RollOnceAsync(RollingSnapshot rows, CancellationToken deadline) =>
            pause = await rows.TryRollAsync(() => TryBeginAsync(deadline), deadline)
                ? _rollAfter
                : TimeSpans.Min(pause * 4, SnapshotSet.IdleMax);

        Task<bool> WhileKeptAsync(Func<RollingSnapshot, CancellationToken, Task> step) => RunAsync(async () =>
        {
            using var deadline = new CancellationTokenSource(RollTimeMax);
            await (_hold.IsKept ? step(_rows!, deadline.Token) : Task.CompletedTask);
            return _hold.IsKept && _rows!.CanRoll;
        });
    }

    /// <summary>After a failure, the present transaction still shows the moment.</summary>
    private async Task<IReadTransaction?> TryBeginAsync(CancellationToken deadline)
    {
        var serverStart = Transaction!.ServerStart;
        SnapshotTransaction? next = null;
        var beginning = BeginAsync();
        await ((Task)beginning.WaitAsync(deadline)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (beginning is { IsCompletedSuccessfully: true, Result: true })
        {
            return next;
        }

        EndLaterAsync().IgnoreFailure();
        return null;

        async Task<bool> BeginAsync()
        {
            next = await ConnectReaderAsync();
            return FindRefusal(await next.BeginAsync()) is null && next.ServerStart == serverStart;
        }

        async Task EndLaterAsync()
        {
            await ((Task)beginning).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await (next?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    private async Task RequireRightsAsync()
    {
        await using var command = new NpgsqlCommand(Rights, _guard);
        await using var reader = await command.ExecuteReaderAsync();
        await reader.ReadAsync();
        var remedy = !reader.GetBoolean(0) ? "GRANT caspaxos_eraser TO the login; " : "";
        if (!reader.GetBoolean(0) || !reader.GetBoolean(1))
        {
            throw new CutException(
                CutProblem.MissingRight,
                $"{_place}: the login may not take a snapshot. Use the login of the database's owner, or let the " +
                $"owner run: {remedy}GRANT SELECT ({Columns}) ON caspaxos.register TO caspaxos_eraser.");
        }
    }

    /// <summary>Runs one step at a time. A failure ends the snapshot, which then frees its connections.</summary>
    private async Task<T> RunAsync<T>(Func<Task<T>> step)
    {
        await _turn.WaitAsync();
        try
        {
            return await step();
        }
        catch (Exception failure)
        {
            _hold.End();
            if (!PostgresFailures.IsStorageTrouble(failure))
            {
                throw;
            }

            _end = $"its snapshot has ended: {PostgresFailures.Reason(failure, sent: true)}";
            throw PostgresFailures.Describe(_place, failure, sent: _guard is not null || _rows is not null);
        }
        finally
        {
            if (_hold.IsEnded)
            {
                await EndGuardAsync();
                await (_rows?.DisposeAsync() ?? ValueTask.CompletedTask);
                _rows = null;
            }

            _turn.Release();
        }
    }

    private async Task EndGuardAsync()
    {
        await (_guard is null ? ValueTask.CompletedTask : _pool.RollBackAsync(_guard, _holding));
        _guard = null;
        _holding = null;
    }

    private AcceptorUnavailableException Refuse(string reason) => new($"{_place}: {reason}", mayHaveTakenEffect: false);
}
