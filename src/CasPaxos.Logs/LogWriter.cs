using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;

namespace CasPaxos.Logs;

/// <summary>
/// The exclusive writer of a log, from <see cref="Log.TakeOverAsync"/>. After the next takeover or a deletion, its
/// changes end with a <see cref="LogConflictException"/>. No clock is involved. Its calls are applied in their order.
/// </summary>
public sealed class LogWriter
{
    private readonly Turns _turns = new();
    private readonly Guid _id;
    private volatile LogRoot? _root;
    private bool _mayHaveDeleted;

    internal LogWriter(Log log, Guid id, LogRoot? root) => (Log, _id, _root) = (log, id, root);

    /// <summary>The log, for reads, trims, snapshots and metadata.</summary>
    public Log Log { get; }

    /// <summary>The state after this writer's last call; null if there was no log then.</summary>
    public LogState? State => LogState.Of(_root);

    /// <summary>Appends a batch. After an unknown outcome, pass the same object again.</summary>
    public async Task<AppendResult> AppendAsync(LogBatch batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        using var turn = await _turns.TakeAsync(cancellationToken);
        var claim = await ClaimAsync(cancellationToken);
        var result = await Log.Appender.AppendAsync(batch, new(Index: null, claim), cancellationToken);

        // A batch that was appended earlier has an older state.
        _root = result.State!.Root is var made && made.Id == claim.Log && made.Version > claim.Version ? made : _root;
        return result;
    }

    /// <summary>Puts a snapshot in the place of all entries and of the former snapshot, atomically.</summary>
    /// <param name="snapshot">At most <see cref="LogBatch.BytesMax"/> bytes.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<LogState> ReplaceAsync(
        ReadOnlyMemory<byte> snapshot, CancellationToken cancellationToken = default)
    {
        using var turn = await _turns.TakeAsync(cancellationToken);
        var claim = await ClaimAsync(cancellationToken);
        return new LogState(_root = await Log.Trimmer.ReplaceAsync(claim, snapshot, cancellationToken));
    }

    /// <summary>Deletes the log. This writer's next change creates a new one.</summary>
    public async Task DeleteAsync(CancellationToken cancellationToken = default)
    {
        using var turn = await _turns.TakeAsync(cancellationToken);
        try
        {
            await Log.Trimmer.DeleteAsync(Refuse, cancellationToken);
            (_root, _mayHaveDeleted) = (null, false);
        }
        catch (Exception failure) when (failure is LogOutcomeUnknownException or OperationCanceledException)
        {
            _mayHaveDeleted = true;
            throw;
        }

        // If somebody else has deleted the log, this writer has lost it, and must not begin a new one.
        Step? Refuse(LogRoot? root) => root is null && (_root is null || _mayHaveDeleted) ? null
            : _root is { } own ? Log.Trimmer.Refuse(root, ClaimOf(own))
            : RefuseTouched(root!);
    }

    /// <summary>Lets everybody append again. Does nothing if this is no longer the writer.</summary>
    public async Task ReleaseAsync(CancellationToken cancellationToken = default)
    {
        using var turn = await _turns.TakeAsync(cancellationToken);
        await Log.Register.ChangeAsync(
            root => root?.Writer == _id ? new Step.Write(root with { Writer = Guid.Empty }) : new Step.Keep(),
            cancellationToken);
    }

    private Claim ClaimOf(LogRoot root) => new(_id, root.Id, root.Version);

    private Step.Fail? RefuseTouched(LogRoot root) => WriterRules.IsUntouched(root, _id)
        ? null
        : new(new LogConflictException(Log.Name, "was created by another writer since this one found it absent"));

    private async ValueTask<Claim> ClaimAsync(CancellationToken cancellationToken)
    {
        try
        {
            return ClaimOf(_root ??= (await Log.Register.ChangeAsync(Create, cancellationToken)).Root!);
        }
        catch (LogOutcomeUnknownException failure)
        {
            throw new LogUnavailableException(Log.Name, "It could not be created.", failure);
        }

        Step Create(LogRoot? root) => root is null
            ? new Step.Write(new LogRoot(Log.Register.Context.NewId(), Log.Name) { Writer = _id })
            : (Step?)RefuseTouched(root) ?? new Step.Write(root with { Writer = _id });
    }
}
