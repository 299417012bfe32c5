using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Journal;

/// <summary>The journal and the installs of a store, while it serves. So no old copy is a source (rule 5).</summary>
/// <param name="acceptor">Admits to the store.</param>
/// <param name="written">Called after a change of rows, so that the other slots learn of it.</param>
/// <param name="freeMin">The disk space that installs leave for the writes of users, in bytes (rule M18).</param>
internal sealed class FollowingStore(SqliteAcceptor acceptor, Action written, long freeMin) : IFollowingStore
{
    public Task<JournalPage> ReadChangesAsync(long epoch, long? position, CancellationToken cancellationToken) =>
        RunAsync(
            async store =>
            {
                CheckEpoch(store.Recent.State, epoch);
                return store.Journal.TryRead(position)
                    ?? await store.ScanAsync(session => store.Journal.Read(session.Journal, position!.Value));
            },
            cancellationToken);

    public Task<IReadOnlyList<CopiedRow>> ReadRowsAsync(
        long epoch, IReadOnlyList<RegisterKey> keys, bool withValues, CancellationToken cancellationToken) =>
        RunAsync(store => ReadRowsAsync(store, epoch, keys, withValues), cancellationToken);

    /// <summary>Reads the present rows of the first keys; for null, in whatever epoch the store is.</summary>
    public static async Task<IReadOnlyList<CopiedRow>> ReadRowsAsync(
        Store store, long? epoch, IReadOnlyList<RegisterKey> keys, bool withValues)
    {
        if (store.Prefetcher.IsNeeded)
        {
            await store.Prefetcher.FetchForScanAsync(store.Recent.FindOthers(keys), store.Scanner.PageTime / 2);
        }

        while (true)
        {
            var read = new AcceptorRequest.Read(epoch ?? store.Recent.State.Epoch);
            var recent = store.Recent.View([.. keys.Select(key => new AcceptorCall(key, read))]);
            CheckEpoch(recent.State, epoch ?? recent.State.Epoch);
            if (keys.All(recent.Rows.ContainsKey))
            {
                return Read(recent, table: null, keys, withValues, static () => false);
            }

            var rows = await store.ScanAsync(
                session => Read(recent, session.Registers, keys, withValues, store.Scanner.LimitDiskWait()));
            if (store.Recent.IsCurrent(recent))
            {
                return rows;
            }
        }
    }

    public Task<List<CopiedRow>> ExceptCommittedAsync(
        long epoch, List<CopiedRow> rows, CancellationToken cancellationToken) => RunAsync(
        store =>
        {
            CheckEpoch(store.Recent.State, epoch);
            return Task.FromResult(rows.FindAll(row => !store.Committed.Contains(epoch, row.Key, row.Accepted)));
        },
        cancellationToken);

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        RunAsync(store => store.ScanAsync(request, cancellationToken), cancellationToken);

    public Task<PageDigest> DigestAsync(ScanRequest request, CancellationToken cancellationToken) => RunAsync(
        store =>
        {
            var began = Stopwatch.GetTimestamp();
            return PageDigest.OfAsync(
                request,
                page => store.Scanner.ScanAsync(page, Left(), cancellationToken),
                Ballot.CounterLimit(TimeProvider.System.GetUtcNow()),
                isLate: () => store.Prefetcher.IsNeeded && Left() <= TimeSpan.Zero);

            TimeSpan Left() => store.Scanner.PageTime - Stopwatch.GetElapsedTime(began);
        },
        cancellationToken);

    public Task<RowCount> CountAsync(ScanRequest request, CancellationToken cancellationToken) =>
        RunAsync(store => RowCounter.CountAsync(store, request), cancellationToken);

    public Task<InstallTicket> BeginInstallAsync(CancellationToken cancellationToken) =>
        RunAsync(static store => Task.FromResult(store.Installs.Begin()), cancellationToken);

    public Task<int> InstallAsync(
        long epoch, InstallTicket ticket, IReadOnlyList<CopiedRow> rows, CancellationToken cancellationToken) =>
        RunAsync(
            async store =>
            {
                var job = new InstallJob(epoch, ticket, rows);
                var needed = freeMin + (2 * job.Bytes); // In the log, and in the file.
                if (store.FreeBytes is > 0 and var free && free < needed)
                {
                    throw new StoreException(
                        $"it takes no copies, because its disk has {free} bytes free, and needs {needed}. Free some " +
                        "space outside its folder.");
                }

                store.Add(job);
                try
                {
                    return await job.Task;
                }
                finally
                {
                    written();
                }
            },
            cancellationToken);

    public Task<PurgeState> PurgeAsync(PurgeState? earlier, CancellationToken cancellationToken) =>
        RunAsync(store => Task.FromResult(store.Purger.Request(earlier)), cancellationToken);

    public Task<long?> ReadPositionAsync(Guid peer, CancellationToken cancellationToken) =>
        RunAsync(store => store.ReadAsync(session => session.Journal.ReadPosition(peer)), cancellationToken);

    public Task WritePositionAsync(Guid peer, long position, CancellationToken cancellationToken) => RunAsync(
        store => store.WriteAsync(transaction =>
        {
            transaction.JournalTable.WritePosition(peer, position);
            return true;
        }),
        cancellationToken);

    private static void CheckEpoch(AcceptorState state, long epoch)
    {
        if (state.Epoch != epoch || state.IsRemoved)
        {
            throw new StoreException($"it is no member in epoch {epoch}. Its configuration epoch is {state.Epoch}.");
        }
    }

    /// <summary>Counts whole values even if it returns heads, because SQLite reads all of each.</summary>
    private static List<CopiedRow> Read(
        RecentView recent, RegisterTable? table, IReadOnlyList<RegisterKey> keys, bool withValues, Func<bool> mustEnd)
    {
        var (rows, bytes) = (new List<CopiedRow>(keys.Count), 0L);
        while (rows.Count < keys.Count && bytes < ScanRequest.ValueBytesMax && !mustEnd())
        {
            var key = keys[rows.Count];
            var row = recent.Rows.TryGetValue(key, out var found) ? found : table!.Read(key);
            var value = row?.Value ?? default;
            bytes += value.Length;
            value = withValues || value.Length <= RecordHead.BytesMax ? value : value[..RecordHead.BytesMax].ToArray();
            rows.Add(new CopiedRow(key, row?.Accepted ?? Ballot.Zero, value));
        }

        return rows;
    }

    private Task<T> RunAsync<T>(Func<Store, Task<T>> use, CancellationToken cancellationToken) => acceptor.RunAsync(
        store =>
        {
            store.Health.Check();
            return store.Serves ? use(store) : throw new StoreException("it is no member yet.");
        },
        cancellationToken);

    private sealed class InstallJob : StoreJob<int>
    {
        private readonly Func<StoreTransaction, int> _install;

        public InstallJob(long epoch, InstallTicket ticket, IReadOnlyList<CopiedRow> rows)
        {
            Bytes = rows.Sum(static row => (long)row.Value.Length);
            _install = transaction => rows.Count(row => transaction.Install(epoch, ticket, row));
            Keys = rows.Select(static row => row.Key);
        }

        public override IEnumerable<RegisterKey> Keys { get; }

        protected override int Work(StoreTransaction transaction) => _install(transaction);
    }
}
