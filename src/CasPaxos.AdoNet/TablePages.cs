using CasPaxos.Registers.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>Reads a page of rows, so that neither the server nor this process holds many large records.</summary>
internal static class TablePages
{
    /// <returns>The rows, the head at their moment, and whether the range ends with them.</returns>
    public static async Task<(TableRows Read, bool IsComplete)> ReadAsync(SqlTables tables, ScanRequest request)
    {
        for (var after = request.After?.ToUtf8() ?? []; ;)
        {
            // One row more than fits: if it arrives, this is not the last page.
            var asked = request.Limit + 1;
            var range = await tables.ScanAsync(request, after, asked, withValues: false);
            if (request.WithValues && range.Read.Rows.Count > 0)
            {
                asked = CountFitting(range.Read.Rows, request) + 1;
                range = await tables.ScanAsync(request, after, asked, withValues: true);
            }

            var rows = range.Read.Rows;
            var fitting = CountFitting(rows, request);
            var isComplete = range.Count < asked && fitting == rows.Count;
            if (isComplete || fitting > 0)
            {
                return (range.Read with { Rows = [.. rows.Take(fitting)] }, isComplete);
            }

            after = range.Last; // All keys of the page are invalid. They must not hide the registers after them.
        }
    }

    /// <summary>Reads the rows of the first keys that fit into a page. It needs a snapshot's transaction.</summary>
    /// <returns>The rows, and the number of keys that they answer.</returns>
    public static async Task<(TableRows Read, int Count)> ReadKeysAsync(
        SqlTables tables, IReadOnlyList<RegisterKey> keys)
    {
        // Even the longest keys then fit into the smallest command that a server may take.
        var asked = keys.Take(2 * OptimisticReplica.CallsMax).ToList();
        var sizes = (await tables.ReadAsync(asked, withValues: false)).Rows.ToDictionary(static row => row.Key);
        var (count, bytes) = (0, 0L);
        for (; count < asked.Count && bytes < ScanRequest.ValueBytesMax; count++)
        {
            bytes += sizes.TryGetValue(asked[count], out var row) ? row.Bytes : 0;
        }

        return (await tables.ReadAsync(asked[..count]), count);
    }

    public static ScanPage ToPage(TableRows read, bool isComplete) => new(
        [.. read.Rows.Select(static one => new ScannedRow(one.Key, one.Row.Accepted, one.Row.Value, one.Row.Promised))],
        isComplete)
    {
        Floors = read.Head.State.Store.Floors,
    };

    private static int CountFitting(IReadOnlyList<StoredRow> rows, ScanRequest request)
    {
        var (count, bytes) = (0, 0L);
        for (; count < Math.Min(rows.Count, request.Limit) && bytes < ScanRequest.ValueBytesMax; count++)
        {
            bytes += request.WithValues ? rows[count].Bytes : 0;
        }

        return count;
    }
}
