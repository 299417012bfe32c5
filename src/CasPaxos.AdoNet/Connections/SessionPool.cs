using System.Diagnostics;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <summary>The connections of one acceptor to its database. Safe for concurrent use.</summary>
internal sealed class SessionPool : IDisposable
{
    /// <summary>Commands that hang must not use up the connections of a server that others share.</summary>
    private const int AbandonedMax = 8;

    /// <summary>Below the time after which load balancers forget a silent connection.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(60);

    /// <summary>The same for a connection of the application's pool, which others may need.</summary>
    private static readonly TimeSpan BorrowedIdleMax = TimeSpan.FromSeconds(4);

    private readonly Lock _gate = new();
    private readonly List<(ReplicaSession Session, long Since)> _idle = []; // The latest one is at the end.
    private readonly AdoNetDatabase _database;
    private readonly string _place;
    private readonly AdoNetLimits _limits;
    private readonly ConnectionLoans _loans;
    private readonly ITimer _trimmer;
    private int _abandoned;
    private int _era; // A connection of an earlier era is suspect.
    private bool _isDisposed;

    public SessionPool(AdoNetDatabase database, string place, AdoNetLimits limits)
    {
        (_database, _place, _limits) = (database, place, limits);
        _loans = new(failure => database.Dialect.IsCrowded(AdoNetDriver.NumberOf(failure.InnerException)));
        var (idleMax, period) = (database.IsBorrowed ? BorrowedIdleMax : IdleMax, BorrowedIdleMax / 2);
        _trimmer = TimeProvider.System.CreateDetachedTimer(_ => CloseIdle(idleMax), state: null, period, period);
    }

    /// <summary>Runs work on a connection, within the time limit. A failure closes all connections.</summary>
    /// <param name="room">Limits the connections that such work uses at a time.</param>
    /// <param name="work">The work.</param>
    /// <param name="cancellationToken">Stops waiting. What was sent may still take effect.</param>
    /// <param name="onAnyServer">True if the work itself deals with a server that is unsuitable or read-only.</param>
    /// <exception cref="AcceptorUnavailableException">The work has failed.</exception>
    public async Task<T> UseAsync<T>(
        SemaphoreSlim room,
        Func<ReplicaSession, Task<T>> work,
        CancellationToken cancellationToken,
        bool onAnyServer = false)
    {
        var patience = _limits.ConnectTimeout + _limits.AnswerTimeout;
        if (!await room.WaitAsync(patience, RunningTime.OfProcess, cancellationToken))
        {
            throw new AcceptorUnavailableException($"{_place}: no connection in time.", mayHaveTakenEffect: false);
        }

        try
        {
            var era = Volatile.Read(ref _era);
            var session = await _loans.TakeAsync<ReplicaSession>(
                token => new(TakeAsync(token, onAnyServer)), _limits.ConnectTimeout, cancellationToken);
            try
            {
                return await RunAsync(session, era, work, cancellationToken);
            }
            finally
            {
                _loans.Returned();
            }
        }
        finally
        {
            room.Release();
        }
    }

    /// <summary>Takes a connection out of the pool. The caller disposes it.</summary>
    /// <exception cref="AcceptorUnavailableException">There is none, or the server is unsuitable.</exception>
    public async Task<ReplicaSession> TakeAsync(CancellationToken cancellationToken, bool onAnyServer = false)
    {
        lock (_gate)
        {
            if (_idle is [.., var latest])
            {
                _idle.RemoveAt(_idle.Count - 1);
                return latest.Session;
            }

            if (_isDisposed || _abandoned >= AbandonedMax)
            {
                throw new AcceptorUnavailableException(
                    _isDisposed ? $"{_place}: it is closed." : $"{_place}: {_abandoned} commands have had no answer.",
                    mayHaveTakenEffect: false);
            }
        }

        try
        {
            var session = await ReplicaSession.OpenAsync(_database, _limits.ConnectTimeout, cancellationToken);
            if (!onAnyServer && session.Server.Problem is { } problem)
            {
                Close(session);
                throw new InvalidDataException(problem);
            }

            return session;
        }
        catch (Exception failure) when (IsTrouble(failure, cancellationToken))
        {
            throw AdoNetFailures.Describe(_place, failure, mayHaveTakenEffect: false);
        }
    }

    /// <summary>Closes the idle connections, and the others when they return. New ones are examined again.</summary>
    public void Renew()
    {
        Interlocked.Increment(ref _era);
        CloseIdle(TimeSpan.Zero);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        _trimmer.Dispose();
        Renew();
    }

    private static bool IsTrouble(Exception failure, CancellationToken cancellationToken) =>
        AdoNetFailures.IsStorageTrouble(failure)
        && !(failure is OperationCanceledException && cancellationToken.IsCancellationRequested);

    private static void Close(ReplicaSession session) => _ = Detached.Run(() => session.DisposeAsync().AsTask());

    private async Task<T> RunAsync<T>(
        ReplicaSession session, int era, Func<ReplicaSession, Task<T>> work, CancellationToken cancellationToken)
    {
        session.Tables.MayHaveWritten = false;
        var answer = work(session);
        try
        {
            var result = await answer.WaitAsync(_limits.AnswerTimeout, RunningTime.OfProcess, cancellationToken);
            GiveBack(session, era);
            return result;
        }
        catch (AcceptorUnavailableException)
        {
            // The work has refused its request. Replicas that wait for each other need their connections as witnesses.
            GiveBack(session, era);
            throw;
        }
        catch (Exception failure)
        {
            session.Sql.Abandon();
            var mayHaveTakenEffect = !answer.IsCompleted || session.Tables.MayHaveWritten;
            _ = Detached.Start(() => CloseAfterAsync(session, answer));
            if (failure is OperationCanceledException && cancellationToken.IsCancellationRequested)
            {
                throw new OperationCanceledException(
                    $"{_place}: the caller stopped waiting. What was sent may still take effect.",
                    failure,
                    cancellationToken);
            }

            if (!AdoNetFailures.IsStorageTrouble(failure))
            {
                throw;
            }

            if (!_database.Dialect.IsLockTimeout(AdoNetDriver.NumberOf(failure)))
            {
                Renew(); // The server may have restarted, or its tables or settings have changed.
            }

            throw AdoNetFailures.Describe(_place, failure, mayHaveTakenEffect);
        }
    }

    private async Task CloseAfterAsync(ReplicaSession session, Task answer)
    {
        Interlocked.Increment(ref _abandoned);
        await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Decrement(ref _abandoned);
        Close(session);
    }

    private void GiveBack(ReplicaSession session, int era)
    {
        lock (_gate)
        {
            if (era == _era && !_isDisposed && session.Server.Problem is null)
            {
                session.HasIdled = true;
                _idle.Add((session, Stopwatch.GetTimestamp()));
                return;
            }
        }

        Close(session);
    }

    /// <summary>Closes the connections that are idle for this long, and all but the latest one sooner.</summary>
    private void CloseIdle(TimeSpan age)
    {
        lock (_gate)
        {
            while (_idle is [var oldest, ..] && Stopwatch.GetElapsedTime(oldest.Since) is var idle
                && (idle >= age || (idle >= DatabaseLimits.SurplusIdleMax && _idle.Count > 1)))
            {
                _idle.RemoveAt(0);
                Close(oldest.Session);
            }
        }
    }
}
