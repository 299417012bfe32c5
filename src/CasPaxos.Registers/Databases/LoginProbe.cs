namespace CasPaxos.Registers.Databases;

/// <summary>
/// Tests whether one slot's database still takes new connections of this process. Open connections outlive a changed
/// password or a lost right, so the replica would look well until its server restarts. Safe for concurrent use.
/// </summary>
/// <remarks>
/// A process that is locked out holds a lock on an open connection. So a command with another login learns of it too,
/// for as long as such a connection exists.
/// </remarks>
/// <param name="isBorrowed">
/// True for a data source of the application. A new connection can only imitate it, so a refusal counts only after that
/// has worked once. Its connections get no lock, which would stay in the application's pool.
/// </param>
/// <param name="time">The clock.</param>
internal abstract class LoginProbe(bool isBorrowed, TimeProvider time)
{
    /// <summary>Each test costs the server a login.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Regular callers get the previous result, because a distant server would delay their status.</summary>
    private static readonly TimeSpan ResultAgeMax = 3 * Interval;

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private Task? _test;
    private long _began;
    private bool _isAwaited;
    private bool _hasWorked;
    private volatile bool _isLockedOut;
    private volatile string? _warning;

    /// <summary>Says why the replica may not return after a restart; null if it will. Does not throw.</summary>
    public async Task<string?> FindWarningAsync()
    {
        await Begin().WaitAsync(WaitMax, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_isLockedOut && !isBorrowed)
        {
            // Each time, because the connection with the lock may have been closed.
            await Detached.Run(TakeLockAsync).WaitAsync(WaitMax, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return _warning;
    }

    /// <inheritdoc cref="RenewableLogin.RenewAsync" path="/returns"/>
    /// <summary>Moves to a new login of the settings, if it has the rights of a replica.</summary>
    protected abstract Task<Exception?> RenewLoginAsync();

    /// <summary>Opens a new connection, checks its rights, and closes it.</summary>
    /// <returns>True if a connection holds the lock.</returns>
    protected abstract Task<bool> ConnectAsync();

    /// <summary>Returns the sentence for a failure that needs an operator; null for one that may pass.</summary>
    protected abstract string? ExplainRefusal(Exception failure);

    protected abstract Task TakeLockAsync();

    /// <summary>Replaces the open connections, which also releases the lock.</summary>
    protected abstract void RenewConnections();

    /// <summary>Begins a test if one is due, and returns what the caller must wait for.</summary>
    private Task Begin()
    {
        lock (_gate)
        {
            if (_test is null || (_test.IsCompleted && time.GetElapsedTime(_began) >= Interval))
            {
                _isAwaited = _test is null || time.GetElapsedTime(_began) >= ResultAgeMax;
                _began = time.GetTimestamp();
                _test = Detached.Run(TestAsync);
            }

            return _isAwaited ? _test : Task.CompletedTask;
        }
    }

    private async Task TestAsync()
    {
        try
        {
            var unusable = await RenewLoginAsync();
            var isOtherLockedOut = await ConnectAsync() && !_isLockedOut;
            if (_isLockedOut)
            {
                _isLockedOut = false;
                RenewConnections();
            }

            _hasWorked = true;
            _warning = DescribeUnusable(unusable) ?? (isOtherLockedOut
                ? "Its server refuses new connections of a silo or another process, which would lose this replica at " +
                    "the next restart of the server. The health of that silo has the reason."
                : null);
        }
#pragma warning disable CA1031 // Any other failure says nothing about the login, so the last result stays.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if ((_hasWorked || !isBorrowed) && ExplainRefusal(failure) is { } refusal)
            {
                _isLockedOut = true;
                _warning = "New connections to its database fail, so it would not return after a restart of its " +
                    $"server. Correct the login or its rights. {refusal}";
            }
        }
    }

    private string? DescribeUnusable(Exception? failure) =>
        (failure is ArgumentException ? "It cannot be read." : failure is null ? null : ExplainRefusal(failure))
            is { } reason
            ? "Its connection string has changed, and the new one does not work. The former one stays in use until " +
                $"this process restarts. {reason}"
            : null;
}
