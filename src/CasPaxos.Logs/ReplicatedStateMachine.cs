using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;

namespace CasPaxos.Logs;

/// <summary>
/// A state that many processes change by commands. Each applies the commands of one log in the same order. Commands and
/// reads are linearizable. Safe for concurrent use.
/// </summary>
/// <typeparam name="TState">The type of the state. Nobody may change an instance.</typeparam>
/// <typeparam name="TCommand">The type of the commands.</typeparam>
public sealed class ReplicatedStateMachine<TState, TCommand>
{
    private readonly Turns _turns = new();
    private readonly Log _log;
    private readonly Func<TState> _initial;
    private readonly Func<TState, TCommand, TState> _apply;
    private readonly StateMachineOptions<TState, TCommand> _options;
    private (LogRoot? Log, long Next, TState State) _replica;
    private Task _snapshot = Task.CompletedTask;
    private long _commandsUntilRetry;

    /// <summary>Makes a replica. Sends nothing.</summary>
    /// <param name="log">The log of the commands, which nothing else appends to.</param>
    /// <param name="initial">Makes the state before the first command.</param>
    /// <param name="apply">
    /// Returns the next state, and leaves the given one as it is. It must give the same result in every process. It may
    /// throw to refuse a command, which is then not appended.
    /// </param>
    /// <param name="options">Null for the defaults.</param>
    public ReplicatedStateMachine(
        Log log,
        Func<TState> initial,
        Func<TState, TCommand, TState> apply,
        StateMachineOptions<TState, TCommand>? options = null)
    {
        ArgumentNullException.ThrowIfNull(log);
        ArgumentNullException.ThrowIfNull(initial);
        ArgumentNullException.ThrowIfNull(apply);
        (_log, _initial, _apply, _options) = (log, initial, apply, options ?? new());
        ArgumentOutOfRangeException.ThrowIfLessThan(_options.SnapshotEvery, 1);
        _replica = (null, 0, initial());
    }

    /// <summary>Returns the current state. If this replica is up to date, that costs one read.</summary>
    public async Task<TState> ReadAsync(CancellationToken cancellationToken = default)
    {
        using var turn = await _turns.TakeAsync(cancellationToken);
        await CatchUpAsync(await _log.GetStateAsync(cancellationToken), cancellationToken);
        return _replica.State;
    }

    /// <summary>Applies a command, and returns the state after it. Without competition, that costs one round.</summary>
    /// <exception cref="LogOutcomeUnknownException">The command may be applied. See <see cref="Prepare"/>.</exception>
    public Task<TState> ExecuteAsync(TCommand command, CancellationToken cancellationToken = default) =>
        ExecutePreparedAsync(Prepare(command), cancellationToken);

    /// <summary>Prepares a command, so that it can be repeated after an unknown outcome.</summary>
    public LogBatch Prepare(TCommand command) =>
        new(_log.Register.Context.NewId(), [_options.CommandSerializer.Serialize(command)]);

    /// <summary>
    /// Applies a command once, however often it is called with the same result of <see cref="Prepare"/>.
    /// </summary>
    /// <returns>The state after the command; for a repetition, possibly a later one.</returns>
    public async Task<TState> ExecutePreparedAsync(LogBatch command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        ArgumentOutOfRangeException.ThrowIfNotEqual(command.Count, 1);
        using var turn = await _turns.TakeAsync(cancellationToken);
        if (await _log.Appender.SettleAsync(command, cancellationToken) is not null)
        {
            await CatchUpAsync(await _log.GetStateAsync(cancellationToken), cancellationToken);
            return _replica.State;
        }

        for (var isFresh = false; ; isFresh = true)
        {
            // A log that was restored, or created again, may be at the same index with other commands.
            var (fits, next) = _replica.Log is null && !isFresh ? default : TryApply(command, isFresh);

            // A snapshot that ends during the append may be missing in its result, and would be made again.
            var maySnapshot = _snapshot.IsCompleted;
            var result = fits
                ? await _log.Appender.AppendAsync(command, new(_replica.Next, Seen: _replica.Log), cancellationToken)
                : new AppendResult(Applied: false, 0, await _log.GetStateAsync(cancellationToken));

            // Another replica may just have appended the same command, at another index.
            if (result.Applied && result.Index == _replica.Next && IsContinuedBy(result.State))
            {
                _replica = (result.State!.Root, result.Index + 1, next);
                if (maySnapshot)
                {
                    SnapshotIfDue(result.State);
                }

                return next;
            }

            await CatchUpAsync(result.State, cancellationToken);
            if (result.Applied)
            {
                return _replica.State;
            }
        }
    }

    private (bool Fits, TState Next) TryApply(LogBatch command, bool isFresh)
    {
        try
        {
            // From the bytes, as every other replica will.
            return (true, Apply(_replica.State, new ByteReader(command.Content).Bytes()));
        }
        catch (Exception) when (!isFresh)
        {
            return default; // Only the current state may refuse a command.
        }
    }

    private bool IsContinuedBy(LogState? state) =>
        _replica.Log is not { } seen || WriterRules.Continues(seen, state?.Root, _replica.Next);

    private TState Apply(TState state, ReadOnlyMemory<byte> command) =>
        _apply(state, _options.CommandSerializer.Deserialize(command));

    private async Task CatchUpAsync(LogState? state, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (_replica.Log is null || !IsContinuedBy(state))
            {
                _replica = (state?.Root, 0, _initial());
            }

            try
            {
                await (state is null ? Task.CompletedTask : ReplayAsync(state, cancellationToken));
                return;
            }
            catch (LogException failure) when (failure is LogTrimmedException or LogConflictException)
            {
                state = await _log.GetStateAsync(cancellationToken);
            }
        }
    }

    private async Task ReplayAsync(LogState state, CancellationToken cancellationToken)
    {
        if (_replica.Next < state.SnapshotIndex
            && await _log.ReadSnapshotAsync(state, cancellationToken) is { } snapshot)
        {
            _replica = (state.Root, snapshot.Index, _options.StateSerializer.Deserialize(snapshot.Data));
        }

        if (_replica.Next < state.First)
        {
            throw new LogDamagedException(_log.Name, $"It was trimmed before index {state.First} without a snapshot.");
        }

        await foreach (var entry in _log.ReadAsync(state, _replica.Next, cancellationToken))
        {
            _replica = (state.Root, entry.Index + 1, Apply(_replica.State, entry.Data));
        }
    }

    /// <summary>The command is applied, so it must not fail with its snapshot. A later command tries again.</summary>
    private void SnapshotIfDue(LogState state)
    {
        if (state.Next - (state.SnapshotIndex ?? 0) >= _options.SnapshotEvery
            && (!_snapshot.IsFaulted || --_commandsUntilRetry <= 0))
        {
            _commandsUntilRetry = _options.SnapshotEvery;
            var (_, index, value) = _replica;
            _snapshot = _log.Register.Context.Start(_log.Name, stop => SnapshotAsync(state, index, value, stop));
        }
    }

    /// <summary>
    /// Trims only up to the previous snapshot. A replica that was overtaken needs the latest commands to find out
    /// whether its own was applied.
    /// </summary>
    private async Task SnapshotAsync(LogState state, long index, TState value, CancellationToken stop)
    {
        var data = _options.StateSerializer.Serialize(value);

        // New replicas could not start from an unreadable snapshot, and the commands would be gone.
        _ = _options.StateSerializer.Deserialize(data);
        try
        {
            await _log.Trimmer.SaveSnapshotAsync(state.Root, index, data, trimBefore: state.SnapshotIndex, stop);
        }
        catch (LogDamagedException)
        {
            // Commands at the previous snapshot are lost. This one stands for them, so that new replicas can start.
            await _log.Trimmer.SaveSnapshotAsync(state.Root, index, data, trimBefore: index, stop);
        }
    }
}
