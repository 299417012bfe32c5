using System.Diagnostics;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>
/// Reads the pages of scans. From a slow disk, a page comes in steps with a short transaction each, because a long one
/// would keep the log from being emptied. Such a page ends early rather than too late. Safe for concurrent use.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="pageTime">After this time, a page gets no further step.</param>
internal sealed class StoreScanner(Store store, TimeSpan pageTime)
{
    private const int StepRows = 256, WaitingRows = 16;

    /// <summary>A spool that is being filled gets so many times as long as a page has taken without it.</summary>
    private const int SpoolShare = 8;

    private static readonly TimeSpan DiskWaitMax = TimeSpan.FromMilliseconds(20);

    /// <summary>Only the one thread of the scans uses it.</summary>
    private readonly KeyReadAhead _ahead = new(pages => Detached.Start(() => store.Prefetcher.ReadAllAsync(
        pages.Length,
        (session, i) => store.Prefetcher.Debt.Run(() => session.Connection.FileOf(FileKind.Main)
            .Read(stackalloc byte[LogFormat.PageBytes], LogFormat.OffsetOfPage(pages[i]))))));

    public TimeSpan PageTime => pageTime;

    /// <summary>Returns a test for the current thread, which tells when its transaction should end.</summary>
    public Func<bool> LimitDiskWait()
    {
        var end = ReadLatency.WaitOfThread + DiskWaitMax;
        return () => store.Prefetcher.IsNeeded && ReadLatency.WaitOfThread > end;
    }

    /// <summary>Walks the tree of the keys while its next pages are fetched. Only for the thread of scans.</summary>
    public T ReadKeysAhead<T>(Func<T> walk)
    {
        CheckedFiles.ObserverOfThread = _ahead.Observe;
        try
        {
            return walk();
        }
        finally
        {
            CheckedFiles.ObserverOfThread = null;
        }
    }

    /// <exception cref="StoreException">The store cannot be read, or has another configuration epoch.</exception>
    public async Task<ScanPage> ScanAsync(ScanRequest request, TimeSpan? time, CancellationToken stop)
    {
        var (began, rows, bytes, read) = (Stopwatch.GetTimestamp(), new List<ScannedRow>(), 0L, 0L);
        if (request.MayBeSparse && store.Prefetcher.IsNeeded)
        {
            return await RecentScan.ReadAsync(store.Recent, request, ReadPlainAsync) with { IsSparse = true };
        }

        if (Spooler.IsFullScan(request) && store.Spooler.FindTurns(request) is { } filling)
        {
            // Such a scan does not rest, so the spool goes on until its next page. Each row before then is dear.
            store.Prefetcher.Debt.Add(pageTime);
            var wait = new TimeSpan(Math.Clamp((time ?? pageTime).Ticks, 0, pageTime.Ticks));
            await filling.GiveAsync(2 * pageTime).WaitAsync(wait, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            request = request with { Limit = WaitingRows };
        }

        for (request = request with { MayBeSparse = false }; ; stop.ThrowIfCancellationRequested())
        {
            // Beside a spread spool, a page has one short step, so that users wait behind few scattered reads.
            var isCold = store.Prefetcher.IsNeeded;
            var isShort = isCold && store.Spooler.FindTurns(request)?.IsSpread == true;
            var next = request with
            {
                After = rows.Count > 0 ? rows[^1].Key : request.After,
                Limit = Math.Min(request.Limit - rows.Count, isShort ? WaitingRows : isCold ? StepRows : int.MaxValue),
            };
            var step = await RecentScan.ReadAsync(store.Recent, next, isCold ? ReadColdAsync : ReadPlainAsync);
            if (rows.Count == 0 && !isCold && !store.Prefetcher.IsNeeded)
            {
                return step;
            }

            var taken = 0;
            for (; taken < step.Rows.Count && bytes < ScanRequest.ValueBytesMax; taken++)
            {
                rows.Add(step.Rows[taken]);
                bytes += rows[^1].Value.Length;
            }

            var (spent, turns) = (Stopwatch.GetElapsedTime(began), store.Spooler.FindTurns(request));
            if (step.Complete || rows.Count == request.Limit || Math.Max(bytes, read) >= ScanRequest.ValueBytesMax
                || spent >= (time ?? pageTime) || isShort)
            {
                await (turns is null || step.Complete ? Task.CompletedTask : FillSpoolAsync(turns, spent, time));

                // The floors of the last step are not older than any of the rows.
                return step with { Rows = rows, Complete = step.Complete && taken == step.Rows.Count };
            }
        }

        Task<ScanPage> ReadPlainAsync(ScanRequest step) => ReadAsync(step, spooled: null, size => read += size);

        async Task<ScanPage> ReadColdAsync(ScanRequest step)
        {
            var (keys, examined) = await store.ScanAsync(session => ListLarge(session, step));
            var spooled = await store.Spooler.ReadAsync(request, keys, pageTime / 4);
            keys.RemoveAll(key => spooled?.Has(key) == true);
            store.Spooler.NoteMisses(request, await store.Prefetcher.FetchForScanAsync(keys, pageTime / 4));
            return await ReadAsync(step with { Limit = Math.Max(1, examined) }, spooled, size => read += size);
        }
    }

    /// <summary>A page that has used up its time cannot wait, and the spool then works beside the next one.</summary>
    private Task FillSpoolAsync(SpoolTurns turns, TimeSpan spent, TimeSpan? time)
    {
        var left = (time < pageTime ? time.Value : pageTime) - spent;
        var turn = new TimeSpan(Math.Min(SpoolShare * spent.Ticks, Math.Max(left.Ticks, spent.Ticks)));
        store.Prefetcher.Debt.Add(turn);
        return turns.GiveAsync(turn, spent) is var given && turn <= left ? given : Task.CompletedTask;
    }

    private (List<RegisterKey> Keys, int Examined) ListLarge(StoreSession session, ScanRequest step) =>
        ReadKeysAhead(() => session.Registers.ListLarge(step, LimitDiskWait()));

    private async Task<ScanPage> ReadAsync(ScanRequest request, SpooledRows? spooled, Action<long> hasRead)
    {
        var tombstones = new List<RegisterKey>();
        var page = await store.ScanAsync(session => session.Registers.Scan(
            request,
            new(LimitDiskWait(), spooled is null ? null : spooled.Find, tombstones.Add) { HasRead = hasRead }));
        if (tombstones.Count > 0)
        {
            // If the store takes no writes now, a later scan finds them again.
            Task flagged = store.WriteAsync(transaction => tombstones.Count(transaction.Registers.FlagTombstone));
            await flagged.WaitAsync(pageTime / 4).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return page;
    }
}
