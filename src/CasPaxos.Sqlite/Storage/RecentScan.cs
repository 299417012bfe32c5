using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Sqlite.Storage;

/// <summary>Makes a page from the table, and from as many of the recent rows as the page needs.</summary>
internal static class RecentScan
{
    private const int SkippedRowsMax = 1_000;

    /// <exception cref="StoreException">The table cannot be read, or has another configuration epoch.</exception>
    public static async Task<ScanPage> ReadAsync(
        RecentRows rows, ScanRequest request, Func<ScanRequest, Task<ScanPage>> readTable)
    {
        for (var limit = request.Limit; ;)
        {
            var recent = rows.View(request with { Limit = limit });
            if (recent.State.Epoch != request.Epoch)
            {
                throw new StoreException($"its configuration epoch is {recent.State.Epoch}, not {request.Epoch}.");
            }

            var table = await readTable(request with { Limit = limit, Through = recent.End ?? request.Through });
            if (!rows.IsCurrent(recent))
            {
                continue;
            }

            var page = recent.Merge(table, request);
            if (page.Rows.Count > 0 || page.Complete)
            {
                return page;
            }

            // All rows of this page were erased recently. Many more may follow.
            request = request with { After = table.Complete ? recent.End : table.Rows[^1].Key };
            limit = Math.Max(request.Limit, Math.Min(8 * limit, SkippedRowsMax));
        }
    }
}
