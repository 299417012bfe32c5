using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Membership;

/// <summary>What a replacement and a hand-over share when they copy records without a round (rule M17).</summary>
internal static class BulkCopy
{
    /// <summary>A minute of counters. Nodes promise a little ahead of their clocks, which also differ.</summary>
    private const long PromiseLeadMax = 60_000_000;

    /// <summary>Returns the greatest promise that may become a floor.</summary>
    /// <remarks>
    /// The ceilings of the nodes follow their own clocks, so a wrong clock of this process raises none.
    /// </remarks>
    public static long FindCounterMax(List<(int Slot, ScanPage Page)> pages, TimeProvider time) => PromiseLeadMax
        + Math.Min(Ballot.CounterAt(time.GetUtcNow()), pages.Max(static one => one.Page.Floors.Ballot.Counter));

    /// <returns>The rows that the store now holds, or of which it holds a later version.</returns>
    /// <exception cref="AcceptorUnavailableException">The store does not answer, or has another epoch.</exception>
    public static async Task<List<AgreedRow>> InstallAsync(
        IJournaledStore store, long epoch, InstallTicket ticket, List<AgreedRow> agreed, CancellationToken stop)
    {
        var rows = agreed.ConvertAll(static one => one.Row);
        if (await store.InstallAsync(epoch, ticket, rows, stop) == rows.Count)
        {
            return agreed;
        }

        var held = await RowHeads.ReadAsync(store, epoch, rows, stop);
        return [.. agreed.Where((one, i) => one.IsHeldBy(held[i]))];
    }
}
