using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite;

/// <summary>
/// The marks of a store's own openings. An opening lasts as long as a process has the file open.
/// <see cref="Openings"/> decides what follows from the marks.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="origin">Shows whether its files were copied.</param>
/// <param name="confirmed">The names of the copies that an operator has confirmed.</param>
internal sealed class StoreMarks(Store store, StoreOrigin origin, IReadOnlyList<string> confirmed) : IMarkedStore
{
    /// <summary>How long a commit proves that the disk works. Probes may ask for the status much more often.</summary>
    private static readonly TimeSpan ProofAge = TimeSpan.FromSeconds(5);

    /// <summary>Well within the second that a health check waits for a slot.</summary>
    private static readonly TimeSpan WriterWaitMax = TimeSpan.FromMilliseconds(250);

    private bool HasJustCommitted => store.SinceLastSync < ProofAge && store.Health.RecentFailure is null;

    public async Task<StoreOpening> ReadAsync()
    {
        var (marks, hadNote) = await store.ReadAsync(
            static session => (session.Acceptor.ReadOpenings(), session.Acceptor.HadOriginNote()));

        // Another acceptor may admit the store in the meantime. Its note then runs ahead of these marks, but it serves.
        var copy = store.Serves ? null : origin.FindCopy(marks, hadNote);
        var isDoubted = copy is not null && !confirmed.Contains(copy) && !File.Exists(origin.ConfirmationOf(copy));
        return new StoreOpening(store.Serves, store.PutBack, marks)
        {
            HowToConfirmCopy = isDoubted ? HowToConfirm(copy!) : null,
        };
    }

    public Task<OpeningMark?> BeginAsync() => store.WriteAsync<OpeningMark?>(session =>
    {
        session.Mark.Begin(store.Opening);
        return session.Mark.Value;
    });

    public async Task ServeAsync()
    {
        if (store.PutBack is null && !store.Serves)
        {
            origin.Adopt();
            var first = await store.WriteAsync(session =>
            {
                session.Mark.Begin(store.Opening);
                session.Acceptor.WriteHadOriginNote();
                return session.Mark.Value;
            });
            store.Serves = true;
            origin.Advance(first);
        }
    }

    public async Task EndServiceAsync(string reason)
    {
        // Stop serving in this process first, because the write below may fail.
        store.PutBack = reason;
        store.Serves = false;
        await store.WriteAsync(session =>
        {
            session.Write(session.Identity, reason);
            return true;
        });
    }

    public async Task<OpeningMark> RaiseAsync()
    {
        var raised = await UseMarkAsync(static mark => mark.Cover());
        origin.Advance(raised);
        return raised;
    }

    /// <summary>Raises the mark as a test of the disk, unless another commit has just shown that it works.</summary>
    /// <returns>The number of the mark, only to be shown.</returns>
    public async Task<long> TestAsync()
    {
        var test = UseMarkAsync(mark => HasJustCommitted ? mark.Value : mark.Raise());
        await ((Task)test).WaitAsync(WriterWaitMax).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // An overload hits all nodes at once. If they counted as silent, no silo would be ready.
        var isOnlyBusy = !test.IsCompleted && HasJustCommitted && store.Prefetcher.IsNeeded;
        return isOnlyBusy && store.TestedMark > 0 ? store.TestedMark : store.TestedMark = (await test).Mark;
    }

    private string HowToConfirm(string copy) =>
        $"create the empty file {origin.ConfirmationOf(copy)}, or " +
        $"restart this node with the setting CasPaxos:Cluster:{nameof(SqliteAcceptorOptions.ConfirmedCopy)}={copy}" +
        (confirmed.Count == 0 ? "" : $" (its value '{string.Join(',', confirmed)}' names other files)");

    private Task<OpeningMark> UseMarkAsync(Func<OwnMark, OpeningMark> use) => store.WriteAsync(session =>
    {
        if (session.Connection.IsMoved())
        {
            store.Health.End("its file was moved, deleted or replaced while it was in use");
            store.Health.Check();
        }

        StoreTelemetry.Measured(store.LogBytes, store.FreeBytes);
        return use(session.Mark);
    });
}

/// <summary>The marks of the other slots that a store knows. It answers even while the store does not serve.</summary>
/// <param name="shared">The store.</param>
/// <param name="who">
/// The identity that the store must have. A store that was wiped knows no marks, so its answer would prove nothing.
/// </param>
internal sealed class StoreWitness(SharedStore shared, StoreIdentity who) : ISlotWitness
{
    public Task<IReadOnlyList<OpeningMark>> HearAsync(
        Guid other, OpeningMark? mark, CancellationToken cancellationToken) => who.ExplainAsync(async () =>
        {
            var store = await shared.OpenAsync().WaitAsync(cancellationToken);
            who.Check(store);
            var known = await store.ReadAsync(session => session.Acceptor.ReadHeard(other));
            if (mark is { } told && !ReferenceEquals(Openings.Hear(known, told), known))
            {
                await store.Heard.WriteAsync(other, told);
            }

            return known;
        });
}
