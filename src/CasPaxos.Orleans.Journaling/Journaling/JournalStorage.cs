using System.Buffers;
using System.Text;
using CasPaxos.Logs;
using Orleans.Journaling;
using Orleans.Storage;

namespace CasPaxos.Orleans.Journaling;

/// <summary>
/// One journal. Whoever reads it becomes its only writer, so a former owner can add nothing that the reader has not
/// seen. Metadata is open to all: durable jobs change it through other objects, while the owner appends.
/// </summary>
/// <remarks>
/// Each entry and snapshot begins with its format and a zero byte. The format in the metadata only informs, because it
/// cannot change atomically with the content.
/// </remarks>
internal sealed class JournalStorage(
    Log log, Lazy<JournalOwner> owner, string format, int compactionBytes, JournalCalls calls) : IJournalStorage
{
    /// <summary>The journal after the last read or write of this object; null if it was absent.</summary>
    private LogState? _seen;
    private bool _hasTakenOver;

    /// <summary>True while the caller may believe that it knows the content: it has seen no write fail.</summary>
    private bool _isTrusted;

    public Log Log => log;

    public JournalCalls Calls => calls;

    /// <inheritdoc cref="_seen"/>
    public LogState? Seen => _seen;

    /// <summary>The same for all objects that share the writer.</summary>
    public LogState? SeenByWriter => owner.Value.Writer?.State;

    /// <summary>Waiting for the size of the snapshot keeps the cost of an append the same as the state grows.</summary>
    public bool IsCompactionRequested =>
        _seen is { } state && state.Bytes >= Math.Max(compactionBytes, state.SnapshotBytes);

    /// <summary>
    /// A further read throws if somebody else has changed the journal. Otherwise a former owner that reads before a
    /// compaction would become the writer again, and could replace entries that its state lacks. A caller whose write
    /// has failed knows that its state is outdated, and may read again.
    /// </summary>
    public async ValueTask ReadAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(consumer);
        if (_isTrusted)
        {
            // Before the takeover too, which would stop the rightful writer.
            RequireUnchanged(await JournalCalls.OnceAsync(() => log.GetStateAsync(cancellationToken)));
        }

        await TakeOverAsync(mustBeUnchanged: _isTrusted, cancellationToken);
        await DeliverAsync(consumer, cancellationToken);
        _isTrusted = true;
    }

    public async ValueTask AppendAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken)
    {
        var batch = new LogBatch(RecordOf(value));
        await WriteAsync(writer => writer.AppendAsync(batch, cancellationToken), cancellationToken);
    }

    public async ValueTask ReplaceAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken)
    {
        var snapshot = RecordOf(value);
        await WriteAsync(writer => writer.ReplaceAsync(snapshot, cancellationToken), cancellationToken);
    }

    public async ValueTask DeleteAsync(CancellationToken cancellationToken) =>
        await ChangeAsync(writer => writer.DeleteAsync(cancellationToken), cancellationToken);

    public async ValueTask<bool> CreateIfNotExistsAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default)
    {
        var properties = JournalProperties.Checked(metadata);
        return (await JournalCalls.OnceAsync(() => CreateAsync(properties, cancellationToken))).Created;
    }

    public async ValueTask<IJournalMetadata?> GetMetadataAsync(CancellationToken cancellationToken = default) =>
        await JournalCalls.OnceAsync(() => log.GetStateAsync(cancellationToken)) is { } state
            ? JournalProperties.Of(state)
            : null;

    public async ValueTask<IJournalMetadata?> UpdateMetadataAsync(
        IReadOnlyDictionary<string, string>? set = null,
        IEnumerable<string>? remove = null,
        string? expectedETag = null,
        CancellationToken cancellationToken = default)
    {
        var properties = JournalProperties.Checked(set);
        var names = JournalProperties.Checked(remove?.Distinct().ToDictionary(name => name, _ => "")).Keys;
        if (names.FirstOrDefault(properties.ContainsKey) is { } both)
        {
            throw new ArgumentException($"The property '{both}' is to be both set and removed.", nameof(remove));
        }

        var state = await JournalCalls.OnceAsync(
            () => JournalProperties.UpdateAsync(log, properties, names, expectedETag, cancellationToken));
        return state is null ? null : JournalProperties.Of(state);
    }

    private async Task DeliverAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken)
    {
        if (_seen is not { } state)
        {
            consumer.Complete(JournalMetadata.Empty);
            return;
        }

        var records = await JournalCalls.OnceAsync(() => ReadRecordsAsync(state, cancellationToken));
        var formats = records.Select(FormatOf).Distinct().ToList();
        if (formats.Count > 1)
        {
            throw new OrleansException($"The journal '{log.Name}' mixes the formats {string.Join(" and ", formats)}.");
        }

        consumer.Read(
            records.Select(static record => record[(record.Span.IndexOf((byte)0) + 1)..]),
            JournalProperties.Of(state, formats.SingleOrDefault()),
            complete: true);
    }

    /// <summary>An absent journal equals an empty one, and metadata does not count.</summary>
    private void RequireUnchanged(LogState? now)
    {
        if ((now?.Version ?? 0) != (_seen?.Version ?? 0) || (now is { Version: > 0 } && !now.Continues(_seen!)))
        {
            throw new InconsistentStateException(
                $"The journal '{log.Name}' has changed since it was read. Read it through a new storage object.");
        }
    }

    private async Task WriteAsync(Func<LogWriter, Task> write, CancellationToken cancellationToken)
    {
        await ChangeAsync(
            async writer =>
            {
                if (writer.State is null)
                {
                    await CreateAsync([], cancellationToken);
                }

                await write(writer);
            },
            cancellationToken);
        if (_seen?.Metadata.GetValueOrDefault(JournalProperties.Format) != format)
        {
            await calls.InsistAsync(
                () => JournalProperties.UpdateAsync(
                    log, new() { [JournalProperties.Format] = format }, [], expectedETag: null, cancellationToken),
                cancellationToken);
        }
    }

    private async Task ChangeAsync(Func<LogWriter, Task> change, CancellationToken cancellationToken)
    {
        _isTrusted = false;
        await (_hasTakenOver ? Task.CompletedTask : TakeOverAsync(cancellationToken));
        await InTurnAsync(
            async () =>
            {
                var writer = owner.Value.Writer!;
                if ((writer.State?.Id, writer.State?.Version) != (_seen?.Id, _seen?.Version))
                {
                    throw new InconsistentStateException($"The journal '{log.Name}' has changed since it was read.");
                }

                await calls.InsistAsync(() => change(writer), cancellationToken);
            },
            cancellationToken);
        _isTrusted = true;
    }

    /// <summary>Becomes the writer. The next write follows whatever the journal has now.</summary>
    public Task TakeOverAsync(CancellationToken cancellationToken) =>
        TakeOverAsync(mustBeUnchanged: false, cancellationToken);

    private async Task TakeOverAsync(bool mustBeUnchanged, CancellationToken cancellationToken)
    {
        await InTurnAsync(
            async () =>
            {
                await calls.InsistAsync(
                    async () => owner.Value.Writer = await log.TakeOverAsync(create: false, cancellationToken),
                    cancellationToken);
                if (mustBeUnchanged)
                {
                    RequireUnchanged(owner.Value.Writer!.State); // What was seen stays, so that writes fail too.
                }
            },
            cancellationToken);
        _hasTakenOver = true;
    }

    private async Task InTurnAsync(Func<Task> step, CancellationToken cancellationToken)
    {
        await owner.Value.Turn.WaitAsync(cancellationToken);
        try
        {
            await step();
            _seen = owner.Value.Writer!.State;
        }
        finally
        {
            owner.Value.Turn.Release();
        }
    }

    private Task<(LogState State, bool Created)> CreateAsync(
        Dictionary<string, string> properties, CancellationToken cancellationToken)
    {
        properties[JournalProperties.Format] = format;
        return log.CreateAsync(properties, cancellationToken);
    }

    /// <summary>Reads everything first. Compaction keeps it near twice the size of the state.</summary>
    private async Task<List<ReadOnlyMemory<byte>>> ReadRecordsAsync(LogState state, CancellationToken cancellationToken)
    {
        var snapshot = await log.ReadSnapshotAsync(state, cancellationToken);
        List<ReadOnlyMemory<byte>> records = snapshot is null ? [] : [snapshot.Data];
        await foreach (var entry in log.ReadAsync(state, snapshot?.Index ?? 0, cancellationToken))
        {
            records.Add(entry.Data);
        }

        return records;
    }

    private ReadOnlyMemory<byte> RecordOf(ReadOnlySequence<byte> content)
    {
        var head = Encoding.UTF8.GetByteCount(format) + 1;
        var record = new byte[head + content.Length];
        Encoding.UTF8.GetBytes(format, record);
        content.CopyTo(record.AsSpan(head));
        return record;
    }

    private string FormatOf(ReadOnlyMemory<byte> record) => record.Span.IndexOf((byte)0) is > 0 and var end
        ? Encoding.UTF8.GetString(record.Span[..end])
        : throw new OrleansException($"The log '{log.Name}' has an entry that no journal of this version writes.");
}
