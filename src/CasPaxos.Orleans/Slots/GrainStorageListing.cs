using CasPaxos.AdoNet;
using CasPaxos.Orleans.Migration;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots.Marks;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// Lists a slot in ADO.NET grain storage for a change of the members (rule M5). Its records are stored under hashes, so
/// the whole table is read once in each epoch, and sorted. The pages lack the registers that were created after that.
/// A change does not need those, because both halves have them. Every other listing does, and cannot use this class.
/// </summary>
/// <remarks>
/// The table is read after the slot has adopted the epoch. A write of an older epoch that lands later is never
/// answered, because a batch reads the epoch again after its writes.
/// </remarks>
internal sealed class GrainStorageListing(
    GrainStorageSlotRecords storage, IStorageDatabase database, GrainStorageOpening opening, TimeSpan timeout)
    : IDisposable
{
    /// <summary>How long the rows are kept without a request. To read them again is always safe.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private Reading? _reading;
    private ITimer? _expiry;

    /// <summary>Returns a page. The caller has checked that the slot is in the epoch of the request.</summary>
    /// <param name="request">The page. It has heads of values only.</param>
    /// <param name="cancellationToken">Stops waiting. The table is still read, for the next request.</param>
    /// <exception cref="AcceptorUnavailableException">The table cannot be read completely.</exception>
    public async Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        var reading = Begin(request.Epoch);
        try
        {
            var floors = await reading.Floors.WaitAsync(cancellationToken);
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(reading != _reading, this);
                _expiry!.Change(KeptFor, Timeout.InfiniteTimeSpan);
                var rows = reading.Rows.ReadAfter(request.After).Take(request.Limit + 1).ToList();
                return new ScanPage([.. rows.Take(request.Limit)], rows.Count <= request.Limit) { Floors = floors };
            }
        }
        catch (Exception failure) when (failure is not AcceptorUnavailableException)
        {
            var why = failure is OperationCanceledException or ObjectDisposedException
                ? "it is still reading its table. Try again."
                : AdoNetFailures.Causes(failure);
            throw new AcceptorUnavailableException(
                $"{storage.Place} has not listed its registers: {why}", mayHaveTakenEffect: false, failure);
        }
    }

    /// <summary>Frees the rows. A later request reads the table again.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _expiry?.Dispose();
            _reading?.Abandon();
            (_reading, _expiry) = (null, null);
        }
    }

    private Reading Begin(long epoch)
    {
        lock (_gate)
        {
            if (_reading is not { Floors: { IsFaulted: false, IsCanceled: false } } usable || usable.Epoch < epoch)
            {
                Dispose();
                var (rows, stop) = (new SortedRows(), new CancellationTokenSource());
                _reading = new(epoch, rows, Detached.Run(() => ReadAsync(epoch, rows, stop.Token)), stop);
                _expiry = TimeProvider.System.CreateDetachedTimer(_ => Expire(), state: null, KeptFor, KeptFor);
            }

            return _reading!;
        }
    }

    private void Expire()
    {
        lock (_gate)
        {
            if (_reading is { Floors.IsCompleted: true })
            {
                Dispose();
            }
        }
    }

    /// <returns>The greatest floors of the slot and of all its registers (rule M8).</returns>
    private async Task<Floors> ReadAsync(long epoch, SortedRows rows, CancellationToken stop)
    {
        // InnoDB shows the epoch before it is on disk. After this mark, the slot cannot lose it and still serve.
        var clearance = await opening.AdmitAsync(stop);
        await ConfirmAsync(clearance, promises: true);

        var (floors, hasEpoch) = (default(Floors), false);
        await foreach (var record in database.ReadAsync(GrainStorageSlotRecords.ListedStates, stop))
        {
            if (storage.IsSlot(record))
            {
                var slot = Parse<SlotRecord>(record).State.ToState();
                (floors, hasEpoch) = (floors.Merge(slot.Floors), slot.Configuration?.Epoch >= epoch);
            }
            else if (storage.IsRegister(record))
            {
                floors = floors.Merge(await AddAsync(record, rows));
            }
        }

        // A query that has found nothing, for example in another table, must not look like an empty slot.
        if (!hasEpoch)
        {
            throw Unfit($"the table OrleansStorage does not show the replica in epoch {epoch}.");
        }

        await ConfirmAsync(clearance, promises: false);
        return floors;
    }

    private async Task<Floors> AddAsync(StoredRecord stored, SortedRows rows)
    {
        var record = (await EitherFormat.ReadRegisterAsync(
            () => Task.FromResult(Parse<Acceptors.AcceptorRecord>(stored)),
            () => Task.FromResult(Parse<FirstAcceptorRecord>(stored)))).State;
        var key = string.IsNullOrEmpty(record.Key) ? default(RegisterKey?) : new RegisterKey(record.Key);
        if (key is null || !storage.IsIdOf(key.Value, stored) || record.FindProblem(key.Value) is not null)
        {
            throw Unfit($"the row with the id {stored.Id} was cleared, or does not hold its register.");
        }

        var state = record.ToState(new(storage.Incarnation));
        if (state.Row is { } row)
        {
            var head = row.Value[..Math.Min(row.Value.Length, RecordHead.BytesMax)].ToArray();
            rows.Add(new ScannedRow(key.Value, row.Accepted, head, row.Promised));
        }

        return new Floors(state.Floor, state.VersionFloor);
    }

    private SlotState<T> Parse<T>(StoredRecord record)
        where T : class, new()
    {
        try
        {
            return new(record.Payload is null ? new T() : database.Deserialize<T>(record.Payload) ?? new T())
            {
                RecordExists = true,
            };
        }
        catch (Exception failure)
        {
            throw Unfit($"the row with the id {record.Id} cannot be read ({failure.GetType().Name}).", failure);
        }
    }

    private async Task ConfirmAsync(MarkClearance clearance, bool promises)
    {
        using var deadline = RunningTime.Limit(timeout);
        await opening.ConfirmAsync(clearance, promises, deadline.Token);
    }

    private AcceptorUnavailableException Unfit(string problem, Exception? cause = null) => new(
        $"{storage.Place} has not listed its registers: {problem} Replace this replica first.",
        mayHaveTakenEffect: false,
        cause);

    /// <summary>One pass over the table. The rows are complete when <paramref name="Floors"/> has succeeded.</summary>
    private sealed record Reading(long Epoch, SortedRows Rows, Task<Floors> Floors, CancellationTokenSource Stop)
    {
        public void Abandon() => _ = Detached.Run(async () =>
        {
            await Stop.CancelAsync();
            await ((Task)Floors).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Rows.Dispose();
            Stop.Dispose();
        });
    }
}
