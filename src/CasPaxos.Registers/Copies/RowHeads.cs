using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Copies;

/// <summary>Rows without their values, which is enough to compare two stores.</summary>
internal static class RowHeads
{
    public static IEnumerable<CopiedRow> Of(ScanPage page) =>
        page.Rows.Select(static row => new CopiedRow(row.Key, row.AcceptedBallot));

    /// <summary>Returns what a store holds under the keys of some rows, in their order.</summary>
    /// <exception cref="AcceptorUnavailableException">The store does not answer, or has another epoch.</exception>
    public static Task<List<CopiedRow>> ReadAsync(
        IJournaledStore store, long epoch, IEnumerable<CopiedRow> rows, CancellationToken stop) =>
        ReadAsync(store, epoch, rows.Select(static row => row.Key).ToList(), stop);

    /// <summary>The same for keys.</summary>
    public static async Task<List<CopiedRow>> ReadAsync(
        IJournaledStore store, long epoch, List<RegisterKey> keys, CancellationToken stop)
    {
        var held = new List<CopiedRow>(keys.Count);
        while (held.Count < keys.Count)
        {
            var next = keys.Skip(held.Count).Take(JournalPage.KeysMax);
            held.AddRange(await store.ReadRowsAsync(epoch, [.. next], withValues: false, stop));
        }

        return held;
    }
}
