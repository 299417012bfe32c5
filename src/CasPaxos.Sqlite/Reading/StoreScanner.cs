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
    private const int StepRows = 256;

    private static readonly TimeSpan DiskWaitMax = TimeSpan.FromMilliseconds(20);

    public TimeSpan PageTime => pageTime;

    /// <summary>Returns a test for the current thread, which tells when its transaction should end.</summary>
    public Func<bool> LimitDiskWait()
    {
        var end = ReadLatency.WaitOfThread + DiskWaitMax;
        return () => store.Prefetcher.IsNeeded && ReadLatency.WaitOfThread > end;
    }

    /// <exception cref="StoreException">The store cannot be read, or has another configuration epoch.</exception>
    public async Task<ScanPage> ScanAsync(ScanRequest request, TimeSpan? time, CancellationToken stop)
    {
        var (began, rows, bytes) = (Stopwatch.GetTimestamp(), new List<ScannedRow>(), 0L);
        if (request.MayBeSparse && store.Prefetcher.IsNeeded)
        {
            return await RecentScan.ReadAsync(store.Recent, request, ReadAsync) with { IsSparse = true };
        }

        for (request = request with { MayBeSparse = false }; ; stop.ThrowIfCancellationRequested())
        {
            var isCold = store.Prefetcher.IsNeeded || store.Spooler.IsReady;
            var next = request with
            {
                After = rows.Count > 0 ? rows[^1].Key : request.After,
                Limit = Math.Min(request.Limit - rows.Count, isCold ? StepRows : int.MaxValue),
            };
            var step = await RecentScan.ReadAsync(
                store.Recent, next, covered => isCold ? ReadColdAsync(covered, request) : ReadAsync(covered));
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

            if (step.Complete || rows.Count == request.Limit || bytes >= ScanRequest.ValueBytesMax
                || Stopwatch.GetElapsedTime(began) >= (time ?? pageTime))
            {
                // The floors of the last step are not older than any of the rows.
                return step with { Rows = rows, Complete = step.Complete && taken == step.Rows.Count };
            }
        }
    }

    private async Task<ScanPage> ReadColdAsync(ScanRequest request, ScanRequest page)
    {
        var (keys, examined) = await store.ScanAsync(session => session.Registers.ListLarge(request, LimitDiskWait()));
        var spooled = await store.Spooler.ReadAsync(keys, pageTime / 4);
        keys.RemoveAll(key => spooled?.Has(key) == true);
        store.Spooler.NoteMisses(page, await store.Prefetcher.FetchForScanAsync(keys, pageTime / 4));
        return await ReadAsync(request with { Limit = Math.Max(1, examined) }, spooled);
    }

    private Task<ScanPage> ReadAsync(ScanRequest request) => ReadAsync(request, spooled: null);

    private async Task<ScanPage> ReadAsync(ScanRequest request, SpooledRows? spooled)
    {
        var tombstones = new List<RegisterKey>();
        var page = await store.ScanAsync(session => session.Registers.Scan(
            request, new ScanHints(LimitDiskWait(), spooled is null ? null : spooled.Find, tombstones.Add)));
        if (tombstones.Count > 0 && store.Prefetcher.IsNeeded)
        {
            // If the store takes no writes now, a later scan finds them again.
            Task flagged = store.WriteAsync(transaction => tombstones.Count(transaction.Registers.FlagTombstone));
            await flagged.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return page;
    }
}
