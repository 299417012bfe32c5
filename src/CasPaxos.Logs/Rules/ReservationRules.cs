using CasPaxos.Roots;

namespace CasPaxos.Logs.Rules;

/// <summary>
/// When a busy writer uploads a batch without a round to announce it (rule 40). A reservation is an upload that was
/// announced by the commit of the batch before it. No clock, no I/O, no randomness.
/// </summary>
internal static class ReservationRules
{
    /// <summary>The chunks of the largest batch of a queue.</summary>
    public const int ChunksMax = 4;

    /// <summary>After a longer pause the writer is not busy, and one round matters more than its bytes.</summary>
    private static readonly TimeSpan BusyTime = TimeSpan.FromSeconds(1);

    /// <summary>
    /// True if a batch goes into a reservation. In the root, a busy writer would write it three times: with its own
    /// append, with the next one, and as a segment. Below half of the limit, that is cheaper than further rounds.
    /// </summary>
    public static bool Takes(Upload reserved, int bytes, int inlineMax, DateTimeOffset now) =>
        bytes > inlineMax / 2
        && Manifest.CountOf(bytes) <= CountOf(reserved)
        && (now - reserved.Time).Duration() <= (bytes > inlineMax ? ContentRules.UploadAgeMax : BusyTime);

    /// <summary>
    /// Returns how many chunks the commit of an uploaded batch reserves. Batches that would fit into the root count
    /// down, so that a writer returns to one round when it has no larger ones any more.
    /// </summary>
    public static int CountNext(Upload? reserved, int bytes, int inlineMax) =>
        bytes > inlineMax ? ChunksMax : CountOf(reserved) - 1;

    private static int CountOf(Upload? upload) => upload?.Chunks is { } range ? (int)(range.Last - range.First + 1) : 0;
}
