using CasPaxos.Orleans.Moving;

namespace CasPaxos.Orleans;

/// <summary>The table in the phases <see cref="MovePhase.Prepare"/> and <see cref="MovePhase.Move"/>.</summary>
/// <remarks>
/// Every call to the source is followed by a read of the move's record. If the registers have taken over meanwhile, the
/// call is repeated there. From then on, a read first copies the rows of the source that have no register, until one
/// silo has copied all. A copy keeps its ETag, so the handles that grains hold stay valid. A removal leaves a marker,
/// which no copy replaces.
/// </remarks>
internal sealed class MovingReminderTable(Lazy<IReminderTable> source, CasPaxosReminderTable target, MoveGate gate)
    : IReminderTable
{
    private const string Job = "reminders";
    private const int RowsAtATime = 32;

    /// <summary>The copy reads the ring in 256 parts, so that it never has the whole table in memory.</summary>
    private const uint PartOfRing = 1 << 24;

    private IReminderTable Source => source.Value;

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        await Source.StartAsync(cancellationToken);
        await target.StartAsync(cancellationToken);
    }

    public Task StopAsync(CancellationToken cancellationToken = default) =>
        Task.WhenAll(target.StopAsync(cancellationToken), Source.StopAsync(cancellationToken));

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) =>
        ReadAsync(table => table.ReadRows(grainId, cancellationToken), cancellationToken);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken) =>
        target.RangeReads.RunAsync(
            async () => target.OnlyRunnable(
                await ReadAsync(table => table.ReadRows(begin, end, cancellationToken), cancellationToken)));

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        var rows = await ReadAsync(
            async table => await table.ReadRow(grainId, reminderName, cancellationToken) is { } row ? new(row) : new(),
            cancellationToken);
        return rows.Reminders.SingleOrDefault();
    }

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        CasPaxosReminderTable.RequirePeriod(entry);
        if (!await gate.HasMovedAsync(cancellationToken))
        {
            var etag = await Source.UpsertRow(entry, cancellationToken);
            if (!await gate.HasMovedAsync(cancellationToken))
            {
                return etag;
            }
        }

        return await target.UpsertRow(entry, cancellationToken);
    }

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public async Task<bool> RemoveRow(
        GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken)
    {
        if (!await gate.HasMovedAsync(cancellationToken))
        {
            var removed = await Source.RemoveRow(grainId, reminderName, eTag, cancellationToken);
            if (!await gate.HasMovedAsync(cancellationToken))
            {
                return removed;
            }

            if (removed)
            {
                // Another silo may have read the row before, and has copied it or is about to.
                await target.TryMarkAsync(grainId, reminderName, cancellationToken);
                await target.RemoveRow(grainId, reminderName, eTag, cancellationToken);
                return true;
            }
        }

        return await ReadRow(grainId, reminderName, cancellationToken) is not null
            && await target.RemoveRow(grainId, reminderName, eTag, cancellationToken);
    }

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    public async Task TestOnlyClearTable(CancellationToken cancellationToken)
    {
        await Source.TestOnlyClearTable(cancellationToken);
        await target.TestOnlyClearTable(cancellationToken);
    }

    /// <summary>Copies all reminders that have no register. The registers must have taken over.</summary>
    public async Task CopyAsync(CancellationToken cancellationToken)
    {
        var (rows, copied, begin) = (0L, 0L, 0u);
        do
        {
            var part = (await Source.ReadRows(begin, unchecked(begin + PartOfRing), cancellationToken)).Reminders;
            copied += await CopyAsync(part, cancellationToken);
            (rows, begin) = (rows + part.Count, unchecked(begin + PartOfRing));
            if (part.Count > RowsAtATime || begin == 0)
            {
                var counts = new CopyCounts(copied, rows - copied, 0, 0, Finished: begin == 0, gate.Time.GetUtcNow());
                await gate.ReportAsync(Job, counts, cancellationToken);
            }
        }
        while (begin != 0 && !gate.IsCopied);
    }

    private async Task<ReminderTableData> ReadAsync(
        Func<IReminderTable, Task<ReminderTableData>> read, CancellationToken cancellationToken)
    {
        if (!gate.HasMoved)
        {
            var rows = await read(Source);
            if (!await gate.HasMovedAsync(cancellationToken))
            {
                return rows;
            }
        }

        if (gate.IsCopied)
        {
            return await read(target);
        }

        var (old, moved) = (await read(Source), await read(target));
        var missing = old.Reminders.ExceptBy(moved.Reminders.Select(NameOf), NameOf).ToList();
        await CopyAsync(missing, cancellationToken);
        return missing.Count == 0 ? moved : await read(target);

        static (GrainId, string) NameOf(ReminderEntry row) => (row.GrainId, row.ReminderName);
    }

    private async Task<int> CopyAsync(IList<ReminderEntry> rows, CancellationToken cancellationToken)
    {
        var copied = 0;
        await (rows.Count > 0 ? gate.AllowCopyAsync(cancellationToken) : Task.CompletedTask);
        await Parallel.ForEachAsync(
            rows,
            new ParallelOptions { MaxDegreeOfParallelism = RowsAtATime, CancellationToken = cancellationToken },
            async (row, stop) => Interlocked.Add(ref copied, await target.TryCopyAsync(row, stop) ? 1 : 0));
        return copied;
    }
}
