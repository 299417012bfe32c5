using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// Decides whether a database waits for a rejoin after a start of a server that hides its history (rule R8). After a
/// common outage no rejoin is possible, so the marks decide. Safe for concurrent use.
/// </summary>
/// <param name="incarnation">The database.</param>
/// <param name="patience">Longest wait for the answer of another slot.</param>
internal sealed class UnprovedStart(Guid incarnation, TimeSpan patience)
{
    public const string Reason =
        "its server was started, and cannot show whether it was promoted. It serves when the silos have let it " +
        "rejoin. If 'caspaxos cluster auto' shows that this is turned off, run 'caspaxos cluster refill'.";

    /// <summary>Longer than a claim takes, so that one process with a bad link admits no lagging standby.</summary>
    private static readonly TimeSpan OutageAfter = TimeSpan.FromSeconds(15);

    /// <summary>Silences that are further apart are different ones.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromSeconds(40);

    private readonly Lock _gate = new();
    private (long First, long Last)? _silence;

    /// <param name="members">The newest configuration; null if none is known.</param>
    /// <param name="witnesses">The other slots.</param>
    /// <param name="answers">How many of them have just reported their marks.</param>
    public async Task<bool> MustRejoinAsync(
        Configuration? members, IReadOnlyDictionary<Guid, ISlotWitness> witnesses, int answers)
    {
        if (members?.FindSlot(incarnation) is not { } slot || !RejoinRules.IsPossible(members, slot))
        {
            return false;
        }

        if (witnesses.Keys.Any(other => members.FindSlot(other) is null))
        {
            return true; // This process asks former members, which would seem to be out.
        }

        // A slot that has not reported its marks may hang, and the connection has no time for a second wait.
        var serving = answers < members.All.Count - 1 ? [null] : await Task.WhenAll(witnesses.Values.Select(AskAsync));
        return !serving.Contains(false) && !HasSilenceLasted(serving.Contains(null));
    }

    private async Task<bool?> AskAsync(ISlotWitness witness)
    {
        try
        {
            var answer = Detached.Run(() => witness.ServesAsync(CancellationToken.None));
            return await answer.WaitAsync(patience, RunningTime.OfProcess);
        }
        catch (Exception failure) when (SlotMarks.IsSilence(failure))
        {
            return null;
        }
    }

    private bool HasSilenceLasted(bool isSilent)
    {
        var clock = Surroundings.Clock;
        lock (_gate)
        {
            var now = clock.GetTimestamp();
            var first = _silence is { } known && clock.GetElapsedTime(known.Last, now) < GapMax ? known.First : now;
            _silence = isSilent ? (first, now) : null;
            return isSilent && clock.GetElapsedTime(first, now) >= OutageAfter;
        }
    }
}
