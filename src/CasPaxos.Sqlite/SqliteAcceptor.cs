using CasPaxos.Acceptors;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Reading;
using CasPaxos.Sqlite.Snapshots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite;

/// <summary>
/// An acceptor whose registers are rows of one SQLite file of this process (docs/internals/architecture.md). Each batch
/// is one transaction: it reads the rows, <see cref="PromiseMemory.Decide"/> decides, and it writes the rows. The
/// acceptor answers after the commit; most prepares need none (rules 2 to 4). Safe for concurrent use.
/// </summary>
internal sealed class SqliteAcceptor
    : IAcceptor, ISnapshotSource, IJournalSource, IDiskAcceptor, IDisposable, IAsyncDisposable
{
    private readonly SqliteAcceptorOptions _options;
    private readonly StoreIdentity _who;
    private readonly SharedStore _shared;
    private readonly SlotMarks _marks;
    private readonly SemaphoreSlim _clearance = new(1);
    private volatile Store? _served;
    private int _disposed;

    /// <summary>Makes an acceptor. The first request opens its store.</summary>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    internal SqliteAcceptor(SqliteAcceptorOptions options, Configuration configuration, int slot, SlotServers servers)
    {
        options.Validate();
        _options = options;
        _who = new StoreIdentity(
            StoreIdentity.PlaceOf(slot, options), configuration.ClusterId, configuration.Incarnations[slot]);
        Slot = slot;
        _shared = SharedStore.Rent(options);
        servers.Add(_who.Incarnation, new StoreWitness(_shared, _who));
        _marks = new SlotMarks(
            _who.Incarnation,
            () => servers.FindWitnesses(_who.Incarnation),
            use => _who.ExplainAsync(async () =>
            {
                // The node may have been emptied, and filled again. The marks of this store say nothing about that one.
                var store = await _shared.OpenAsync();
                await use(store.Identity.Incarnation == _who.Incarnation
                    ? MarksOf(store)
                    : throw new StoreException("its node has another store now."));
                return true;
            }),
            options.AnswerTimeout / 2)
        {
            IsOfAnotherTeam = other => servers.AreInDifferentTeams(_who.Incarnation, other),
        };
    }

    /// <summary>The number of its slot in the cluster's configuration.</summary>
    public int Slot { get; }

    /// <summary>The random id that the initialisation wrote into the store.</summary>
    public Guid Incarnation => _who.Incarnation;

    bool IDiskAcceptor.IsCold => _served?.Prefetcher.IsNeeded == true;

    TimeSpan IDiskAcceptor.ScanDebt => _served?.Prefetcher is { IsNeeded: true } cold ? cold.Debt.Left : default;

    private TimeSpan PatientLimit => 4 * _options.AnswerTimeout;

    ISnapshotStore ISnapshotSource.Snapshots => new AdmittedSnapshots(this);

    IJournaledStore IJournalSource.Journal => new FollowingStore(this, _marks.Written, _options.ReserveBytes / 4);

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The batch is empty, or mixes lanes or epochs.</exception>
    public Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var lane = LaneOf(batch);
        return RunAsync<IReadOnlyList<AcceptorReply>>(
            async store =>
            {
                if (!store.Serves)
                {
                    return [.. batch.Select(static _ => new AcceptorReply.Behind(Epoch: 0))];
                }

                if (lane == Lane.Read)
                {
                    return await BatchReader.ReadAsync(store, batch);
                }

                var job = new BatchJob(batch) { WritesPromises = _options.WritesPromises };
                try
                {
                    return await store.DecideAsync(job);
                }
                finally
                {
                    if (job.HasChanged)
                    {
                        _marks.Written();
                    }
                }
            },
            cancellationToken);
    }

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">The limit is outside 1 to 10,000.</exception>
    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentOutOfRangeException.ThrowIfLessThan(request.Limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Limit, 10_000);

        // Programs may rely on a full page whenever it can be read within the timeout. The last step comes after that.
        return RunAsync(
            store => store.Serves
                ? store.Scanner.ScanAsync(request, _options.AnswerTimeout, cancellationToken)
                : throw new StoreException("it is no member yet."),
            1.5 * _options.AnswerTimeout,
            cancellationToken);
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Works even before the store serves. Otherwise a node that returns late could not learn the addresses of the
    /// slots that must confirm its data.
    /// </remarks>
    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return _who.ExplainAsync(async () =>
        {
            var store = await _shared.OpenAsync().WaitAsync(cancellationToken);
            store.Health.Check();
            _who.Check(store);
            if (store.Identity.Configuration is { } known && known.IsSameAs(configuration))
            {
                return known;
            }

            var adoption = store.WriteAsync(transaction => Adopt(transaction, configuration, store.PutBack));
            var limit = store.Prefetcher.IsProgressing ? PatientLimit : _options.AnswerTimeout;
            var (before, alarm) = await adoption.WaitAsync(limit, RunningTime.OfProcess, cancellationToken);
            return alarm is null ? before : throw new StoreException(alarm);
        });
    }

    /// <summary>
    /// Returns the state of the store. Writes to it as a test, because a store on a full disk still answers reads.
    /// </summary>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        Store? store = null;
        SlotStatus status;
        try
        {
            status = await RunAsync(
                async serving =>
                {
                    store = serving;
                    var mark = serving.Serves ? await MarksOf(serving).TestAsync() : default;
                    var (state, figures) = (serving.Recent.State, StoreCheck.Measure(serving, _options, mark));
                    return StoreCheck.FindProblem(serving, figures) is { } problem
                        ? throw new StoreException(problem)
                        : new SlotStatus(Problem: null, state.Epoch, state.Floor, state.VersionFloor)
                        {
                            Store = figures,
                            Version = Versions.Software,
                            Warning = await _marks.FindWarningAsync(),
                        };
                },
                cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
        {
            status = new(failure.Message) { Store = store is null ? null : StoreCheck.Measure(store, _options, 0) };
        }

        StoreTelemetry.Checked(status.Serves);
        return status.Store is { } own && _options.CompleteFigures is { } complete
            ? status with { Store = complete(own) }
            : status;
    }

    /// <summary>
    /// Copies the registers into a new file, for other tools. The store continues to serve in the meantime. The copy
    /// can never serve, because it has no identity.
    /// </summary>
    /// <param name="path">The new file. It must not exist yet.</param>
    /// <param name="cancellationToken">Stops waiting. The copy may still be made.</param>
    /// <returns>A task that ends when the copy is complete.</returns>
    /// <exception cref="AcceptorUnavailableException">The copy could not be made.</exception>
    public Task CopyAsync(string path, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        path = PathText.Read(path);
        return _who.ExplainAsync(async () =>
        {
            var store = await AdmitAsync().WaitAsync(cancellationToken);
            await Task.Run(() => store.Copy(Path.GetFullPath(path)), cancellationToken).WaitAsync(cancellationToken);
            return true;
        });
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>
    /// Reports the latest mark to the other slots, and closes the store if nothing else in this process uses it.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            await _marks.SettleAsync();
            _marks.Dispose();
            await _shared.ReleaseAsync();
        }
    }

    /// <summary>
    /// Adopts a configuration if it is newer. No other transaction runs at the same time, so every later answer is of
    /// the new epoch.
    /// </summary>
    /// <returns>The configuration before, and an alarm if the new one contradicts it.</returns>
    private static (Configuration? Before, string? Alarm) Adopt(
        StoreTransaction transaction, Configuration configuration, string? putBack)
    {
        var identity = transaction.Identity;
        var before = new StoreState(identity.Incarnation, identity.Configuration, transaction.Floors);
        try
        {
            var after = before.Adopt(configuration);
            if (after != before)
            {
                transaction.Write(after.Floors);
                transaction.Write(identity with { Configuration = after.Configuration }, putBack);
            }

            return (before.Configuration, Alarm: null);
        }
        catch (InvalidOperationException alarm)
        {
            return (before.Configuration, alarm.Message);
        }
    }

    private static Lane LaneOf(IReadOnlyList<AcceptorCall> batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        if (batch.Count == 0)
        {
            throw new ArgumentException("A batch must have at least one call.", nameof(batch));
        }

        var (lane, epoch) = (LaneOf(batch[0].Request), batch[0].Request.Epoch);
        for (var i = 1; i < batch.Count; i++)
        {
            if (LaneOf(batch[i].Request) != lane || batch[i].Request.Epoch != epoch)
            {
                throw new ArgumentException("All calls of a batch must have the same lane and epoch.", nameof(batch));
            }
        }

        return lane;
    }

    private static Lane LaneOf(AcceptorRequest request) => request switch
    {
        AcceptorRequest.Read => Lane.Read,
        AcceptorRequest.Erase => Lane.Erase,
        _ => Lane.Write,
    };

    /// <summary>Runs an action on the store as soon as the store serves.</summary>
    internal Task<T> RunAsync<T>(Func<Store, Task<T>> use, CancellationToken cancellationToken) =>
        RunAsync(use, _options.AnswerTimeout, cancellationToken);

    /// <summary>Does the same for a backup, which should rather wait for a busy disk than fail.</summary>
    internal Task<T> RunPatientlyAsync<T>(Func<Store, Task<T>> use, CancellationToken cancellationToken) =>
        RunAsync(use, PatientLimit, cancellationToken);

    private async Task<T> RunAsync<T>(Func<Store, Task<T>> use, TimeSpan limit, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_disposed != 0, this);
        var asked = false;
        try
        {
            var opening = _shared.OpenAsync();
            var store = opening.IsCompletedSuccessfully && opening.Result.Serves
                && opening.Result.Identity.Incarnation == Incarnation // The file may hold the successor of this slot.
                ? opening.Result
                : await AdmitAsync().WaitAsync(cancellationToken);
            (asked, _served) = (true, store);
            var answer = use(store);
            try
            {
                return await answer.WaitAsync(limit, RunningTime.OfProcess, cancellationToken);
            }
            catch (TimeoutException) when (store.Prefetcher.IsProgressing && limit < PatientLimit)
            {
                // The caller would only send more to a disk that is overloaded.
                (var left, limit) = (PatientLimit - limit, PatientLimit);
                return await answer.WaitAsync(left, RunningTime.OfProcess, cancellationToken);
            }
        }
        catch (StoreException failure)
        {
            throw _who.Explain(failure);
        }
        catch (TimeoutException failure)
        {
            throw new AcceptorUnavailableException(
                $"{_who.Place}: no answer in {limit.TotalSeconds} s. The disk is slow or hangs.",
                mayHaveTakenEffect: true,
                failure);
        }
        catch (OperationCanceledException failure) when (cancellationToken.IsCancellationRequested)
        {
            var effect = asked ? "The request may still take effect." : "The request had no effect.";
            throw new OperationCanceledException(
                $"{_who.Place}: the caller stopped waiting. {effect}", failure, cancellationToken);
        }
    }

    private StoreMarks MarksOf(Store store) => new(store, _shared.Origin, _options.ConfirmedCopies);

    /// <summary>
    /// Opens the store if necessary, and lets it serve if it has all marks that the other slots know (rule 5). A
    /// store without a configuration is returned, but does not serve. It may be an old copy of a member, and does not
    /// know yet whom to ask.
    /// </summary>
    private async Task<Store> AdmitAsync()
    {
        // A copy may wait for days while the cluster serves. Requests must not queue for a member that is silent.
        if (_clearance.CurrentCount == 0 && _marks.WhyCopyWaits is { } waits)
        {
            throw new StoreException(waits);
        }

        await _clearance.WaitAsync();
        try
        {
            var store = await _shared.OpenAsync();
            store.Health.Check();
            _who.Check(store);
            if (store.Identity.Configuration is not { } configuration)
            {
                return store;
            }

            return store.Serves || await _marks.AdmitAsync(MarksOf(store), configuration) is not { } reason
                ? store
                : throw new StoreException(reason);
        }
        finally
        {
            _clearance.Release();
        }
    }
}
