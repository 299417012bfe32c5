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

    /// <summary>The time for an answer that the server has just sent.</summary>
    private static readonly TimeSpan AnswerGrace = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly List<(ReplicaSession Session, long Since)> _idle = []; // The latest one is at the end.
    private readonly AdoNetDatabase _database;
    private readonly string _place;
    private readonly AdoNetLimits _limits;
    private readonly ConnectionLoans _loans;
    private readonly LateConnections<Loan> _late;
    private readonly LateAnswers _answers;
    private readonly ITimer _trimmer;
    private int _abandoned;
    private int _era; // A connection of an earlier era is suspect.
    private bool _isDisposed;

    /// <param name="database">The database.</param>
    /// <param name="place">The replica and its address, for messages.</param>
    /// <param name="limits">The limits.</param>
    /// <param name="admitAsync">Readies a connection that has opened late, so that no batch has to do it.</param>
    public SessionPool(
        AdoNetDatabase database, string place, AdoNetLimits limits, Func<ReplicaSession, Task<bool>> admitAsync)
    {
        _late = new(loan => RunAsync(loan, async session => session.IsAdmitted || await admitAsync(session)));
        _answers = new(limits.AnswerTimeout, limits.LateAnswerMax);
        (_database, _place, _limits) = (database, place, limits);
        _loans = new(failure => database.Dialect.IsCrowded(AdoNetDriver.NumberOf(failure.InnerException)));
        var (idleMax, period) = (database.IsBorrowed ? BorrowedIdleMax : IdleMax, BorrowedIdleMax / 2);
        _trimmer = TimeProvider.System.CreateDetachedTimer(_ => CloseIdle(idleMax), state: null, period, period);
    }

    /// <inheritdoc cref="LateConnections{T}.IsLocked"/>
    public bool IsLocked => _late.IsLocked;

    /// <summary>Runs work on a connection, within the time limit. A failure closes all connections.</summary>
    /// <param name="room">Limits the connections that such work uses at a time.</param>
    /// <param name="work">The work.</param>
    /// <param name="cancellationToken">Stops waiting. What was sent may still take effect.</param>
    /// <param name="onAnyServer">True if the work itself deals with a server that is unsuitable or read-only.</param>
    /// <param name="purpose">Upkeep does not wait for a late answer.</param>
    /// <exception cref="AcceptorUnavailableException">The work has failed.</exception>
    public async Task<T> UseAsync<T>(
        SemaphoreSlim room,
        Func<ReplicaSession, Task<T>> work,
        CancellationToken cancellationToken,
        bool onAnyServer = false,
        Purpose purpose = Purpose.Upkeep)
    {
        var patience = _limits.ConnectTimeout + _limits.AnswerTimeout;
        if (!await room.WaitAsync(patience, RunningTime.OfProcess, cancellationToken))
        {
            throw new AcceptorUnavailableException($"{_place}: no connection in time.", mayHaveTakenEffect: false);
        }

        try
        {
            var loan = await BorrowAsync(onAnyServer, purpose, cancellationToken);
            var answer = RunAsync(loan, work);
            var longest = purpose == Purpose.Upkeep ? _limits.AnswerTimeout : Timeout.InfiniteTimeSpan;
            await ((Task)answer).WaitAsync(longest, RunningTime.OfProcess, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (answer.IsCompleted)
            {
                return await answer;
            }

            // The work goes on, because only its end shows whether the connections are good.
            _ = Detached.Start(() => CountUntilAsync(answer));
            throw cancellationToken.IsCancellationRequested
                ? new OperationCanceledException(
                    $"{_place}: the caller stopped waiting. What was sent may still take effect.", cancellationToken)
                : AdoNetFailures.Describe(_place, new TimeoutException(), mayHaveTakenEffect: true);
        }
        finally
        {
            room.Release();
        }
    }

    /// <summary>Takes a connection out of the pool. The caller disposes it.</summary>
    /// <exception cref="AcceptorUnavailableException">There is none, or the server is unsuitable.</exception>
    public Task<ReplicaSession> TakeAsync(CancellationToken cancellationToken) =>
        TakeAsync(_limits.ConnectTimeout, onAnyServer: false, cancellationToken);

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

    private async Task<ReplicaSession> TakeAsync(
        TimeSpan timeout, bool onAnyServer, CancellationToken cancellationToken)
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
            var session = await ReplicaSession.OpenAsync(_database, timeout, cancellationToken);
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

    private async Task<Loan> BorrowAsync(bool onAnyServer, Purpose purpose, CancellationToken cancellationToken)
    {
        var era = Volatile.Read(ref _era);
        var openingMax = TimeSpans.Max(_limits.ConnectTimeout, _limits.LateAnswerMax);
        using var deadline = RunningTime.Limit(_limits.ConnectTimeout + AnswerGrace, cancellationToken);
        try
        {
            return await _late.TakeAsync(LendAsync, purpose, deadline.Token, cancellationToken);
        }
        catch (OperationCanceledException failure) when (!cancellationToken.IsCancellationRequested)
        {
            throw AdoNetFailures.Describe(_place, failure, mayHaveTakenEffect: false);
        }

        async ValueTask<Loan> LendAsync(CancellationToken abort) => new(
            await _loans.TakeAsync<ReplicaSession>(
                token => new(TakeAsync(openingMax, onAnyServer, token)), _limits.ConnectTimeout, abort),
            era);
    }

    /// <summary>Runs work, and ends the loan of its connection.</summary>
    private async Task<T> RunAsync<T>(Loan loan, Func<ReplicaSession, Task<T>> work)
    {
        var session = loan.Session;
        session.Tables.MayHaveWritten = false;
        var answer = work(session);
        try
        {
            var result = await _answers.WaitAsync(answer, () => IsLostAsync(session));
            GiveBack(loan);
            return result;
        }
        catch (AcceptorUnavailableException)
        {
            // The work has refused its request. Replicas that wait for each other need their connections as witnesses.
            GiveBack(loan);
            throw;
        }
        catch (Exception failure)
        {
            session.Sql.Abandon();
            var mayHaveTakenEffect = !answer.IsCompleted || session.Tables.MayHaveWritten;
            _ = Detached.Start(() => CloseAfterAsync(session, answer));
            var isTrouble = AdoNetFailures.IsStorageTrouble(failure);
            if (isTrouble && !_database.Dialect.IsLockTimeout(AdoNetDriver.NumberOf(failure)))
            {
                Renew(); // The server may have restarted, or its tables or settings have changed.
            }

            _loans.Returned();
            if (!isTrouble)
            {
                throw;
            }

            throw AdoNetFailures.Describe(_place, failure, mayHaveTakenEffect);
        }
    }

    /// <summary>See <see cref="LateAnswers"/>. Work that has begun a further command has had an answer.</summary>
    private async Task<bool> IsLostAsync(ReplicaSession session)
    {
        var commands = session.Sql.Commands;
        var isWorking = Detached.Run(async () =>
        {
            await using var connection = await _database.ConnectAsync();
            return session.Server.IsWorking is { } query
                && await new SqlConnectionUse(connection, _database.Dialect).QueryAsync(query) is [[_]];
        });
        isWorking.IgnoreFailure();
        await ((Task)isWorking).WaitAsync(_limits.ConnectTimeout, RunningTime.OfProcess)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var error = AdoNetDriver.NumberOf(isWorking.Exception?.InnerException);
        if (!isWorking.IsCompleted || (isWorking.IsCompletedSuccessfully && await isWorking)
            || _database.Dialect.IsCrowded(error) || _database.Dialect.IsRefusal(error))
        {
            return false;
        }

        await Task.Delay(AnswerGrace, RunningTime.OfProcess);
        return session.Sql.Commands == commands;
    }

    private async Task CloseAfterAsync(ReplicaSession session, Task answer)
    {
        await CountUntilAsync(answer);
        Close(session);
    }

    private async Task CountUntilAsync(Task answer)
    {
        Interlocked.Increment(ref _abandoned);
        await answer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Decrement(ref _abandoned);
    }

    private void GiveBack(Loan loan)
    {
        var session = loan.Session;
        lock (_gate)
        {
            session.HasIdled = true;
            if (loan.Era != _era || _isDisposed || session.Server.Problem is not null)
            {
                Close(session);
            }
            else if (_late.TryHandOver(loan))
            {
                return;
            }
            else
            {
                _idle.Add((session, Stopwatch.GetTimestamp()));
            }
        }

        _loans.Returned();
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

    private readonly record struct Loan(ReplicaSession Session, int Era);
}
