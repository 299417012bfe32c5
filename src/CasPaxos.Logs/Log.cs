using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using CasPaxos.Coordination;
using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;

namespace CasPaxos.Logs;

/// <summary>
/// An append-only log. Keep the object: it remembers the log's last state, so that an append costs one round. Safe for
/// concurrent use; its changes take turns.
/// </summary>
/// <remarks>
/// Failures are <see cref="LogException"/>s. After a cancellation, the outcome of a change is unknown. A
/// <see cref="LogState"/> as an argument may be old. If its log was deleted since, the call ends with a
/// <see cref="LogConflictException"/>, unless the state itself has the answer.
/// </remarks>
public sealed class Log
{
    /// <summary>The greatest size of a log's metadata, in bytes of UTF-8: 64 KiB.</summary>
    public const int MetadataBytesMax = 64 * 1024;

    internal const int PageCountDefault = 1000;
    internal const int PageBytesDefault = 1024 * 1024;

    private readonly EntryReader _reader;
    private readonly Func<Coordinator> _coordinator;

    internal Log(LogContext context, string name, Func<Coordinator> coordinator)
    {
        Register = new RootRegister(context, name, LogKeys.Of(name));
        (_reader, _coordinator) = (new EntryReader(Register), coordinator);
        var uploader = new Uploader(Register);
        (Appender, Trimmer) = (new Appender(Register, _reader, uploader), new Trimmer(Register, _reader, uploader));
    }

    /// <summary>The name of the log.</summary>
    public string Name => Register.Name;

    internal RootRegister Register { get; }

    internal Appender Appender { get; }

    internal Trimmer Trimmer { get; }

    /// <summary>Reads the current state, with one linearizable read. Null if the log does not exist.</summary>
    public async Task<LogState?> GetStateAsync(CancellationToken cancellationToken = default) =>
        LogState.Of(await Register.ReadAsync(cancellationToken));

    /// <summary>
    /// Reads the current state for a process that follows a dead one. An append that was on its way is in the answer,
    /// or is never applied. Unlike a takeover, this does not stop a process that was only paused.
    /// </summary>
    public async Task<LogState?> GetSealedStateAsync(CancellationToken cancellationToken = default) =>
        LogState.Of(await Register.ReadSealedAsync(cancellationToken));

    /// <summary>Creates an empty log. If it exists, it keeps its metadata.</summary>
    public async Task<(LogState State, bool Created)> CreateAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default)
    {
        var (own, made) = (Own(metadata ?? ImmutableDictionary<string, string>.Empty), new List<Guid>());
        var (root, _) =
            await Register.ChangeAsync(root => root is null ? Create() : new Step.Keep(), cancellationToken);

        // Each request has another log id, and an early one may be applied late.
        return (new LogState(root!), made.Contains(root!.Id));

        Step Create()
        {
            made.Add(Register.Context.NewId());
            return new Step.Write(new LogRoot(made[^1], Name) { Metadata = own });
        }
    }

    /// <summary>Deletes the log, even if it has an exclusive writer. Its parts are deleted in the background.</summary>
    /// <param name="expected">The log must still have the id and the version of this state; null for any.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>False if there was no log.</returns>
    public Task<bool> DeleteAsync(LogState? expected = null, CancellationToken cancellationToken = default) =>
        Trimmer.DeleteAsync(
            root => root is null || expected is null || (root.Id, root.Version) == (expected.Id, expected.Version)
                ? null
                : new Step.Fail(new LogConflictException(Name, "has changed since it was read")),
            cancellationToken);

    /// <summary>Appends a batch. It creates the log if there is none, and is refused by an exclusive writer.</summary>
    /// <param name="batch">After an unknown outcome, pass the same object again.</param>
    /// <param name="expectedIndex">The index that the first entry must get; null for any.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public Task<AppendResult> AppendAsync(
        LogBatch batch, long? expectedIndex = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        ArgumentOutOfRangeException.ThrowIfNegative(expectedIndex ?? 0, nameof(expectedIndex));
        return Appender.AppendAsync(batch, new(expectedIndex), cancellationToken);
    }

    /// <summary>
    /// Becomes the exclusive writer. Nothing that other appenders have sent can be applied afterwards, so the writer's
    /// state has all that they have written.
    /// </summary>
    /// <param name="create">
    /// False to write nothing if there is no log. The writer's first change then creates it, and is a conflict if
    /// somebody else has appended or taken over meanwhile.
    /// </param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<LogWriter> TakeOverAsync(bool create = true, CancellationToken cancellationToken = default)
    {
        var writer = Register.Context.NewId();
        var (root, _) = await Register.ChangeAsync(
            root => root is null && !create
                ? new Step.Keep()
                : new Step.Write((root ?? new(Register.Context.NewId(), Name)) with { Writer = writer, Uploads = [] }),
            cancellationToken);
        return new LogWriter(this, writer, root);
    }

    /// <summary>Reads the current state, and then consecutive entries of it.</summary>
    /// <param name="from">The index of the first entry. At the end of the log or beyond, the page is empty.</param>
    /// <param name="maxCount">The greatest number of entries; 1 or more.</param>
    /// <param name="maxBytes">The page ends with the entry that reaches this size; 1 or more.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="LogTrimmedException">The first entry is no longer retained.</exception>
    public async Task<LogPage> ReadPageAsync(
        long from,
        int maxCount = PageCountDefault,
        int maxBytes = PageBytesDefault,
        CancellationToken cancellationToken = default)
    {
        ValidatePage(from, maxCount, maxBytes);
        return await Register.ReadAsync(cancellationToken) is { } root
            ? await _reader.ReadPageAsync(root, from, maxCount, maxBytes, cancellationToken)
            : new LogPage([], from, State: null);
    }

    /// <summary>Reads consecutive entries of a state, without reading the state again.</summary>
    public Task<LogPage> ReadPageAsync(
        LogState state,
        long from,
        int maxCount = PageCountDefault,
        int maxBytes = PageBytesDefault,
        CancellationToken cancellationToken = default)
    {
        ValidatePage(from, maxCount, maxBytes);
        return _reader.ReadPageAsync(RootOf(state), from, maxCount, maxBytes, cancellationToken);
    }

    /// <summary>Reads the entries from an index to the end that the log has when the reading begins.</summary>
    /// <exception cref="LogTrimmedException">The next entry is no longer retained.</exception>
    public async IAsyncEnumerable<LogEntry> ReadAsync(
        long from, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(from);
        if (await Register.ReadAsync(cancellationToken) is { } root)
        {
            await foreach (var entry in _reader.ReadAsync(root, from, cancellationToken))
            {
                yield return entry;
            }
        }
    }

    /// <summary>Reads the entries from an index to the end of a state.</summary>
    /// <exception cref="LogTrimmedException">The next entry is no longer retained.</exception>
    public IAsyncEnumerable<LogEntry> ReadAsync(
        LogState state, long from, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(from);
        return _reader.ReadAsync(RootOf(state), from, cancellationToken);
    }

    /// <summary>
    /// Reads the entries from an index, and then each new one. It waits for the log to be created, and for a quorum.
    /// </summary>
    /// <exception cref="LogTrimmedException">The next entry is no longer retained.</exception>
    /// <exception cref="LogConflictException">The log was deleted, imported, or restored.</exception>
    public IAsyncEnumerable<LogEntry> FollowAsync(long from, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(from);
        return Follower.FollowAsync(Register, _reader, _coordinator(), from, cancellationToken);
    }

    /// <summary>Returns the first retained index whose time is not before the given one, or the next index.</summary>
    public Task<long> FindTimeAsync(
        LogState state, DateTimeOffset time, CancellationToken cancellationToken = default) =>
        RootOf(state) is var root && root.LastAppend < time
            ? Task.FromResult(root.Next)
            : _reader.SearchAsync(root, batch => batch.Time >= time, cancellationToken);

    /// <summary>
    /// Returns the index of the first batch that begins at or after an offset, or the next index. A trim before it
    /// leaves at most <c>NextOffset - offset</c> bytes.
    /// </summary>
    public Task<long> FindOffsetAsync(LogState state, long offset, CancellationToken cancellationToken = default) =>
        RootOf(state) is var root && offset <= root.FirstOffset
            ? Task.FromResult(root.First)
            : _reader.SearchAsync(root, batch => batch.Start.Offset >= offset, cancellationToken);

    /// <summary>Removes the entries before an index. Their parts are deleted in the background.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The index is beyond the end, or beyond the snapshot.</exception>
    public async Task<LogState> TrimAsync(LogState state, long before, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(before);
        return new LogState(await Trimmer.TrimAsync(RootOf(state), before, cancellationToken));
    }

    /// <summary>
    /// Stores a snapshot, while appends go on. Nothing happens if the log is trimmed beyond the index, or has a
    /// newer snapshot: one at a later index, or one at this index from a later version.
    /// </summary>
    /// <param name="state">Any state of the log whose entries made the snapshot.</param>
    /// <param name="index">The snapshot stands for all entries below this index.</param>
    /// <param name="data">At most <see cref="LogBatch.BytesMax"/> bytes.</param>
    /// <param name="trim">True to remove those entries in the same change.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentOutOfRangeException">The index is beyond the end.</exception>
    public async Task<LogState> SaveSnapshotAsync(
        LogState state, long index, ReadOnlyMemory<byte> data, bool trim, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(index);
        return new LogState(
            await Trimmer.SaveSnapshotAsync(RootOf(state), index, data, trim ? index : null, cancellationToken));
    }

    /// <summary>Reads the snapshot of a state; null if it has none.</summary>
    /// <exception cref="LogTrimmedException">The log has a newer snapshot. Read its state again.</exception>
    public async Task<LogSnapshot?> ReadSnapshotAsync(LogState state, CancellationToken cancellationToken = default) =>
        RootOf(state).Snapshot is { } snapshot
            ? await _reader.ReadSnapshotAsync(state.Root, snapshot, cancellationToken)
            : null;

    /// <summary>Replaces the metadata. This does not disturb any appender.</summary>
    /// <param name="metadata">At most <see cref="MetadataBytesMax"/> bytes. Each append writes them again.</param>
    /// <param name="expectedETag">The <see cref="LogState.MetadataETag"/> that the log must have; null for any.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The state after the change, or the state that refused it: null if there is no log.</returns>
    public async Task<(LogState? State, bool Applied)> SetMetadataAsync(
        IReadOnlyDictionary<string, string> metadata,
        string? expectedETag = null,
        CancellationToken cancellationToken = default)
    {
        var (own, attempt, replaced) = (Own(metadata), new Attempt(Register.Context.NewId()), Guid.Empty);
        var (root, applied) = await Register.ChangeAsync(attempt, Decide, Recall, cancellationToken);
        return (LogState.Of(root), applied);

        Step Decide(LogRoot? root)
        {
            replaced = root?.MetadataTag ?? Guid.Empty;
            return root is null || (expectedETag is not null && expectedETag != replaced.ToString("N"))
                ? new Step.Keep()
                : new Step.Write(root with { Metadata = own, MetadataTag = attempt.Id });
        }

        Task<bool?> Recall(LogRoot sent, LogRoot? now) => Task.FromResult<bool?>(
            now?.MetadataTag == attempt.Id ? true : now?.MetadataTag == replaced ? false : null);
    }

    private static void ValidatePage(long from, int maxCount, int maxBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(from);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBytes, 1);
    }

    private static ImmutableSortedDictionary<string, string> Own(IReadOnlyDictionary<string, string> metadata)
    {
        ArgumentNullException.ThrowIfNull(metadata);
        var bytes = metadata.Sum(static one => (long)LogKeys.ToUtf8(one.Key, nameof(metadata)).Length
            + LogKeys.ToUtf8(one.Value, nameof(metadata)).Length);
        return bytes <= MetadataBytesMax
            ? metadata.ToImmutableSortedDictionary(StringComparer.Ordinal)
            : throw new ArgumentException(
                $"The metadata of a log has at most {MetadataBytesMax} bytes; this has {bytes}. " +
                "Put the rest into entries.",
                nameof(metadata));
    }

    private LogRoot RootOf(LogState state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return state.Name == Name
            ? state.Root
            : throw new ArgumentException($"The state is of log '{state.Name}', and this is '{Name}'.", nameof(state));
    }
}
