using System.Security.Cryptography;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;

namespace CasPaxos.AdoNet;

/// <summary>
/// An acceptor that stores its registers as rows of a MariaDB, MySQL or SQL Server database.
/// <see cref="OptimisticReplica"/> has its rules. Safe for concurrent use.
/// </summary>
#pragma warning disable CA2213 // The semaphores have no handles, and late callers still use them.
internal sealed class AdoNetAcceptor : IAcceptor, ISnapshotSource, ISlotWitness, IDiskAcceptor, IDisposable
{
    /// <summary>The bytes that a row needs in a command, besides its key and its record.</summary>
    private const int RowBytes = 256;

    private readonly OptimisticReplica _replica = new(TimeProvider.System, NewGeneration);
    private readonly WriteProbe _probe = new(TimeProvider.System);
    private readonly LockMemory _locks = new();
    private readonly SemaphoreSlim _scanRoom = new(DatabaseLimits.ScanConnectionsMax);
    private readonly SemaphoreSlim _markRoom = new(2);
    private readonly SemaphoreSlim _witnessRoom = new(2);
    private readonly SemaphoreSlim _room;
    private readonly string _place;
    private readonly SqlDialect _dialect;
    private readonly ReplicaIdentity _identity;
    private readonly SlotServers _servers;
    private readonly SessionPool _pool;
    private readonly AdoNetLoginProbe _login;
    private readonly HeadGuard _guard;
    private readonly SlotMarks _marks;
    private readonly DatabaseSnapshots _snapshots;
    private int _isDisposed;

    public AdoNetAcceptor(
        AdoNetDatabase database, string place, ReplicaIdentity identity, AdoNetLimits limits, SlotServers servers)
    {
        (_place, _identity, _servers, _room) = (place, identity, servers, new(limits.ConnectionsMax));
        (_pool, _dialect) = (new(database, place, limits, AdmitAsync), database.Dialect);
        _login = new(database, identity.Incarnation, limits, _pool, _markRoom);
        _guard = new(identity.ClusterId, identity.Incarnation, _replica);
        _marks = new(
            identity.Incarnation,
            () => servers.FindWitnesses(identity.Incarnation),
            use => UseAsync(_markRoom, session => UseMarksAsync(session, use), CancellationToken.None),
            limits.WitnessTimeout);
        var snapshots = new SnapshotSet(
            epoch => AdoNetSnapshot.OpenAsync(this, _pool, place, epoch),
            reason => new AcceptorUnavailableException(
                $"{place}: {reason} In a database, it also ends with the process that took it.", false),
            TimeProvider.System)
        {
            IsDatabase = true,
        };
        _snapshots = new(snapshots, _dialect is MySqlDialect ? new MySqlChangeLog(this) : null);
        servers.Add(identity.Incarnation, this);
    }

    public ISnapshotStore Snapshots => _snapshots;

    public bool IsCold => false;

    public bool IsLocked => _locks.IsLocked || _pool.IsLocked;

    public TimeSpan ScanDebt => TimeSpan.Zero;

    /// <summary>Never 0, which stands for no generation in a read.</summary>
    public static long NewGeneration() => BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) | 1;

    /// <summary>Returns the bytes that a row needs in a command.</summary>
    public static long BytesOf(RegisterKey key, int recordBytes) => RowBytes + (key.Text.Length * 3L) + recordBytes;

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var erasures = batch.Count(static call => call.Request is AcceptorRequest.Erase);
        if (batch.Count == 0 || (erasures > 0 && erasures < batch.Count))
        {
            throw new ArgumentException("A batch has at least one call, and all calls have one lane.", nameof(batch));
        }

        try
        {
            var purpose = batch[0].Request is AcceptorRequest.Read ? Purpose.Read : Purpose.Write;
            return await UseAsync(_room, session => AskAsync(session, batch), cancellationToken, purpose);
        }
        catch (AcceptorUnavailableException failure)
            when (_dialect.IsFull(AdoNetDriver.NumberOf(failure.InnerException)))
        {
            _probe.NoteFullDisk(failure);
            throw;
        }
        catch (AcceptorUnavailableException failure)
            when (_dialect.IsLockTimeout(AdoNetDriver.NumberOf(failure.InnerException)))
        {
            _locks.Note();
            throw;
        }
        catch (AcceptorUnavailableException failure) when (MySqlRights.AreLacking(failure.InnerException))
        {
            throw MySqlRights.WithRemedy(failure);
        }
        finally
        {
            if (batch[0].Request is not AcceptorRequest.Read)
            {
                _marks.Written();
            }
        }
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(request.Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Limit, 10_000);
        return UseAsync(_scanRoom, ListAsync, cancellationToken, Purpose.Scan);

        async Task<ScanPage> ListAsync(ReplicaSession session)
        {
            var (read, isComplete) = await _guard.CheckAsync(
                session, () => TablePages.ReadAsync(session.Tables, request), static page => page.Read.Head);
            await _replica.ConfirmAsync(session.Tables, read, remembers: false);
            RequireEpoch(read.Head.State.Store, request.Epoch);
            return TablePages.ToPage(read, isComplete);
        }
    }

    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        var (before, after) = (default(Head), default(Head));
        try
        {
            (before, after) =
                await UseTablesAsync((replica, tables) => replica.ChangeAsync(tables, Adopt), cancellationToken);
            return before.State.Store.Configuration;
        }
        finally
        {
            if (before is null || before != after)
            {
                _marks.Written(); // An older copy of the database would serve an older epoch.
            }
        }

        HeadState Adopt(Head head) => head.State.Store.Adopt(configuration, _place) is var adopted
            && ReferenceEquals(adopted, head.State.Store) ? head.State : head.State with { Store = adopted };
    }

    /// <summary>Examines the server's settings again, and tests whether it can write. Does not throw.</summary>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            var login = _login.FindWarningAsync();
            var status = await ReadStatusAsync(cancellationToken);
            var writing = _probe.AskAsync(ProveWriteAsync, _dialect is MySqlDialect ? CheckRightsAsync : null);
            return await writing.WaitAsync(cancellationToken) is { } problem
                ? status with { Problem = problem }
                : status with { Warning = _probe.Warning ?? await login ?? await _marks.FindWarningAsync() };
        }
        catch (AcceptorUnavailableException failure)
        {
            return new SlotStatus(failure.Message);
        }
    }

    /// <remarks>It needs no clearance: servers that start together must answer each other before they serve.</remarks>
    public Task<IReadOnlyList<OpeningMark>> HearAsync(
        Guid other, OpeningMark? mark, CancellationToken cancellationToken) =>
        _pool.UseAsync<IReadOnlyList<OpeningMark>>(
            _witnessRoom,
            async session =>
            {
                // A replica that was restored may lack marks, so its answer would prove nothing.
                if ((await _guard.IdentifyAsync(session, mayBePromoted: true)).State.PutBack is { } reason)
                {
                    throw Refuse(reason);
                }

                var known = await session.Tables.RecallAsync(other);
                if (session.Server.Problem is { } problem)
                {
                    throw Refuse(problem, new UnfitWitnessException(known));
                }

                if (mark is { } told && Openings.FindForgotten(known, [told]) is not null)
                {
                    await session.Tables.HearAsync(other, told);
                }

                return known;
            },
            cancellationToken,
            onAnyServer: true);

    /// <inheritdoc cref="SlotMarks.SettleAsync"/>
    public Task SettleAsync() => _marks.SettleAsync();

    /// <summary>Runs rules on the tables, over a connection on which the replica may serve.</summary>
    public Task<T> UseTablesAsync<T>(
        Func<OptimisticReplica, IReplicaTables, Task<T>> work, CancellationToken cancellationToken) =>
        UseAsync(_room, session => work(_replica, _guard.Watch(session)), cancellationToken);

    /// <summary>Does the same for work that has statements of its own.</summary>
    public Task<T> UseSessionAsync<T>(
        Func<ReplicaSession, IReplicaTables, Task<T>> work, CancellationToken cancellationToken) =>
        UseAsync(_room, session => work(session, _guard.Watch(session)), cancellationToken, Purpose.Read);

    /// <exception cref="AcceptorUnavailableException">The replica is no member in this epoch.</exception>
    public void RequireEpoch(StoreState store, long epoch)
    {
        var state = store.Of(row: null);
        if (state.Epoch != epoch || state.IsRemoved)
        {
            throw Refuse(state.Epoch != epoch
                ? $"its configuration epoch is {state.Epoch}, not {epoch}."
                : "it is no member of the cluster.");
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _marks.Dispose();
            _snapshots.Dispose();
            _pool.Dispose();
        }
    }

    private AcceptorUnavailableException Refuse(string reason, Exception? cause = null) =>
        new($"{_place} refuses to serve: {reason}", mayHaveTakenEffect: false, cause);

    private static long BytesOf(AcceptorCall call) =>
        BytesOf(call.Key, call.Request is AcceptorRequest.Accept accept ? accept.Value.Length : 0);

    /// <summary>Sends a batch in as many commands as the server needs.</summary>
    private async Task<IReadOnlyList<AcceptorReply>> AskAsync(ReplicaSession session, IReadOnlyList<AcceptorCall> batch)
    {
        var (replies, most) = (new List<AcceptorReply>(batch.Count), session.Server.CommandBytesMax);
        while (replies.Count < batch.Count)
        {
            var bytes = 0L;
            AcceptorCall[] calls =
            [
                .. batch.Skip(replies.Count).Take(OptimisticReplica.CallsMax)
                    .TakeWhile(call => (bytes += BytesOf(call)) <= most),
            ];
            replies.AddRange(calls.Length > 0 ? await _replica.AskAsync(_guard.Watch(session), calls) :
            [
                new AcceptorReply.Denied(
                    $"The record needs {bytes} bytes, and a command of this replica's server takes {most}. Set its " +
                    "max_allowed_packet to more than twice the size of the record."),
            ]);
        }

        return replies;
    }

    private async Task<SlotStatus> ReadStatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await UseAsync(_markRoom, DescribeAsync, cancellationToken);
        }
        catch (AcceptorUnavailableException failure) when (AdoNetFailures.IsOtherServer(failure.InnerException))
        {
            return await UseAsync(_markRoom, DescribeAsync, cancellationToken); // A new connection says what it is.
        }
    }

    private async Task<SlotStatus> DescribeAsync(ReplicaSession session)
    {
        var server = await session.Sql.ExamineAsync();
        if (server.Problem is { } problem)
        {
            throw new InvalidDataException(problem);
        }

        var (_, configuration, floors) = (await _guard.Watch(session).ReadAsync([])).Head.State.Store;
        return new(Problem: null, configuration?.Epoch, floors.Ballot, floors.Version, server.RowsEstimate)
        {
            Caveat = server.Caveat,
        };
    }

    private Task<bool> ProveWriteAsync() => UseAsync(
        _markRoom,
        static async session =>
        {
            await session.Tables.CommitAsync();
            return true;
        },
        CancellationToken.None);

    private async Task CheckRightsAsync()
    {
        try
        {
            await UseAsync(_markRoom, MySqlRights.TestWriteAsync, CancellationToken.None);
        }
        catch (AcceptorUnavailableException failure) when (MySqlRights.AreLacking(failure.InnerException))
        {
            throw MySqlRights.WithRemedy(failure);
        }
    }

    private async Task<bool> UseMarksAsync(ReplicaSession session, Func<IMarkedStore, Task> use)
    {
        await use(new AdoNetMarks(session, _guard, _replica));
        return true;
    }

    private Task<T> UseAsync<T>(
        SemaphoreSlim room,
        Func<ReplicaSession, Task<T>> work,
        CancellationToken cancellationToken,
        Purpose purpose = Purpose.Upkeep) => _pool.UseAsync(
        room,
        async session =>
        {
            try
            {
                if (!session.IsAdmitted)
                {
                    await AdmitAsync(session);
                }

                return await work(session);
            }
            catch (Exception failure) when (_dialect is MySqlDialect && MySqlRights.AreLacking(failure))
            {
                await MySqlChangeLog.DetachIfBrokenAsync(session.Sql, failure);
                throw;
            }
        },
        cancellationToken,
        purpose: purpose);

    /// <summary>Lets the replica serve over a new connection, if it is no old copy (rule 5).</summary>
    private async Task<bool> AdmitAsync(ReplicaSession session)
    {
        if (session.HasIdled)
        {
            await session.ExamineAgainAsync(); // It has served as a witness, or waits since an earlier attempt.
        }

        // Its own configuration may name witnesses that have left.
        var stored = (await _guard.IdentifyAsync(session)).State.Store.Configuration;
        var newest = stored?.Epoch > _servers.Configuration?.Epoch ? stored : _servers.Configuration ?? stored;
        var problem = _servers.FindTwin(_identity.Slot, session.Server.Name)
            ?? await _marks.AdmitAsync(new AdoNetMarks(session, _guard, _replica), newest);
        session.Tables.MayHaveWritten = false; // Nothing of the caller's.
        session.IsAdmitted = problem is null;
        return problem is null ? true : throw Refuse(problem);
    }
}
