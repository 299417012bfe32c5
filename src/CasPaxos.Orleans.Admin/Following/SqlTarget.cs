using System.Data;
using System.Data.Common;
using CasPaxos.Following;
using CasPaxos.Logs;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Following;
using Npgsql;

namespace CasPaxos.Orleans.Following;

/// <summary>A key cannot be applied. The message is safe for the ledger, because it quotes no value.</summary>
internal sealed class KeyFailedException(string reason, Exception? cause = null) : Exception(reason)
{
    /// <summary>Set if the key's parts cannot be read. Nothing then shows that its rows are wrong.</summary>
    public Exception? Unreadable => cause;
}

/// <summary>
/// A target in SQLite or PostgreSQL. It owns the connection and the transactions, and keeps a failing key from stopping
/// the others (rule Q8). A derived class writes the rows.
/// </summary>
internal abstract class SqlTarget : IFollowerTarget, IAsyncDisposable
{
    private const string Savepoint = "caspaxos";

    /// <summary>
    /// A paused follower must not keep the head locked, and a constraint must fail while its key is known. A table that
    /// was just empty has statistics with which each batch would read all of it.
    /// </summary>
    private const string PostgresSettings = """
        SET LOCAL idle_in_transaction_session_timeout = '2min'; SET CONSTRAINTS ALL IMMEDIATE; SET LOCAL jit = off;
        SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off
        """;

    /// <summary>The keys of the current commit whose rows make the driver close its connection.</summary>
    private readonly Dictionary<RegisterKey, Exception> _breakers = [];
    private SqlLedger? _ledger;

    public abstract IReadOnlyList<string> Prefixes { get; }

    /// <summary>Gets each key that has failed.</summary>
    public Action<RegisterKey, Exception>? OnFailure { get; init; }

    protected SqlSession Sql => _ledger!.Sql;

    public abstract bool Covers(RegisterKey key);

    public Task<TargetHead?> ReadHeadAsync(CancellationToken stop) => UseAsync(one => one.ReadHeadAsync(stop), stop);

    public Task<IReadOnlyDictionary<RegisterKey, LedgerEntry>> ReadLedgerAsync(
        IReadOnlyList<RegisterKey> keys, CancellationToken stop) => UseAsync(one => one.ReadAsync(keys, stop), stop);

    public Task<IReadOnlyList<RegisterKey>> ListLedgerAsync(
        RegisterKey? after, int limit, bool onlyFailed, CancellationToken stop) =>
        UseAsync(ledger => ledger.ListAsync(after, limit, onlyFailed, stop), stop);

    public async Task<long?> TryCommitAsync(
        long? stamp, TargetHead head, IReadOnlyList<KeyChange> changes, CancellationToken stop)
    {
        _breakers.Clear();
        try
        {
            return await UseAsync(ledger => CommitAsync(ledger, stamp, head, [.. changes], stop), stop);
        }
        catch (BrokenByRowException)
        {
            await FindBreakersAsync([.. changes], head.Build, stop);
            return await UseAsync(ledger => CommitAsync(ledger, stamp, head, [.. changes], stop), stop);
        }
    }

    /// <summary>Connects if necessary. After any failure, the next call gets a new connection.</summary>
    public async Task<T> UseAsync<T>(Func<SqlLedger, Task<T>> use, CancellationToken stop)
    {
        try
        {
            return await use(_ledger ??= await ConnectAsync(stop));
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
    }

    /// <summary>Closes the connection, which rolls an open transaction back.</summary>
    public ValueTask DisposeAsync()
    {
        _ledger = null;
        return DisconnectAsync();
    }

    protected abstract Task<SqlLedger> ConnectAsync(CancellationToken stop);

    protected abstract ValueTask DisconnectAsync();

    /// <summary>Runs in the transaction with which a new definition takes the target.</summary>
    protected virtual Task BeginBuildAsync(SqlLedger ledger, CancellationToken stop) => Task.CompletedTask;

    /// <summary>Writes the rows of readable registers. Returns the entry of each; null for an absent one.</summary>
    protected abstract Task<List<LedgerEntry?>> WriteAsync(KeyChange[] changes, long build, CancellationToken stop);

    /// <summary>Called after the write of one key was rolled back. Returns the entry for what rows it leaves.</summary>
    protected virtual Task<LedgerEntry?> CleanUpAsync(KeyChange change, long build, CancellationToken stop) =>
        Task.FromResult(change.Before);

    /// <summary>
    /// True if the database has refused a row: for its data, a constraint, its size, in a trigger, or by a policy. A
    /// missing grant has the same code as a policy, but concerns all rows.
    /// </summary>
    protected virtual bool IsAboutRow(DbException failure) => failure.SqlState?[..2] is "22" or "23" or "54" or "P0"
        || failure is PostgresException { Routine: "ExecWithCheckOptions" };

    /// <summary>True if no row of a change may be written, because no savepoint could undo its failure.</summary>
    protected bool BreaksConnection(KeyChange change) => _breakers.ContainsKey(change.Key);

    /// <summary>Undoes a step that fails because of a key, and returns why. Any other failure ends the pass.</summary>
    protected async Task<Exception?> TryAsync(Func<Task> step, CancellationToken stop)
    {
        Exception? found = null;
        await Sql.Transaction!.SaveAsync(Savepoint, stop);
        try
        {
            await step();
        }
        catch (Exception failure) when (!stop.IsCancellationRequested && !EndsPass(failure))
        {
            found = Sql.Connection.State == ConnectionState.Open ? failure : throw new BrokenByRowException(failure);
            await Sql.Transaction.RollbackAsync(Savepoint, stop);
        }

        await Sql.Transaction.ReleaseAsync(Savepoint, stop);
        return found;
    }

    private static string Describe(Exception failure) => failure switch
    {
        KeyFailedException => failure.Message,
        _ when failure.GetBaseException() is DbException { SqlState: { } state } => $"SQLSTATE {state}",
        _ => failure.GetBaseException().GetType().Name,
    };

    private bool EndsPass(Exception? failure) => failure switch
    {
        null => false,
        DbException database => !IsAboutRow(database),
        RegisterException or RegisterGrainException or AcceptorUnavailableException or LogUnavailableException
            or LogConflictException or AdminException or BrokenByRowException => true,
        _ => EndsPass(failure.InnerException),
    };

    /// <summary>Without a head, only the ledger shows whose rows these are. A comparison would delete them.</summary>
    private async Task RequireOwnLedgerAsync(SqlLedger ledger, CancellationToken stop)
    {
        RegisterKey? after = null;
        while (await ledger.ListAsync(after, ListQuery.LimitDefault, onlyFailed: false, stop) is [.., var last] keys)
        {
            if (keys.Where(key => !Covers(key)).ToList() is [var other, ..])
            {
                throw AdminException.Refuse(
                    $"The tables have rows of '{other}', which would be deleted. Use the service id, key prefixes " +
                    "and mappings that have filled them, or name another database.");
            }

            after = last;
        }
    }

    private async Task<DbTransaction> BeginAsync(CancellationToken stop)
    {
        Sql.Transaction = await Sql.Connection.BeginTransactionAsync(stop);
        if (Sql.IsPostgres)
        {
            await Sql.ExecuteAsync(PostgresSettings, [], stop);
        }

        return Sql.Transaction;
    }

    /// <summary>
    /// Npgsql closes its connection if it cannot encode a value that it has begun to send. So this halves the changes
    /// in transactions of their own, which are rolled back.
    /// </summary>
    private async Task FindBreakersAsync(KeyChange[] changes, long build, CancellationToken stop)
    {
        try
        {
            await UseAsync(
                async _ =>
                {
                    await using var transaction = await BeginAsync(stop);
                    await ApplyAsync(changes, build, stop);
                    return Sql.Transaction = null;
                },
                stop);
        }
        catch (BrokenByRowException broken) when (changes is [var only])
        {
            _breakers[only.Key] = broken.InnerException!;
        }
        catch (BrokenByRowException)
        {
            await FindBreakersAsync(changes[..(changes.Length / 2)], build, stop);
            await FindBreakersAsync(changes[(changes.Length / 2)..], build, stop);
        }
    }

    private async Task<long?> CommitAsync(
        SqlLedger ledger, long? stamp, TargetHead head, KeyChange[] changes, CancellationToken stop)
    {
        if (stamp is null)
        {
            await RequireOwnLedgerAsync(ledger, stop);
        }

        await using var transaction = await BeginAsync(stop);
        var failed = await ledger.TrySwapHeadAsync(stamp, head, stop);
        if (failed is not null && head.BeginsBuild)
        {
            await BeginBuildAsync(ledger, stop);
        }

        if (failed is not null && changes.Length > 0)
        {
            failed += await ledger.WriteAsync(changes, await ApplyAsync(changes, head.Build, stop), stop);
        }

        await transaction.CommitAsync(stop);
        Sql.Transaction = null;
        return failed;
    }

    /// <summary>
    /// Writes all at once. If that fails, it halves the changes until it has the keys that are to blame.
    /// </summary>
    private async Task<List<LedgerEntry?>> ApplyAsync(KeyChange[] changes, long build, CancellationToken stop)
    {
        List<LedgerEntry?> entries = [];
        var failure = Array.Exists(changes, static change => change.Current is null)
            ? new KeyFailedException("The register cannot be read. Run 'caspaxos verify'.")
            : Array.Find(changes, BreaksConnection) is { } breaker ? _breakers[breaker.Key]
            : await TryAsync(async () => entries = await WriteAsync(changes, build, stop), stop);
        if (failure is null)
        {
            foreach (var (change, entry) in changes.Zip(entries).Where(static one => one.Second?.Failure is not null))
            {
                OnFailure?.Invoke(change.Key, new KeyFailedException(entry!.Failure!));
            }

            return entries;
        }

        if (changes is not [var only])
        {
            var half = changes.Length / 2;
            var first = await ApplyAsync(changes[..half], build, stop);
            return [.. first, .. await ApplyAsync(changes[half..], build, stop)];
        }

        var left = only.Before;
        if (only.Current is not null && failure is not KeyFailedException { Unreadable: not null })
        {
            await TryAsync(async () => left = await CleanUpAsync(only, build, stop), stop);
        }

        OnFailure?.Invoke(only.Key, (failure as KeyFailedException)?.Unreadable ?? failure);
        return [(left ?? new(ETag.Absent, build)) with { Failure = Describe(failure) }];
    }

    private sealed class BrokenByRowException(Exception cause)
        : Exception("The driver has closed its connection, because it cannot send a row.", cause);
}
